package admit

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Verdict is the result of the admit function for an attach.
type Verdict struct {
	from   wire.RoomID // with data, what Admit was given
	data   []byte
	result []byte
	err    error
}

// Screen returns the result of the admit function for a new member, whose Join would get
// data from the room from. v is nil unless the attach has waited. If Screen
// returns false, the attach has been rejected, or is retried with a verdict.
func (q *Queue) Screen(p stream.Port, a peer.Attach, from wire.RoomID, data []byte, v *Verdict) (result []byte, ok bool) {
	switch {
	case v == nil || v.from != from || !bytes.Equal(v.data, data): // a later transfer may have replaced the seat
		q.applyToJoin(p, a, from, data)
	case v.err == nil:
		return v.result, true
	default:
		q.reject(p, a, v.err)
	}
	return nil, false
}

func (q *Queue) applyToJoin(p stream.Port, a peer.Attach, from wire.RoomID, data []byte) {
	q.cancel(func(app *Application) bool { return supersedes(&a, app.attach) })
	a.Data, a.Claims = bytes.Clone(a.Data), bytes.Clone(a.Claims)
	v := &Verdict{from: from, data: bytes.Clone(data)}
	who := rooms.Applicant{User: a.User, Claims: a.Claims, Data: data, From: string(from), Spectator: peer.IsSpectator(a.Member)}
	app, e := q.apply(who, func(result []byte, err error) {
		v.result, v.err = result, err
		q.room.Retry(p, a, v)
	})
	if e != nil {
		stream.Refuse(p, a, e)
		return
	}
	if app.port, app.attach = p, &a; who.Spectator {
		return
	}
	if app.seatless = from == ""; app.seatless {
		q.seatless++
		q.room.SeatsChanged()
	} else { // the player has arrived in time; this covers the call and a retry's delay
		q.room.HoldSeat(a.Member, q.room.Wall().Add(2*Timeout))
	}
}

// supersedes reports whether a replaces an attach that waits. Attempts of a join on
// different connections both wait, because either may be the client's live one.
func supersedes(a, waiting *peer.Attach) bool {
	bothJoin := a.Why == peer.WhyJoin && waiting.Why == peer.WhyJoin
	return a.Member == waiting.Member && (!bothJoin || a.Conn == waiting.Conn)
}

// Awaits reports whether an attach of the member waits for its verdict.
func (q *Queue) Awaits(id wire.MemberID) bool {
	return slices.ContainsFunc(q.waiting, func(app *Application) bool { return app.attach != nil && app.attach.Member == id })
}

// Disconnect withdraws the waiting join of the connection w, or all joins at p if
// w is nil.
func (q *Queue) Disconnect(p stream.Port, w *peer.Who) {
	q.cancel(func(app *Application) bool {
		return app.port == p && (w == nil || app.attach.Member == w.Member && app.attach.Generation == w.Generation)
	})
}

// cancel withdraws the waiting joins that match. Their gateways still expect a
// response.
func (q *Queue) cancel(match func(*Application) bool) {
	for _, app := range slices.Clone(q.waiting) {
		if app.attach != nil && match(app) {
			q.withdraw(app)
			stream.Refuse(app.port, *app.attach, stream.Busy("the join was interrupted"))
		}
	}
}

// reject responds to an attach for which the admit function has failed. A transferred or
// restored player is already in the game, and must not drop out because a service
// is briefly down. It retries for the grace period.
func (q *Queue) reject(p stream.Port, a peer.Attach, err error) {
	e := q.refusal(a.User, err)
	_, refused := errors.AsType[*rooms.Refusal](err)
	switch {
	case a.Why == peer.WhyJoin:
		stream.Refuse(p, a, e)
	case !refused && !errors.Is(err, rooms.ErrNoRoom) && q.failingFor(a.Member) < q.kind.Grace:
		stream.Refuse(p, a, errLater)
	default:
		q.room.Dismiss(p, a, wire.Refuse(wire.CodeRefused, e.Text))
	}
}

// failingFor records a failure of Admit for a member, and returns the time since
// its first.
func (q *Queue) failingFor(id wire.MemberID) time.Duration {
	if q.failing == nil {
		q.failing = new(recent.NewMap[wire.MemberID, time.Time](maxApplications))
	}
	since, ok := q.failing.Get(id)
	if !ok {
		q.failing.Put(id, q.room.Wall())
		return 0
	}
	return q.room.Wall().Sub(since)
}

// Joined forgets the failures of a member that has been admitted.
func (q *Queue) Joined(id wire.MemberID) {
	if q.failing != nil {
		q.failing.Remove(id)
	}
}

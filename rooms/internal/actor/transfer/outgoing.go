package transfer

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Timing and limits of transfers.
const (
	minSeatPoll      = 250 * time.Millisecond // initial interval between seat requests
	MaxSeatPoll      = 2 * time.Second        // maximum interval between seat requests
	seatFreshness    = time.Second            // a redirect opens only if its seats were renewed within this time, or Grace/8 if that is longer
	RejectionTimeout = 30 * time.Second       // after this, a possibly transient rejection is final
	MaxData          = 128 << 10              // bytes in all transfers of a room
	MaxSettings      = 16 << 10
)

// Source is what Outgoing needs of its room.
type Source interface {
	Wall() time.Time
	Log() *slog.Logger
	Closed() bool
	// SendHeld sends the redirects and removals that may now be sent; see OpenReady.
	SendHeld()
	// Rejected reports members of t that the target does not accept.
	Rejected(t *Redirect, ids []wire.MemberID, reason string)
	// Removed reports members that leave t. If record is set, a replay would not repeat that.
	Removed(t *Redirect, ids []wire.MemberID, record bool)

	// SendOffer sends an offer as a message, whose outcome goes to Resolve.
	SendOffer(to wire.RoomID, offer []byte) error
	// RecordTarget journals an event that a replay must pass to ApplyTarget.
	RecordTarget(e *mail.Event)
	// Depart passes t to Add, and removes and returns its members without calling
	// Leave.
	Depart(t *Redirect) []rooms.Member
	// Stay lets the members of a failed group continue.
	Stay(ids []wire.MemberID, kicks []Kick)
	// Done tells the handler that a group has failed with err, or that its members have left.
	Done(g *Group, left []rooms.Member, err error)
}

// Outgoing is the source side of a room's transfers. It schedules the requests,
// opens a redirect when its seats are reserved, and ends it when all members have
// arrived or were rejected. The zero value has no transfers, and takes none. It is
// not safe for concurrent use.
type Outgoing struct {
	room   Source
	commit *commit.Log
	source mail.Address
	grace  time.Duration

	list    []*Redirect
	groups  []*Group
	groupOf map[wire.MemberID]*Group
}

// NewOutgoing returns the source side of the room at source, whose Grace is grace.
func NewOutgoing(room Source, log *commit.Log, source mail.Address, grace time.Duration) Outgoing {
	return Outgoing{room: room, commit: log, source: source, grace: grace}
}

// Add starts a redirect, which replaces those of its members' earlier stays.
func (d *Outgoing) Add(t *Redirect) {
	t.promise = d.commit.Journaled()
	for _, x := range t.Members {
		d.Drop(x.ID)
	}
	d.list = append(d.list, t)
}

// Redirects returns the number of redirects.
func (d *Outgoing) Redirects() int { return len(d.list) }

// Groups returns the number of groups that have no outcome yet.
func (d *Outgoing) Groups() int { return len(d.groups) }

// Has reports whether a member has a redirect.
func (d *Outgoing) Has(id wire.MemberID) bool { return d.Of(id) != nil }

// SendsOn reports whether the room has transferred x to another room since x's
// own transfer, and its client may not have followed.
func (d *Outgoing) SendsOn(x Member) bool {
	t := d.Of(x.ID)
	return t != nil && t.Member(x.ID).Stay > x.Stay
}

// Of returns a member's redirect, or nil.
func (d *Outgoing) Of(id wire.MemberID) *Redirect {
	for _, t := range d.list {
		if t.Member(id) != nil {
			return t
		}
	}
	return nil
}

// Fits reports whether adding next keeps the transfers within their limits.
func (d *Outgoing) Fits(next *Redirect) bool {
	members, size := 0, 0
	for _, t := range append(slices.Clip(d.list), next) {
		if len(t.Members) == 0 { // finished; a replay does not repeat its removal
			continue
		}
		members, size = members+len(t.Members), size+len(t.Settings)
		for _, g := range t.Members {
			size += len(g.Data)
		}
	}
	for _, t := range d.groups {
		members, size = members+len(t.Members), size+len(t.Settings)
		for _, x := range t.Members {
			size += len(x.Data)
		}
	}
	return members <= rooms.MaxLed && size <= MaxData
}

// AwaitsTarget reports whether some redirect has no response from its target yet.
func (d *Outgoing) AwaitsTarget() bool {
	return slices.ContainsFunc(d.list, func(t *Redirect) bool { return t.Incarnation == 0 })
}

// SeatRequests removes finished redirects, and calls send for each seat request
// that is due. Its result goes to FinishSeats.
func (d *Outgoing) SeatRequests(send func(SeatRequest)) {
	now := d.room.Wall()
	d.list = slices.DeleteFunc(d.list, func(t *Redirect) bool { return len(t.Members) == 0 })
	for _, t := range d.list {
		if d.mayAsk(t) && !t.next.After(now) {
			t.asking, t.asked = true, now
			send(SeatRequest{ID: d.requestID(t), Room: t.Room, Labels: t.Labels, Settings: t.Settings, Incarnation: t.Incarnation,
				Epoch: t.Epoch, Hold: d.grace, Renew: !t.open, Joined: t.Joined, ForOwner: t.ForOwner, Members: t.Members, Author: t.Author, redirect: t})
		}
	}
}

func (d *Outgoing) mayAsk(t *Redirect) bool {
	return !t.asking && t.Group == 0 && d.commit.Durable(t.promise)
}

func (d *Outgoing) requestID(t *Redirect) wire.Instance {
	sum := sha256.Sum256(fmt.Appendf(nil, "order %s %d %d %s", d.source.Room, d.source.Incarnation, t.At, t.Room))
	return wire.Instance(append([]byte(seatRequestPrefix), sum[:]...))
}

// Next returns when the next request is due, or zero if there is none.
func (d *Outgoing) Next() (next time.Time) {
	for _, t := range d.list {
		if d.mayAsk(t) {
			next = deadline.Earlier(next, deadline.NotBefore(t.next, d.room.Wall()))
		}
	}
	for _, g := range d.groups {
		if d.needsTarget(g) {
			next = deadline.Earlier(next, deadline.NotBefore(g.search.next, d.room.Wall()))
		}
	}
	return next
}

// FinishSeats handles the result of a seat request.
func (d *Outgoing) FinishSeats(q SeatRequest, a SeatResponse, err error) {
	now, t := d.room.Wall(), q.redirect
	t.asking = false
	t.pause = min(max(2*t.pause, minSeatPoll), MaxSeatPoll)
	t.next = now.Add(t.pause)
	if err != nil {
		d.requestFailed(now, t, wire.CodeOf(err))
		return
	}
	if t.Incarnation != 0 && a.Epoch < t.Epoch { // a superseded instance, which does not know the seats
		return
	}
	if t.Epoch = a.Epoch; t.Incarnation == 0 {
		t.accept(a)
		t.answered, t.pause, t.next = d.commit.Unjournaled(), minSeatPoll, now.Add(minSeatPoll)
	}
	t.renewed = t.asked // the response may have been delayed
	for _, no := range a.Refused {
		if t.open { // the target has forgotten a member who arrived
			d.removeMembers(t, []wire.MemberID{no.ID})
		} else {
			d.reject(t, []wire.MemberID{no.ID}, no.Text)
		}
	}
	d.room.SendHeld()
	if t.open {
		d.removeMembers(t, a.Come)
	}
}

// requestFailed ends a redirect if a retry cannot succeed.
func (d *Outgoing) requestFailed(now time.Time, t *Redirect, e *wire.Error) {
	if t.Incarnation != 0 {
		over := slices.Contains([]wire.Code{wire.CodeNoRoom, wire.CodeEnded, wire.CodeRoomClosed, wire.CodeStateLost}, e.Code)
		if over && !t.open && !t.restored && !t.Joined { // no client knows that room, so the next one with its name can be used
			t.Incarnation, t.renewed = 0, time.Time{}
			d.commit.Changed()
		} else if over && d.commit.Durable(t.answered) { // waiting clients learn from the target that it has ended
			t.open = true
			d.room.SendHeld()
			d.removeMembers(t, t.ids())
		}
		return
	}
	// A host that has just started may not know all kinds yet, and two closed
	// rooms may be waiting for each other.
	transient := e.Code == wire.CodeUnknownKind && t.restored || e.Code == wire.CodeRoomClosed && d.room.Closed()
	if !transient || t.rejectedAt.IsZero() {
		t.rejectedAt = now
	}
	if transient && now.Sub(t.rejectedAt) > RejectionTimeout || !transient && e.Code >= wire.CodeBadFrame && e.Code < wire.CodeRoomFull {
		d.reject(t, t.ids(), e.Text)
		d.room.SendHeld()
	}
}

// OpenReady opens the redirects whose seats were renewed recently and whose
// responses are durable.
func (d *Outgoing) OpenReady() {
	fresh := max(seatFreshness, d.grace/8)
	for _, t := range d.list {
		if t.Joined {
			t.open = d.confirmed(t)
			continue
		}
		t.open = t.open || !t.renewed.IsZero() && d.room.Wall().Sub(t.renewed) <= fresh && d.commit.Durable(t.answered)
	}
}

// reject ends the redirect of members that the target does not accept.
func (d *Outgoing) reject(t *Redirect, ids []wire.MemberID, reason string) {
	d.room.Rejected(t, ids, reason)
	d.removeMembers(t, ids)
}

// removeMembers removes members from t. It ignores IDs that are not in t.
func (d *Outgoing) removeMembers(t *Redirect, ids []wire.MemberID) {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id wire.MemberID) bool { return t.Member(id) == nil })
	if len(ids) == 0 {
		return
	}
	d.room.Removed(t, ids, true)
	t.remove(ids)
}

// Forget removes members from all redirects.
func (d *Outgoing) Forget(ids ...wire.MemberID) {
	for _, t := range d.list {
		d.removeMembers(t, ids)
	}
}

// Drop removes a member from its redirect, if it has one. Unlike
// Forget it writes no journal entry, so it is for events that a
// replay repeats.
func (d *Outgoing) Drop(id wire.MemberID) {
	t := d.Of(id)
	if t == nil {
		return
	}
	if pending := d.group(t.Group); pending != nil {
		pending.Abandoned = true
	}
	ids := []wire.MemberID{id}
	d.room.Removed(t, ids, false)
	t.remove(ids)
}

// Replayed records that all transfers come from a stored journal, and so are
// durable.
func (d *Outgoing) Replayed() {
	for _, t := range d.list {
		t.promise, t.restored = commit.Promise{}, true
	}
	for _, t := range d.groups {
		t.search = targetSearch{restored: true}
	}
}

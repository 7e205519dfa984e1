package actor

import (
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/userroom"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/rooms/internal/deadline"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file has the host find or create the target of a transit. That admits no
// member, so it may be repeated, and may time out.

// TargetRequest asks the host to start the target of a transfer.
type TargetRequest struct {
	Room     wire.RoomID       // created if it does not exist; with Find, only if no other room qualifies
	Find     bool              // look for an open room of Room's kind that has Labels, and seats for Members
	Existing bool              // never create Room
	Skip     []wire.RoomID     // rooms that Find must not return
	ID       wire.Instance     // ID, Labels and Settings apply if Room is created
	Labels   map[string]string // must not be modified, like the other fields
	Settings []byte
	Members  []Transferee

	transit *transit
}

// ForOwner reports whether all members may enter Room if its kind is PerUser.
func (q *TargetRequest) ForOwner() bool {
	return !slices.ContainsFunc(q.Members, func(x Transferee) bool { return !userroom.Owns(q.Room, x.User) })
}

// targetSearch is the state of a transit's target requests. It is not saved.
type targetSearch struct {
	promise  commit.Promise // must be durable first, or a room could be created with the settings of an undone call
	restored bool           // an earlier instance of the room called Transfer
	asking   bool           // a request is in flight
	failing  time.Time
	next     time.Time
	pause    time.Duration
}

func (s *targetSearch) backOff(now time.Time) {
	s.pause = min(max(2*s.pause, minSeatPoll), maxSeatPoll)
	s.next = now.Add(s.pause)
}

// needsTarget reports whether t's next step is a target request.
func (d *departures) needsTarget(t *transit) bool {
	return !t.Offered && !t.Abandoned && !t.search.asking && d.commit.Durable(t.search.promise)
}

// nextTarget returns when the next target request is due, or zero.
func (d *departures) nextTarget(now time.Time) (next time.Time) {
	for _, t := range d.transits {
		switch {
		case !d.needsTarget(t):
		case t.search.next.Before(now):
			return now
		default:
			next = deadline.Earlier(next, t.search.next)
		}
	}
	return next
}

// TargetRequests calls send for each target request that is due. The host passes
// each result to FinishTargetRequest, in a later event.
func (r *Room) TargetRequests(now time.Time, send func(TargetRequest)) {
	out := &r.transfers.out
	if len(out.transits) == 0 || !r.beginEvent(now) {
		return
	}
	for _, t := range out.transits {
		if out.needsTarget(t) && !t.search.next.After(r.wall) {
			t.search.asking = true
			send(TargetRequest{
				Room: t.Room, Find: t.Find && len(t.Tried) < maxFoundRooms && !slices.Contains(t.Tried, t.Room),
				Skip: append(slices.Clone(t.Tried), r.cfg.Room), ID: t.Request, Labels: t.Labels, Settings: t.Settings,
				Existing: t.Existing, Members: t.Members, transit: t,
			})
		}
	}
}

// FinishTargetRequest handles the result of a target request: the room that was
// found, or an error.
func (r *Room) FinishTargetRequest(now time.Time, q TargetRequest, target wire.RoomID, err error) {
	t, s := q.transit, &q.transit.search
	if s.asking = false; !r.beginEvent(now) {
		return
	}
	if err == nil {
		s.failing = time.Time{}
		r.recordTarget(t, mail.Replied, string(target))
		return
	}
	if s.failing.IsZero() {
		s.failing = r.wall
	}
	switch e, late := wire.CodeOf(err), r.wall.Sub(s.failing) >= rejectionTimeout; {
	case errors.Is(err, rooms.ErrFull): // from roomtest; a real target reports these two for the offer
		r.recordTarget(t, mail.Full, "")
	case errors.Is(err, rooms.ErrLocked):
		r.recordTarget(t, mail.Locked, "")
	case e.Code == wire.CodeRefused:
		r.recordTarget(t, mail.Refused, e.Text)
	case e.Code == wire.CodeUnknownKind && s.restored && !late: // a host that has just started may not know all kinds
		s.backOff(r.wall)
	case e.Code == wire.CodeUnknownKind, e.Code == wire.CodeNoRoom,
		t.Existing && slices.Contains([]wire.Code{wire.CodeRoomClosed, wire.CodeEnded, wire.CodeStateLost}, e.Code):
		r.recordTarget(t, mail.NoRoom, "")
	case e.Code >= wire.CodeBadFrame && e.Code < wire.CodeRoomFull, late && !r.ending.on:
		r.recordTarget(t, mail.Failed, e.Text)
	default:
		s.backOff(r.wall)
	}
}

// recordTarget journals and applies the end of t's search. text is the target's
// ID if code is mail.Replied.
func (r *Room) recordTarget(t *transit, code mail.Code, text string) {
	e := &mail.Event{Kind: mail.Resolved, Peer: mail.Address{Room: t.Room}, N: t.ID, Code: code}
	if code == mail.Replied {
		e.Peer.Room = wire.RoomID(text)
	} else {
		e.Data = []byte(clip(text))
	}
	if !r.ending.on { // see markJournal
		r.record(Entry{Kind: EntryTarget, Message: e})
	}
	r.applyTarget(e)
}

// applyTarget applies an EntryTarget.
func (r *Room) applyTarget(e *mail.Event) {
	r.commit.Changed()
	switch t := r.transfers.out.transit(e.N); {
	case t == nil: // the replay has diverged
	case e.Code == mail.Replied:
		r.sendOffer(t, e.Peer.Room)
	default:
		r.failTransit(t, mail.ErrorOf(e.Code, e.Data))
	}
}

package actor

import (
	"cmp"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/spectate"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// This file connects package spectate to the Room.

// Spectators returns the number of connected spectators.
func (r *Room) Spectators() int { return r.feed.Len() }

// Moved tells a packed room that the next instance has taken over.
func (r *Room) Moved() {
	if r.feed != nil {
		r.feed.Moved()
	}
}

// spectatorPart is the part for spectators.
type spectatorPart struct{ r *Room }

// attach is Room.attach for a spectator.
func (s spectatorPart) attach(p Port, a peer.Attach, v *admit.Verdict) {
	if e := s.check(a); e != nil {
		stream.Refuse(p, a, e)
		return
	}
	if spectate.IsNew(&a) {
		admitted, ok := s.r.screen(p, a, "", a.Data, v)
		if !ok {
			return
		}
		if e := s.askHandler(&a, admitted); e != nil {
			stream.Refuse(p, a, e)
			return
		}
	}
	s.r.feed.Attach(p, a)
}

// check returns an error if the attach cannot be served. It never returns the reason for a
// close, which may be the result of the match.
func (s spectatorPart) check(a peer.Attach) *wire.Error {
	r := s.r
	switch {
	case (a.Why != peer.WhyJoin || a.Incarnation != 0) && a.Incarnation != r.cfg.Incarnation:
		return wire.Refuse(wire.CodeEnded, "the room has ended")
	case a.At.Epoch > r.cfg.Epoch:
		return wire.Refuse(wire.CodeNone, "the room has a newer owner")
	case r.feed == nil:
		return wire.Refuse(wire.CodeRefused, "rooms of this kind accept no spectators")
	case r.ending.on && (a.Why == peer.WhyJoin || !r.feed.Lingers()):
		e := r.closedRefusal()
		e.Text = ""
		return e
	case !r.feed.HasSeat(a.Member):
		return &wire.Error{Code: wire.CodeRoomFull, RetryMS: 1000, Text: "the room has its maximum of spectators"}
	}
	if a.Why == peer.WhyJoin {
		return cmp.Or(r.checkOwner(a.User), r.checkTicket(&a))
	}
	return r.checkOwner(a.User)
}

func (s spectatorPart) needs() needs {
	return needs{flags: needInUse.when(s.r.feed.Len() > 0) | needLingers.when(s.r.feed.Lingers())}
}
func (s spectatorPart) next() time.Time { return s.r.feed.Next() }

func (s spectatorPart) disconnect(p Port, w *peer.Who) { s.r.feed.Disconnect(p, w) }
func (s spectatorPart) close()                         { s.r.feed.Close() }

func (s spectatorPart) save(to *saved) { to.Sequel = s.r.feed.Sequel }

func (s spectatorPart) restore(from *saved) error {
	if s.r.feed != nil {
		s.r.feed.Sequel = from.Sequel
	}
	return nil
}

// follow lets the spectators follow a transfer that has just opened, if it asks for that.
func (s spectatorPart) follow() {
	if t := s.r.transfers.out.TakeSequel(); t != nil && s.r.feed != nil {
		s.r.feed.Follow(t.Room, t.Incarnation, t.Epoch)
	}
}

func (spectatorPart) tick()                         {}
func (spectatorPart) flush()                        {}
func (spectatorPart) dispatch(Outside)              {}
func (spectatorPart) forget(wire.MemberID)          {}
func (spectatorPart) markJournal()                  {}
func (spectatorPart) stored(*saved, [][]byte) needs { return needs{} }

// spectatedRoom implements spectate.Room.
type spectatedRoom struct{ partRoom }

func (r spectatedRoom) AwaitsSequel() bool                  { return r.transfers.out.AwaitsSequel() }
func (r spectatedRoom) Replaying() bool                     { return r.journal.replaying }
func (r spectatedRoom) Announced() (string, bool)           { return r.closeReason(), r.ending.announced }
func (r spectatedRoom) Describe(at wire.Attach) wire.Attach { return r.withRoomInfo(at) }

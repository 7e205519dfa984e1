package member

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Limits of the records of removed members. The oldest record is evicted.
const (
	maxKicked   = 1024
	maxDeparted = 256
)

// past holds the records of removed members and of replaced clients, which keep their tokens from resuming.
type past struct {
	kicked   []checkpoint.Kicked
	departed []checkpoint.Departed

	takenOver map[wire.MemberID]bool // members that a new client has taken over in this instance; not saved
}

// get returns the records of p, which may be nil.
func (p *past) get() past {
	if p == nil {
		return past{}
	}
	return *p
}

func (r *Roster) ownPast() *past {
	if r.past == nil {
		r.past = new(past)
	}
	return r.past
}

// NoteKicked records a kick, which is revealed once saved is durable.
func (r *Roster) NoteKicked(id wire.MemberID, reason string, saved commit.Promise) {
	p := r.ownPast()
	p.kicked = recent.Append(p.kicked, checkpoint.Kicked{ID: id, Text: reason, Saved: saved}, maxKicked)
}

// NoteDeparted is like NoteKicked, for any other end of a membership.
func (r *Roster) NoteDeparted(id wire.MemberID, code wire.Code, saved commit.Promise) {
	p := r.ownPast()
	p.departed = recent.Append(p.departed, checkpoint.Departed{ID: id, Code: code, Saved: saved}, maxDeparted)
}

// ForgetPast drops the records of a member that returns.
func (r *Roster) ForgetPast(id wire.MemberID) {
	if p := r.past; p != nil {
		p.kicked = slices.DeleteFunc(p.kicked, func(k checkpoint.Kicked) bool { return k.ID == id })
		p.departed = slices.DeleteFunc(p.departed, func(d checkpoint.Departed) bool { return d.ID == id })
	}
}

// CheckReturn returns an error if the membership is known to have ended.
func (r *Roster) CheckReturn(id wire.MemberID) *wire.Error {
	for _, k := range r.past.get().kicked {
		if k.ID != id {
			continue
		}
		if !r.env.Commit.Durable(k.Saved) {
			return stream.Busy("the room is saving")
		}
		return wire.Refuse(wire.CodeKicked, k.Text)
	}
	for _, d := range r.past.get().departed {
		if d.ID != id {
			continue
		}
		if !r.env.Commit.Durable(d.Saved) {
			return stream.Busy("the room is saving")
		}
		return wire.Refuse(d.Code, "the membership has ended")
	}
	return nil
}

// KickedFor returns the reason for which a member was kicked.
func (r *Roster) KickedFor(id wire.MemberID) string {
	for _, k := range r.past.get().kicked {
		if k.ID == id {
			return k.Text
		}
	}
	return ""
}

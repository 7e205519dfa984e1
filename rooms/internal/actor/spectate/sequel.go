package spectate

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Sequel is the room to which spectators follow the members. Those who are connected
// when it is due go then, and the others if they return within the grace period. It
// is part of the checkpoint format.
type Sequel struct {
	Room        wire.RoomID      `cbor:"1,keyasint"`
	Incarnation wire.Incarnation `cbor:"2,keyasint"`
	Epoch       wire.Epoch       `cbor:"3,keyasint"`
	Due         int64            `cbor:"4,keyasint"`           // in Unix nanoseconds
	Later       []wire.MemberID  `cbor:"5,keyasint,omitempty"` // spectators who have come since, and stay

	begun bool // this instance has sent its spectators on
}

// maxLater limits Sequel.Later. A spectator that is forgotten follows if it reconnects.
const maxLater = 1024

// unadmitted is the generation in the token of a spectator who follows. Every other
// token proves that its room has admitted the spectator.
const unadmitted wire.Generation = 0

// IsNew reports whether a spectator has yet to be admitted.
func IsNew(a *peer.Attach) bool { return a.Why == peer.WhyJoin || a.Generation == unadmitted }

func (s *Sequel) text() string { return "the game continues in " + string(s.Room) }

func (s *Sequel) led() peer.Led {
	return peer.Led{Room: s.Room, Incarnation: s.Incarnation, Epoch: s.Epoch, Generation: unadmitted}
}

// Follow sends the spectators to another room, once they have seen the present.
func (f *Feed) Follow(room wire.RoomID, incarnation wire.Incarnation, epoch wire.Epoch) {
	f.Sequel = &Sequel{Room: room, Incarnation: incarnation, Epoch: epoch, Due: f.room.Wall().Add(f.rec.delay).UnixNano()}
}

// sequelAt returns when the sequel begins or, if it has, when it ends. It returns zero
// if there is none.
func (f *Feed) sequelAt() time.Time {
	switch s := f.Sequel; {
	case s == nil:
		return time.Time{}
	case s.begun:
		return time.Unix(0, s.Due).Add(f.kind.Grace)
	default:
		return time.Unix(0, s.Due)
	}
}

// playSequel begins and ends the sequel, as far as that is due.
func (f *Feed) playSequel() {
	for f.Sequel != nil && !f.sequelAt().After(f.room.Wall()) {
		if f.Sequel.begun {
			f.Sequel = nil
			return
		}
		f.Sequel.begun = true
		for _, s := range f.seats {
			left := peer.AppendLeft(f.out.Head[:0], s.who, wire.CodeKicked, f.Sequel.text())
			s.port.Send(peer.KindLeft, f.Sequel.led().Append(left), nil)
			f.remove(s)
		}
	}
}

// redirect sends a spectator after the others, and reports whether it has. A room that
// goes on keeps new ones, so two rooms never send a spectator back and forth.
func (f *Feed) redirect(p stream.Port, a *peer.Attach) bool {
	if len(f.seats) == 0 { // a restored room may not have played yet
		f.playSequel()
	}
	s := f.Sequel
	switch {
	case s == nil, !s.begun, slices.Contains(s.Later, a.Member):
		return false
	case IsNew(a) && !f.room.Closed():
		s.Later = recent.Append(s.Later, a.Member, maxLater)
		return false
	}
	who := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: a.Generation}
	p.Send(peer.KindRefused, s.led().Append(peer.AppendRefused(nil, who, wire.Refuse(wire.CodeKicked, s.text()))), nil)
	return true
}

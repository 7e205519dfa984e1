package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file connects package admit to the Room.

// admissions is the state of a room that has an admit function, or takes part in lookups.
type admissions struct {
	*admit.Queue
	offered map[wire.MemberID][]byte // the results for the offer that is being handled
	lookup  lookupState
	reading route.Reading // that has yet to begin, or nil
}

func (r *Room) ownAdmissions() *admissions {
	if r.admissions == nil {
		r.admissions = &admissions{Queue: admit.NewQueue(admitRoom{partRoom{r}}, r.cfg.Room, r.cfg.Kind)}
	}
	return r.admissions
}

// screen is admit.Queue.Screen for any kind.
func (r *Room) screen(p Port, a peer.Attach, from wire.RoomID, data []byte, v *admit.Verdict) (result []byte, ok bool) {
	if admit.FuncOf(r.cfg.Kind) == nil {
		return nil, true
	}
	return r.ownAdmissions().Screen(p, a, from, data, v)
}

// awaitedSeats returns how many of the free seats waiting joins may take.
// Matchmaking must not offer those to others.
func (s *admissions) awaitedSeats(free int) int {
	if s == nil {
		return 0
	}
	return max(0, min(s.Seatless(), free))
}

// Ready implements mail.Gate. It holds an offer back until the admit function has been
// called for its members.
func (m *messaging) Ready(p *mail.Packet, next []mail.Message) bool {
	if next[0].Service != mail.Transfer || admit.FuncOf(m.room.cfg.Kind) == nil {
		return true
	}
	g, ok := m.screenOffer(p, &next[0])
	if ok && (g == nil || !g.Waiting()) {
		return true
	}
	for i := 1; i < len(next) && ok; i++ { // so that their calls run concurrently
		if next[i].Service == mail.Transfer {
			_, ok = m.screenOffer(p, &next[i])
		}
	}
	return false
}

// screenOffer returns the group of an offer, whose calls it starts if necessary. It
// returns nil if the room would reject the offer anyway, and false at a limit.
func (m *messaging) screenOffer(p *mail.Packet, msg *mail.Message) (*admit.Group, bool) {
	q, id := m.room.ownAdmissions(), admit.GroupID{From: p.From, N: msg.N}
	g := q.Group(id)
	if g == nil {
		o, err := transfer.DecodeOffer(msg.Data)
		if err != nil || (destination{partRoom{m.room}}).checkOffer(&o) != nil {
			return nil, true
		}
		var members []rooms.Applicant
		for i, x := range o.Members {
			members = append(members, rooms.Applicant{User: x.User, Claims: o.ClaimsOf(i), Data: x.Data, From: string(p.From.Room)})
		}
		if g = q.ScreenGroup(id, members); g == nil {
			return nil, false
		}
	}
	g.Done = func() { m.box.Handle(p) } // the latest packet that has carried the offer
	return g, true
}

// takeGroup removes and returns the group of a received offer, or nil.
func (s *admissions) takeGroup(e *mail.Event) *admit.Group {
	if s == nil {
		return nil
	}
	return s.TakeGroup(admit.GroupID{From: e.Peer, N: e.N})
}

// apply applies an EntryAdmitted. The offer is the next event.
func (s *admissions) apply(e *Entry) {
	if s.offered == nil {
		s.offered = map[wire.MemberID][]byte{}
	}
	s.offered[e.Member] = e.Data
}

// takeOffered removes and returns the results that apply has collected.
func (s *admissions) takeOffered() (results map[wire.MemberID][]byte) {
	if s != nil {
		results, s.offered = s.offered, nil
	}
	return results
}

// admitRoom implements admit.Room.
type admitRoom struct{ partRoom }

func (r admitRoom) Retry(p Port, a peer.Attach, v *admit.Verdict) { r.attach(p, a, v) }
func (r admitRoom) Dismiss(p Port, a peer.Attach, e *wire.Error)  { r.refuseNew(p, a, e) }
func (r admitRoom) SeatsChanged()                                 { r.listingNew = true }

func (r admitRoom) HoldSeat(id wire.MemberID, until time.Time) { r.transfers.in.Hold(id, until) }

// admissionPart is the part for admission.
type admissionPart struct{ r *Room }

func (p admissionPart) needs() needs {
	return needs{flags: (needInUse | needUndecided).when(p.r.admissions.Len() > 0)}
}

func (p admissionPart) dispatch(o Outside) {
	for _, app := range p.r.admissions.Applications() {
		o.Admit(app)
	}
	if s := p.r.admissions; s.reading != nil {
		o.Read(s.reading)
		s.reading = nil
	}
}

func (p admissionPart) flush()                          { p.r.admissions.Flush() }
func (p admissionPart) disconnect(at Port, w *peer.Who) { p.r.admissions.Disconnect(at, w) }

func (admissionPart) next() time.Time               { return time.Time{} }
func (admissionPart) tick()                         {}
func (admissionPart) forget(wire.MemberID)          {}
func (admissionPart) close()                        {}
func (admissionPart) markJournal()                  {}
func (admissionPart) save(*saved)                   {}
func (admissionPart) restore(*saved) error          { return nil }
func (admissionPart) stored(*saved, [][]byte) needs { return needs{} }

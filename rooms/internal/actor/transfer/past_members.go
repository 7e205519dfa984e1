package transfer

import (
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// A room admits an unknown member that has a resume token, because a restore
// may have undone its join. A past member must not get in that way, or through
// a duplicate seat request: it may be in another room by now. A room that takes
// part in transfers therefore remembers how its members' stays have ended: the
// recent ones by ID, and all others by a single stay.End, the floor.

const (
	// PastBlock is how many past members are forgotten at a time. A room
	// remembers between one and two blocks.
	PastBlock = 512
	// maxFloor leaves space for resumes below stream.MaxGeneration.
	maxFloor = stream.MaxGeneration / 2
)

// pastMembers is part of the checkpoint format.
type pastMembers struct {
	Recent []pastMember `cbor:"1,keyasint,omitempty"` // oldest first
	Epochs []epochRun   `cbor:"4,keyasint,omitempty"` // of Recent, in the same order

	// The floor covers the tokens of all forgotten members.
	Floor      wire.Generation `cbor:"2,keyasint,omitempty"`
	FloorEpoch wire.Epoch      `cbor:"5,keyasint,omitempty"`
	// NextFloor becomes Floor when the first block of Recent is forgotten.
	// New stays start above it, so that an undone join can be repeated for
	// at least another block of departures.
	NextFloor wire.Generation `cbor:"3,keyasint,omitempty"`
}

// pastMember bars a member's tokens up to Gen. Unless TokensOnly is set, it also
// records that the member's stays up to that number are over. It is part of the
// checkpoint format.
type pastMember struct {
	_          struct{} `cbor:",toarray"`
	ID         wire.MemberID
	Gen        wire.Generation
	TokensOnly bool
}

// epochRun gives the epoch in which the past members from an index on were added,
// up to the next run. It is part of the checkpoint format.
type epochRun struct {
	_     struct{} `cbor:",toarray"`
	From  int
	Epoch wire.Epoch
}

// epochOf returns the epoch in which Recent[i] was added, or 0 if that is unknown.
func (f *pastMembers) epochOf(i int) wire.Epoch {
	for _, run := range slices.Backward(f.Epochs) {
		if run.From <= i {
			return run.Epoch
		}
	}
	return 0
}

func (f *pastMembers) add(m pastMember, epoch wire.Epoch) {
	if len(f.Recent) >= 2*PastBlock {
		f.forgetBlock()
	}
	if next := len(f.Recent); f.epochOf(next) != epoch {
		f.Epochs = append(f.Epochs, epochRun{From: next, Epoch: epoch})
	}
	f.Recent = append(f.Recent, m)
	if len(f.Recent) == PastBlock+1 {
		for _, old := range f.Recent[:PastBlock] {
			f.NextFloor = max(f.NextFloor, min(old.Gen+membership.Slack, maxFloor))
		}
	}
}

// forgetBlock replaces the oldest block of past members with the floor.
func (f *pastMembers) forgetBlock() {
	f.Floor, f.FloorEpoch = f.NextFloor, f.epochOf(PastBlock-1)
	runs := []epochRun{{Epoch: f.epochOf(PastBlock)}}
	for _, run := range f.Epochs {
		if run.From > PastBlock {
			runs = append(runs, epochRun{From: run.From - PastBlock, Epoch: run.Epoch})
		}
	}
	f.Recent, f.Epochs = slices.Delete(f.Recent, 0, PastBlock), runs
}

// arrived reports whether a recent past member has had g's stay here, or a later one.
func (f *pastMembers) arrived(g Member) bool {
	return slices.ContainsFunc(f.Recent, func(m pastMember) bool {
		return m.ID == g.ID && !m.TokensOnly && g.Stay < membership.After(m.Gen)
	})
}

// Remember records the end of a membership whose last generation is gen, if the
// room takes part in transfers.
func (a *Incoming) Remember(id wire.MemberID, gen wire.Generation) {
	if a.active {
		a.past.add(pastMember{ID: id, Gen: gen}, a.room.EventEpoch())
	}
}

// RememberTransfer records that a member whose last generation is gen has left for
// the stay next.
func (a *Incoming) RememberTransfer(id wire.MemberID, gen wire.Generation, next membership.Number) {
	if membership.After(gen) > next { // connections in transit have passed next, but the stays after it are still to come
		a.barTokens(id, gen)
		gen = next.FirstGeneration() - 1
	}
	a.Remember(id, gen)
}

// barTokens bars a member's tokens up to gen, and says nothing about its stays.
func (a *Incoming) barTokens(id wire.MemberID, gen wire.Generation) {
	a.past.add(pastMember{ID: id, Gen: gen, TokensOnly: true}, a.room.EventEpoch())
}

// UndoArrival records that a member's stay n never began: its group was rejected.
func (a *Incoming) UndoArrival(id wire.MemberID, n membership.Number) {
	for i, m := range a.past.Recent {
		if m.ID == id && m.Gen == n.FirstGeneration() {
			a.past.Recent[i].TokensOnly = true
		}
	}
}

// LeastStay returns the lowest number for a member's next stay in the room. It is
// above every token that the room has barred for that member.
func (a *Incoming) LeastStay(id wire.MemberID) membership.Number {
	barred := a.past.NextFloor
	for _, m := range a.past.Recent {
		if m.ID == id {
			barred = max(barred, m.Gen)
		}
	}
	return membership.After(barred)
}

// Facts returns what both sides of a room's transfers know about a member.
func Facts(out *Outgoing, in *Incoming, id wire.MemberID) membership.Facts {
	past := &in.past
	f := membership.Facts{Forgotten: membership.End{Epoch: past.FloorEpoch, Generation: past.Floor}, First: membership.After(past.NextFloor)}
	for i, m := range past.Recent {
		if m.ID != id {
			continue
		}
		f.Past = true
		if !m.TokensOnly { // an expired seat may be renewed for the token that its client already has
			f.LeftIn = past.epochOf(i)
		}
	}
	if t := out.Of(id); t != nil { // it can outlast the past member, and must not take the tokens of a stay since
		f.Redirect, f.LeftIn = t.Member(id).Stay, t.LeftIn
	}
	if x := in.SeatOf(id); x != nil {
		f.Seat = x.least
	}
	return f
}

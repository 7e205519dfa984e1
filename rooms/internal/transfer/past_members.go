package transfer

import (
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
)

// A room admits an unknown member that has a resume token, because a restore
// may have undone its join. A past member must not get in that way, or through
// a duplicate seat request: it may be in another room by now. A room that takes
// part in transfers therefore remembers its past members, the recent ones by ID
// and all others by a single generation, the floor. Tokens at or below the
// floor are rejected, and new members and members get generations above it.

const (
	// PastBlock is how many past members are forgotten at a time. A room
	// remembers between one and two blocks.
	PastBlock = 512
	// generationSlack allows for resumes that a restore has undone, which put a
	// token ahead of the room's record.
	generationSlack = 16
	// maxFloor leaves space for resumes below stream.MaxGeneration.
	maxFloor = stream.MaxGeneration / 2
)

// pastMembers is part of the checkpoint format.
type pastMembers struct {
	Recent []pastMember    `cbor:"1,keyasint,omitempty"` // oldest first
	Floor  wire.Generation `cbor:"2,keyasint,omitempty"` // no forgotten member has a token above it
	// NextFloor becomes the floor when the first block of Recent is forgotten.
	// New generations start above it, so that an undone join can be repeated for
	// at least another block of departures.
	NextFloor wire.Generation `cbor:"3,keyasint,omitempty"`
}

// pastMember is a membership that has ended, or a member whose seat expired. It
// is part of the checkpoint format.
type pastMember struct {
	_      struct{} `cbor:",toarray"`
	ID     wire.MemberID
	Gen    wire.Generation // the member's last generation, or the lowest that could take the member's seat
	NoShow bool            // the member never arrived
}

func (f *pastMembers) add(m pastMember) {
	if len(f.Recent) >= 2*PastBlock {
		f.Recent, f.Floor = slices.Delete(f.Recent, 0, PastBlock), f.NextFloor
	}
	if f.Recent = append(f.Recent, m); len(f.Recent) != PastBlock+1 {
		return
	}
	for _, old := range f.Recent[:PastBlock] {
		f.NextFloor = max(f.NextFloor, min(old.Gen+generationSlack, maxFloor))
	}
}

// UndoArrival records that a member that left with generation gen never arrived
// with it: its group was rejected.
func (a *Incoming) UndoArrival(id wire.MemberID, gen wire.Generation) {
	for i := range a.past.Recent {
		m := &a.past.Recent[i]
		m.NoShow = m.NoShow || m.ID == id && m.Gen == gen
	}
}

// Remember records the end of a membership, if the room takes part in transfers.
func (a *Incoming) Remember(id wire.MemberID, gen wire.Generation) {
	if a.active {
		a.past.add(pastMember{ID: id, Gen: gen})
	}
}

// RememberToken is like Remember, but lets a transfer with a lower generation bring
// the member back.
func (a *Incoming) RememberToken(id wire.MemberID, gen wire.Generation) {
	a.past.add(pastMember{ID: id, Gen: gen, NoShow: true})
}

// FirstGeneration returns the lowest generation for a new member.
func (a *Incoming) FirstGeneration() wire.Generation { return a.past.NextFloor + 1 }

// forgot reports whether a token with this generation may belong to a forgotten
// member.
func (f *pastMembers) forgot(gen wire.Generation) bool { return f.Floor > 0 && gen <= f.Floor }

// has reports whether id is a recent past member.
func (f *pastMembers) has(id wire.MemberID) bool {
	return slices.ContainsFunc(f.Recent, func(m pastMember) bool { return m.ID == id })
}

// arrived reports whether a recent past member arrived through g's transfer or
// a later one.
func (f *pastMembers) arrived(g Member) bool {
	return slices.ContainsFunc(f.Recent, func(m pastMember) bool { return m.ID == g.ID && !m.NoShow && m.Gen >= g.Gen })
}

package actor

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// seating is how a room's seats differ from its kind's.
type seating struct {
	savedSeating
	named      map[string]wire.MemberID   // index of named seats; nil until needed; see seatHolder
	rejoinFrom instant                    // see yieldsToCreator
	pastUsers  []pastUser                 // see known_users.go
	hinted     bool                       // see hintAtRoute
	ticketed   commit.Promise             // covers the change of Access
	reclaims   map[wire.MemberID]*reclaim // of current members; see reclaim.go
}

// savedSeating is part of the checkpoint format.
type savedSeating struct {
	Max     int           `cbor:"1,keyasint,omitempty"` // 0 for the kind's MaxMembers
	Creator wire.MemberID `cbor:"2,keyasint,omitempty"` // the player who has created the room with settings
	// FirstUntil is the time until which only Creator may join. It is 0 once anybody has.
	FirstUntil instant        `cbor:"3,keyasint,omitempty"`
	Access     creator.Access `cbor:"4,keyasint,omitempty"` // only if it is about tickets
	Settings   peer.Digest    `cbor:"9,keyasint,omitempty"` // of Creator's settings
}

// get returns the saved part of s, which may be nil.
func (s *seating) get() savedSeating {
	if s == nil {
		return savedSeating{}
	}
	return s.savedSeating
}

// ownSeating returns the room's seating for modification.
func (r *Room) ownSeating() *seating {
	if r.seating == nil {
		r.seating = new(seating)
	}
	return r.seating
}

// MaxMembers implements rooms.MaxMembers. A later build's kind may have fewer seats
// than the room has asked for.
func (r *Room) MaxMembers() int {
	if n := r.seating.get().Max; n > 0 {
		return min(n, r.cfg.Kind.MaxMembers)
	}
	return r.cfg.Kind.MaxMembers
}

// SetMaxMembers implements rooms.SetMaxMembers.
func (r *Room) SetMaxMembers(n int) error {
	if n < 1 || n > r.cfg.Kind.MaxMembers {
		return rooms.Refuse(fmt.Sprintf("%d seats: want 1 to %d", n, r.cfg.Kind.MaxMembers))
	}
	if n != r.seating.get().Max && !r.readOnly {
		r.ownSeating().Max = n
		r.listingChanged()
	}
	return nil
}

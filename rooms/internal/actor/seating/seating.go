// Package seating decides who gets a seat in a room, and says what matchmaking and room lists see of it. It only decides: the
// actor adds and removes the members.
//
// Invariant: after each change of what a [Listing] has, the next one is marked as changed.
package seating

import (
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Seating holds a room's labels and the rules for its seats.
type Seating struct {
	env     *env.Env
	members *member.Roster

	labels        map[string]string
	locked        bool
	private       bool
	changed       bool // see Listing.Changed
	awaitsMessage bool
	rare          *rare // nil until needed
}

// rare is what most rooms do without.
type rare struct {
	checkpoint.Seating
	named      map[string]wire.MemberID   // index of named seats; nil until needed; see seatHolder
	rejoinFrom deadline.Instant           // see YieldsToCreator
	pastUsers  []checkpoint.PastUser      // see known_users.go
	hinted     bool                       // see HintAtSpectate
	ticketed   commit.Promise             // covers the change of Access
	reclaims   map[wire.MemberID]*reclaim // of current members; see reclaim.go
}

// New returns the seating of a public room.
func New(e *env.Env, members *member.Roster) Seating {
	return Seating{env: e, members: members, changed: true}
}

// get returns the saved part of x, which may be nil.
func (x *rare) get() checkpoint.Seating {
	if x == nil {
		return checkpoint.Seating{}
	}
	return x.Seating
}

func (s *Seating) ownRare() *rare {
	if s.rare == nil {
		s.rare = new(rare)
	}
	return s.rare
}

// MaxMembers implements rooms.MaxMembers. A later build's kind may have fewer seats
// than the room has asked for.
func (s *Seating) MaxMembers() int {
	if n := s.rare.get().Max; n > 0 {
		return min(n, s.env.Kind.MaxMembers)
	}
	return s.env.Kind.MaxMembers
}

// SetMaxMembers implements rooms.SetMaxMembers.
func (s *Seating) SetMaxMembers(n int) error {
	if n < 1 || n > s.env.Kind.MaxMembers {
		return rooms.Refuse(fmt.Sprintf("%d seats: want 1 to %d", n, s.env.Kind.MaxMembers))
	}
	if n != s.rare.get().Max && !s.env.ReadOnly {
		s.ownRare().Max = n
		s.noteChange()
	}
	return nil
}

// CheckOpen returns an error if the room is locked or full.
func (s *Seating) CheckOpen() *wire.Error {
	if s.locked {
		return wire.Refuse(wire.CodeRoomLocked, "the room is locked")
	}
	return s.CheckSeatFree()
}

// CheckSeatFree returns an error if the room is full.
func (s *Seating) CheckSeatFree() *wire.Error {
	if s.members.Len()+s.members.Transit.In.Seats() >= s.MaxMembers() {
		return wire.Refuse(wire.CodeRoomFull, "no open seat")
	}
	return nil
}

// CheckOwner returns an error if the room belongs to another user.
func (s *Seating) CheckOwner(user string) *wire.Error {
	return CheckOwner(s.env.Kind.PerUser, s.env.Room, user)
}

// CheckOwner returns an error if a room is of a per-user kind and not the
// user's.
func CheckOwner(perUser bool, room wire.RoomID, user string) *wire.Error {
	if perUser && !userroom.Owns(room, user) {
		return wire.Refuse(wire.CodeUnauthorized, userroom.Refusal(user))
	}
	return nil
}

// ErrStrangers is the result of a seat request for a per-user room, if none of
// the transferred members is its user. The room is then neither created nor loaded.
var ErrStrangers = wire.Refuse(wire.CodeUnauthorized, "the room belongs to another user")

// HintAtSpectate tells the game's developer, once for each instance, of a join that may refuse spectators for lack of a place.
func (s *Seating) HintAtSpectate(err error) {
	if _, refused := errors.AsType[*rooms.Refusal](err); refused && s.CheckOpen() != nil && !s.ownRare().hinted {
		s.rare.hinted = true
		s.env.Log.Warn("the join of a full or locked room has refused a spectator: to check spectators differently, add rooms.OnSpectate", "err", err)
	}
}

// Removed notes that m is no longer a member.
func (s *Seating) Removed(m *member.Member) {
	if m.HasCome() {
		s.rememberUser(m.Identity.User)
	}
	if s.rare != nil {
		delete(s.rare.reclaims, m.WireID)
	}
}

// Save adds the seating to a checkpoint.
func (s *Seating) Save(b *checkpoint.Body) {
	b.Labels, b.Locked, b.Private, b.Seating, b.PastUsers = s.labels, s.locked, s.private, s.rare.get(), s.pastUsers()
}

// Restore loads what Save has added.
func (s *Seating) Restore(b *checkpoint.Body) error {
	if err := wire.CheckLabels(b.Labels); err != nil {
		return err
	}
	s.labels, s.locked, s.private = wire.ClipLabels(b.Labels), b.Locked, b.Private
	if b.Seating != (checkpoint.Seating{}) || len(b.PastUsers) > 0 {
		s.rare = &rare{Seating: b.Seating, pastUsers: b.PastUsers}
	}
	return nil
}

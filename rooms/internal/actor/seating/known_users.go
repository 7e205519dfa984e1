package seating

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// A message creates a user's own room only if its sender knows that the user exists, because she is or was a member. So a
// prize reaches a newcomer, and a name that somebody has typed creates nothing.

// maxPastUsers limits the former members' users that a room remembers. The oldest is forgotten.
const maxPastUsers = 1024

func pastUserOf(roomName string) checkpoint.PastUser {
	return checkpoint.PastUser(xxhash.Sum64String(roomName))
}

// rememberUser records the user of a member that is removed.
func (s *Seating) rememberUser(user string) {
	if user == "" {
		return
	}
	x, u := s.ownRare(), pastUserOf(userroom.Name(user))
	if !slices.Contains(x.pastUsers, u) {
		x.pastUsers = recent.Append(x.pastUsers, u, maxPastUsers)
	}
}

// KnowsOwnerOf reports whether a room has the name of a user who is or was a member.
func (s *Seating) KnowsOwnerOf(id wire.RoomID) bool {
	return slices.Contains(s.pastUsers(), pastUserOf(id.Name())) ||
		slices.ContainsFunc(s.members.Recent(), func(m *member.Member) bool { return m.HasCome() && userroom.Owns(id, m.Identity.User) })
}

func (s *Seating) pastUsers() []checkpoint.PastUser {
	if s.rare == nil {
		return nil
	}
	return s.rare.pastUsers
}

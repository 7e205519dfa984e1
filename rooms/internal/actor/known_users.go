package actor

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/wire"
)

// A message creates a user's own room only if its sender knows that the user exists, because she is or was a member. So a
// prize reaches a newcomer, and a name that somebody has typed creates nothing.

// maxPastUsers limits the former members' users that a room remembers. The oldest is forgotten.
const maxPastUsers = 1024

// pastUser is a hash of the name of a user's rooms. It is part of the checkpoint format.
type pastUser uint32

func pastUserOf(roomName string) pastUser { return pastUser(xxhash.Sum64String(roomName)) }

// rememberUser records the user of a member that is removed.
func (r *Room) rememberUser(user string) {
	if user == "" {
		return
	}
	s, u := r.ownSeating(), pastUserOf(userroom.Name(user))
	if !slices.Contains(s.pastUsers, u) {
		s.pastUsers = recent.Append(s.pastUsers, u, maxPastUsers)
	}
}

// knowsOwnerOf reports whether a room has the name of a user who is or was a member.
func (r *Room) knowsOwnerOf(id wire.RoomID) bool {
	return slices.Contains(r.pastUsers(), pastUserOf(id.Name())) ||
		slices.ContainsFunc(r.order, func(m *member) bool { return userroom.Owns(id, m.identity.user) })
}

func (r *Room) pastUsers() []pastUser {
	if r.seating == nil {
		return nil
	}
	return r.seating.pastUsers
}

package actor

import (
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/wire"
)

// checkOwner returns an error if the room belongs to another user.
func (r *Room) checkOwner(user string) *wire.Error {
	return CheckOwner(r.cfg.Kind.PerUser, r.cfg.Room, user)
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

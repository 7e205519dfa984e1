package rooms

import (
	"errors"

	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// OnCreate returns the route that lets players create rooms with settings, which
// are plain JSON of any type, at most 64 KiB. They come from the client, so f must
// check them. [OnConfigure] receives only those of the backend and of other rooms.
//
// f is called once, right after Start, and its changes are saved before anybody
// joins. The creator joins first, even if f has locked the room. If f or that join
// returns an error, the room is deleted; use [Refuse] to give the player a reason.
//
// The room is private: to offer it in lists and to quick play, call
// r.SetPrivate(false). Rooms that are created in any other way do not call f. If
// [Kind.CreatedBy] excludes clients, they cannot choose the room's name.
func OnCreate[H Handler, In any](f func(h H, r Room, settings In) error) Route {
	return settingsRoute(route.Create, f)
}

// seated is a Room with its own number of seats.
type seated interface {
	MaxMembers() int
	SetMaxMembers(n int) error
}

// SetMaxMembers sets the room's number of seats, which is saved with its state.
// Joins, transfers, matchmaking and room lists respect it. Lowering it removes
// neither members nor the seats that are reserved for transfers.
//
// Unless n is between 1 and [Kind.MaxMembers], nothing changes, and the error is a
// [*Refusal] that a handler can return to the player.
func SetMaxMembers(r Room, n int) error {
	if s, ok := r.(seated); ok {
		return s.SetMaxMembers(n)
	}
	return errors.New("this Room does not support SetMaxMembers")
}

// MaxMembers returns the room's number of seats: that of [SetMaxMembers], or else
// its kind's. It returns 0 for a Room that neither a host nor roomtest has made.
func MaxMembers(r Room) int {
	if s, ok := r.(seated); ok {
		return s.MaxMembers()
	}
	return 0
}

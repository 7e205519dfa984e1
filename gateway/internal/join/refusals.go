package join

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// Matchmaking moves on when a room's code refuses a player, because the reason may be the room's own, such as a password
// or a vote. The refusal of a room that was created for the player is final.

// After this many refusals, or this much time since the first, only rooms that matchmaking has created are tried, so that
// refused players meet there. After lastRefusals more, a room is created for the player.
const (
	maxRefusals  = 16 // half of directory.MaxNotRooms; the rest is for the connection's own rooms
	searchFor    = 2 * time.Second
	lastRefusals = 3
)

// refusals records the rooms that have refused a request.
type refusals struct {
	count    int
	narrowed int // of count, those in ScopeMatchmade
	since    time.Time
	last     *wire.Error
}

// moveOn reports whether a rejection by the room that matchmaking has found is a refusal after which another room is tried,
// and prepares that lookup.
func (r *refusals) moveOn(now time.Time, lookup *directory.Request, found wire.RoomID, o Outcome) bool {
	byHandler := o.Err.Code == wire.CodeRefused || o.Err.Code == wire.CodeKicked
	madeForPlayer := lookup.Scope == directory.ScopeNew || found == lookup.Room
	if !byHandler || o.Transferred || madeForPlayer {
		return false
	}
	if r.count == 0 {
		r.since = now
	}
	r.count, r.last = r.count+1, o.Err
	if lookup.Scope == directory.ScopeMatchmade {
		r.narrowed++
	}
	switch {
	case r.narrowed >= lastRefusals:
		lookup.Scope = directory.ScopeNew
	case r.count >= maxRefusals || now.Sub(r.since) >= searchFor:
		lookup.Scope = directory.ScopeMatchmade
	default:
		lookup.Scope = directory.ScopeMatchmadeFirst
	}
	return true
}

// explain returns the error for a request that has ended with e. If there was no other room, that is the last refusal.
func (r *refusals) explain(e *wire.Error) *wire.Error {
	if r.last != nil && e.Code == wire.CodeNoRoom {
		return r.last
	}
	return e
}

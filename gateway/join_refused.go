package gateway

import (
	"crypto/rand"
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

// movesOn reports whether e, which may be nil, is a refusal after which another room is tried, and prepares that lookup.
func (q *request) movesOn(e *wire.Error, r *refusals) bool {
	byHandler := e != nil && (e.Code == wire.CodeRefused || e.Code == wire.CodeKicked)
	if !byHandler || q.lookup.Mode != wire.ModeAny || q.transfer != nil {
		return false
	}
	if q.lookup.Scope == directory.ScopeNew || q.tried == q.lookup.Room {
		return false
	}
	if r.count == 0 {
		r.since = time.Now()
	}
	r.count, r.last = r.count+1, e
	if q.lookup.Scope == directory.ScopeMatchmade {
		r.narrowed++
	}
	switch {
	case r.narrowed >= lastRefusals:
		q.lookup.Scope = directory.ScopeNew
	case r.count >= maxRefusals || time.Since(r.since) >= searchFor:
		q.lookup.Scope = directory.ScopeMatchmade
	default:
		q.lookup.Scope = directory.ScopeMatchmadeFirst
	}
	return true
}

// nameNewRoom chooses the name of the room that the next lookup may create, by which movesOn recognizes it.
func (q *request) nameNewRoom() {
	var random [8]byte
	rand.Read(random[:])
	q.lookup.Room, q.lookup.Make = wire.Room(q.lookup.Room.Kind(), roomName(random[:])), new(directory.Made)
}

// explain returns the error for a request that has ended with e. If there was no other room, that is the last refusal.
func (r *refusals) explain(e *wire.Error) *wire.Error {
	if r.last != nil && e.Code == wire.CodeNoRoom {
		return r.last
	}
	return e
}

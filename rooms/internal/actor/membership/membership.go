// Package membership orders a member's stays and connections, and decides which
// connection gets the member. It has no state.
//
// A stay is a member's time in one room, from a join or a transfer to the next
// transfer or the end of the membership. Rooms identify it to each other by its
// [Number], which is durable before any other room or a client learns it. Within
// a stay, generations order the member's connections. Clients learn those at once,
// so a crash can leave a token any number of generations ahead of its room. A
// generation alone therefore does not tell to which stay a token belongs. The
// token's epoch does: see [End].
//
// # Invariants
//
//  1. Only a transfer numbers a stay. Its source and its target record the same
//     number, and no connection changes it.
//  2. Each of a member's stays has a higher number than the one before.
//  3. The End of a stay covers every token of that stay, and none of a later stay
//     in the same room.
//  4. A token of an earlier stay never gets the member. It follows the room's
//     redirect, or is refused.
//  5. Within a stay and an instance of the room, the member's generation never
//     falls, and each resume raises it.
//  6. In whatever order one client's attaches arrive, its latest token gets the
//     member, and no connection that it may still use is told that it was replaced.
//
// Invariants 3 and 4 need the epochs of the token and of the End. Stored data
// may lack them (see migrate.go), and a room forgets a member's own End after many departures.
// A token that is more than [Slack] generations ahead may then pass for a later one.
package membership

import "github.com/limpet-games/limpet/wire"

// Number orders a member's stays. Numbers are not consecutive, because a stay's
// number is also the generation of its first token.
type Number uint32

// After returns the lowest number of a stay whose tokens are all above gen.
func After(gen wire.Generation) Number { return Number(gen) + 1 }

// FirstGeneration returns the generation of the token with which a client follows
// the transfer to stay n.
func (n Number) FirstGeneration() wire.Generation { return wire.Generation(n) }

// End separates the tokens of the stays that have ended in a room from later ones.
// The zero value covers no token.
//
// The instance of the room that ends a stay knows which generations it has issued
// itself. It may not know those of earlier instances, but they have lower epochs.
// A later stay begins in this instance or a later one, with a higher generation.
type End struct {
	Epoch      wire.Epoch      // of the instance that ended the stay; 0 if unknown
	Generation wire.Generation // that instance has issued none above it for the stay
}

// token is what an attach tells about the client's resume token.
type token struct {
	epoch      wire.Epoch // 0 if unknown
	generation wire.Generation
}

// covers reports whether t belongs to a stay that has ended.
func (e End) covers(t token) bool {
	ofEarlierInstance := t.epoch != 0 && t.epoch < e.Epoch
	ofEarlierConnection := e.Generation != 0 && t.generation <= e.Generation
	return ofEarlierInstance || ofEarlierConnection
}

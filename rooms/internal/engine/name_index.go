package engine

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/limpet-games/limpet/rooms/internal/actor"
)

// nameIndex finds the live rooms that may have a member with a given user or address hash, so that a ban does not wake
// the others. It is safe for concurrent use, and its zero value is empty.
//
// A name is added before the room's code sees the member. It is removed when the instance ends, or when the room's
// entries exceed a multiple of its members.
type nameIndex struct {
	mu    sync.Mutex
	rooms map[uint64][]*room // by hash of a name; guarded by mu
	names map[*room][]uint64 // the inverse; guarded by mu
}

// A room has at most namesPerMember entries for each member, plus spareNames. Each member needs two.
const (
	namesPerMember = 4
	spareNames     = 8
)

var nameSeed = maphash.MakeSeed()

// watch indexes a room until remove. Call it before the room's loop runs.
func (x *nameIndex) watch(r *room) {
	a := r.actor
	a.Roster().WatchNames(func(name string) { x.add(r, a, name) })
}

func (x *nameIndex) add(r *room, a *actor.Room, name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if r.hasEnded() { // an abandoned call may outlive remove
		return
	}
	if len(x.names[r]) >= namesPerMember*a.Roster().Len()+spareNames {
		x.removeLocked(r)
		for name := range a.Roster().Names {
			x.addLocked(r, name)
		}
	}
	x.addLocked(r, name)
}

func (x *nameIndex) addLocked(r *room, name string) {
	hash := maphash.String(nameSeed, name)
	rooms := x.rooms[hash]
	if len(rooms) > 0 && rooms[len(rooms)-1] == r { // other duplicates are not worth a search
		return
	}
	if x.rooms == nil {
		x.rooms, x.names = map[uint64][]*room{}, map[*room][]uint64{}
	}
	x.rooms[hash], x.names[r] = append(rooms, r), append(x.names[r], hash)
}

func (x *nameIndex) remove(r *room) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.removeLocked(r)
}

func (x *nameIndex) removeLocked(r *room) {
	hashes := x.names[r]
	slices.Sort(hashes)
	for _, hash := range slices.Compact(hashes) {
		if rest := slices.DeleteFunc(x.rooms[hash], func(other *room) bool { return other == r }); len(rest) > 0 {
			x.rooms[hash] = rest
		} else {
			delete(x.rooms, hash)
		}
	}
	delete(x.names, r)
}

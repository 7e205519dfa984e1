package directory

import (
	"sync"
	"unique"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/wire"
)

// table holds the entries of the partitions that this host owns. An entry is a hint. The highest epoch wins, and a
// removal names its epoch, so updates may arrive late, twice or out of order.
type table struct {
	most    int
	evicted func()

	mu sync.RWMutex
	m  map[wire.RoomID]entry // guarded by mu
	// past holds the result of floor for rooms that had an entry; guarded by mu.
	past recent.Map[wire.RoomID, wire.Epoch]
}

// entry is a compact Location, for tables of millions: all entries of a node share its address.
type entry struct {
	node        unique.Handle[nodeAddr]
	epoch       wire.Epoch
	incarnation wire.Incarnation
}

type nodeAddr struct {
	node NodeID
	addr string
}

func entryOf(loc Location) entry {
	return entry{unique.Make(nodeAddr{loc.Node, loc.Addr}), loc.Epoch, loc.Incarnation}
}

func (e entry) location(room wire.RoomID) Location {
	h := e.node.Value()
	return Location{Room: room, Node: h.node, Addr: h.addr, Epoch: e.epoch, Incarnation: e.incarnation}
}

// beforeStart returns an epoch below all epochs of the entry's incarnation.
func (e entry) beforeStart() wire.Epoch { return wire.Epoch(max(e.incarnation, 1)) - 1 }

// maxPast is the maximum size of table.past.
const maxPast = 16384

func newTable(most int, evicted func()) *table {
	return &table{most: most, evicted: evicted, m: map[wire.RoomID]entry{},
		past: recent.NewMap[wire.RoomID, wire.Epoch](maxPast)}
}

func (t *table) get(room wire.RoomID) (Location, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	e, ok := t.m[room]
	if !ok {
		return Location{}, false
	}
	return e.location(room), true
}

// put stores a location, unless the existing entry has a higher epoch. It returns the newer and the older of the two,
// and whether they are different instances. A full table evicts an arbitrary entry, whose room can be found again
// through its claim.
func (t *table) put(loc Location) (newer, older Location, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, had := t.m[loc.Room]
	if had && old.epoch >= loc.Epoch {
		return old.location(loc.Room), loc, old.epoch > loc.Epoch
	}
	if !had && len(t.m) >= t.most {
		for room := range t.m {
			delete(t.m, room)
			t.evicted()
			break
		}
	}
	t.m[loc.Room] = entryOf(loc)
	if !had {
		return loc, Location{}, false
	}
	return loc, old.location(loc.Room), true
}

// remove deletes a room's entry unless its epoch is above epoch.
func (t *table) remove(room wire.RoomID, epoch wire.Epoch) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, ok := t.m[room]
	if !ok || old.epoch > epoch {
		return false
	}
	t.removeLocked(room, old.epoch)
	return true
}

func (t *table) removeLocked(room wire.RoomID, floor wire.Epoch) {
	past, _ := t.past.Get(room) // higher if the entry arrived late
	t.past.Put(room, max(past, floor))
	delete(t.m, room)
}

// floor returns the epoch that a room's instance on a host must exceed, or 0 if the room never had an entry. A store
// with no record of the room, or with an older one, has lost writes.
func (t *table) floor(room wire.RoomID, host NodeID) wire.Epoch {
	t.mu.RLock()
	defer t.mu.RUnlock()
	e := t.m[room]
	past, _ := t.past.Get(room)
	if e.incarnation != 0 && e.node.Value().node == host && e.epoch >= past {
		return e.beforeStart() // the instance may still run there; if not, the host has its last write
	}
	return max(e.epoch, past)
}

// drop deletes every entry for which f returns true, and returns their number.
func (t *table) drop(f func(Location) bool) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := 0
	for room, e := range t.m {
		if f(e.location(room)) {
			t.removeLocked(room, e.beforeStart()) // the instance may still run
			n++
		}
	}
	return n
}

func (t *table) len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.m)
}

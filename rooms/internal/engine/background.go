package engine

import (
	"sync"
	"time"
)

// maxIdleBackground limits the background rooms that stay loaded for their kind's EmptyAfter.
const maxIdleBackground = 1000

// backgroundRooms holds the rooms that only a reminder has started, so that they leave space for those of players. It is
// safe for concurrent use.
type backgroundRooms struct {
	maxRooms int

	mu  sync.RWMutex
	all map[*room]struct{} // guarded by mu
}

func (b *backgroundRooms) add(r *room) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !r.hasEnded() {
		b.all[r] = struct{}{}
	}
}

// remove is called when a room ends, or gets its first member.
func (b *backgroundRooms) remove(r *room) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.all, r)
}

// space returns how many more may start on a host with so many rooms. They take up to half of what others leave free.
func (b *backgroundRooms) space(rooms int) int {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return max(0, (b.maxRooms-rooms-len(b.all)+1)/2)
}

// unloadsEarly reports whether r makes way for other background rooms as soon as it is idle. One with a timer or a tick
// before idleAt does not.
func (b *backgroundRooms) unloadsEarly(r *room, idleAt time.Time) bool {
	b.mu.RLock()
	_, is := b.all[r]
	tooMany := len(b.all) > min(b.maxRooms/4, maxIdleBackground)
	b.mu.RUnlock()
	if !is || !tooMany {
		return false
	}
	next := r.actor.Next()
	return next.IsZero() || next.After(idleAt)
}

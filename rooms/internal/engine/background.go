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
	all map[*room]*expiry // guarded by mu; nil unless the room was started for its end
}

func (b *backgroundRooms) add(r *room) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !r.hasEnded() {
		b.all[r] = nil
	}
}

// setExpiry makes r expire, if it is still a background room.
func (b *backgroundRooms) setExpiry(r *room, e *expiry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, is := b.all[r]; is {
		b.all[r] = e
	}
}

func (b *backgroundRooms) expiryOf(r *room) *expiry {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.all[r]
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

// A Pacer limits how fast background rooms start, so that they leave the CPU to players. Its methods must be safe for
// concurrent use.
type Pacer interface {
	// Follow reports the load of the host's CPUs, which is 1 at the limit. It is called regularly while the host has players.
	Follow(now time.Time, load float64)
	// Allowed returns how many rooms may start now, up to most.
	Allowed(now time.Time, most int) int
	// Started reports that n of those have started.
	Started(n int)
}

// unpaced is the Pacer without a limit.
type unpaced struct{}

func (unpaced) Follow(time.Time, float64)         {}
func (unpaced) Allowed(_ time.Time, most int) int { return most }
func (unpaced) Started(int)                       {}

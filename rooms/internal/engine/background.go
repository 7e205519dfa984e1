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

	mu       sync.RWMutex
	all      map[*room]struct{} // guarded by mu
	expiring map[*room]*expiry  // guarded by mu; the rooms that were started for their end, which may have members from a crash
}

func (b *backgroundRooms) add(r *room) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !r.hasEnded() {
		b.all[r] = struct{}{}
	}
}

// setExpiry makes r expire, unless it is nil or has ended.
func (b *backgroundRooms) setExpiry(r *room, e *expiry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r != nil && !r.hasEnded() {
		b.expiring[r] = e
	}
}

func (b *backgroundRooms) expiryOf(r *room) *expiry {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.expiring[r]
}

// joined is called when a room first has members.
func (b *backgroundRooms) joined(r *room) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.all, r)
}

// ended is called when a room has ended.
func (b *backgroundRooms) ended(r *room) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.all, r)
	delete(b.expiring, r)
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

package watchdog

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/wire"
)

// maxStuck is the maximum number of hanging calls per process. Each holds a goroutine, and perhaps a CPU. At this limit
// the process should exit, and no more rooms are abandoned.
const maxStuck = 64

// Stuck holds the abandoned instances whose goroutines are still in room code. The zero value has none, and the methods are
// safe for concurrent use.
type Stuck struct {
	mu   sync.Mutex
	list map[*Calls]stuckCall // guarded by mu
}

type stuckCall struct {
	room  wire.RoomID
	since time.Time
	// retry is set for the retry of a failed call. Another will follow on whichever host runs the room, so neither moving
	// the room nor exiting helps, unless the call takes a CPU.
	retry bool
}

// Abandon takes a room from its goroutine if a call has lasted too long, and reports whether it did. The watchdog calls it.
func (s *Stuck) Abandon(id wire.RoomID, c *Calls, readCPU func() *CPUReading) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.list) >= maxStuck || !c.abandonIfStuck(readCPU) {
		return false
	}
	if s.list == nil {
		s.list = map[*Calls]stuckCall{}
	}
	call, _ := c.actor.Calls().Poisoned()
	s.list[c] = stuckCall{id, time.Now(), call.IsRetry()}
	return true
}

// Remove is called by the room's goroutine when its call returns.
func (s *Stuck) Remove(c *Calls) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.list, c)
}

// Count returns the number of calls that hang.
func (s *Stuck) Count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.list)
}

// Has reports whether a call of a room hangs, other than the retry of a failed one.
func (s *Stuck) Has(id wire.RoomID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range s.list {
		if call.room == id && !call.retry {
			return true
		}
	}
	return false
}

// Names returns the names of at most n rooms.
func (s *Stuck) Names(n int) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range s.list {
		if len(names) < n {
			names = append(names, string(call.room))
		}
	}
	return names
}

// longest returns the room that has been stuck for longest, and for how long. Retries count only if retries is set.
func (s *Stuck) longest(now time.Time, retries bool) (id wire.RoomID, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range s.list {
		if now.Sub(call.since) > d && (retries || !call.retry) {
			id, d = call.room, now.Sub(call.since)
		}
	}
	return id, d
}

// spinningCPU is the CPU time per second below which a process has no call that spins, even on a busy machine.
const spinningCPU = 300 * time.Millisecond

// Watch returns an error when only exiting the process can free the CPUs or locks that room code holds: a
// call has hung for longer than within after its room was abandoned and others reports that other hosts accept rooms,
// or maxStuck calls hang. The retry of a failed call counts only if the process has been busy all that time. It returns nil when ctx is done.
func (s *Stuck) Watch(ctx context.Context, within time.Duration, others func() bool, cpuTime func() time.Duration) error {
	used, calm := cpuTime(), time.Now()
	for timer.Tick(ctx, time.Second) {
		n, before := s.Count(), used
		if used = cpuTime(); used-before < spinningCPU {
			calm = time.Now()
		}
		if id, d := s.longest(time.Now(), time.Since(calm) >= within); n >= maxStuck || d >= within && others() {
			return fmt.Errorf("%d calls of room code are stuck (room %s for %s since it was abandoned): exiting, "+
				"because nothing else can stop them", n, id, d.Round(time.Second))
		}
	}
	return nil
}

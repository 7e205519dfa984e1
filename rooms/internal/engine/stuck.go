package engine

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

// stuckRooms holds the abandoned instances whose goroutines are still in room code; see Supervisor.WatchStuckRooms.
type stuckRooms struct {
	mu   sync.Mutex
	list map[*room]stuckCall // guarded by mu
}

type stuckCall struct {
	since time.Time
	// retry is set for the retry of a failed call. Another will follow on whichever host runs the room, so neither moving
	// the room nor exiting helps, unless the call takes a CPU.
	retry bool
}

// abandon takes a room from its goroutine if a call has lasted too long, and reports whether it did.
func (s *stuckRooms) abandon(r *room, readCPU func() *cpuReading) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.list) >= maxStuck || !r.calls.abandonIfStuck(readCPU) {
		return false
	}
	if s.list == nil {
		s.list = map[*room]stuckCall{}
	}
	call, _ := r.actor.Poisoned()
	s.list[r] = stuckCall{time.Now(), call.IsRetry()}
	return true
}

// remove is called by the room's goroutine when its call returns.
func (s *stuckRooms) remove(r *room) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.list, r)
	r.log().Warn().Msg("stuck call of room code returned; its result is ignored")
}

func (s *stuckRooms) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.list)
}

func (s *stuckRooms) has(id wire.RoomID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r, call := range s.list {
		if r.id == id && !call.retry {
			return true
		}
	}
	return false
}

// names returns the names of at most n rooms.
func (s *stuckRooms) names(n int) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.list {
		if len(names) < n {
			names = append(names, string(r.id))
		}
	}
	return names
}

// longest returns the room that has been stuck for longest, and for how long. Retries count only if retries is set.
func (s *stuckRooms) longest(now time.Time, retries bool) (id wire.RoomID, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r, call := range s.list {
		if now.Sub(call.since) > d && (retries || !call.retry) {
			id, d = r.id, now.Sub(call.since)
		}
	}
	return id, d
}

// spinningCPU is the CPU time per second below which a process has no call that spins, even on a busy machine.
const spinningCPU = 300 * time.Millisecond

// WatchStuckRooms returns an error when only exiting the process can free the CPUs or locks that room code holds: a
// call has hung for longer than within after its room was abandoned and others reports that other hosts accept rooms,
// or maxStuck calls hang. The retry of a failed call counts only if the process has been busy all that time. It returns nil when ctx is done.
func (s *Supervisor) WatchStuckRooms(ctx context.Context, within time.Duration, others func() bool) error {
	used, calm := s.cpuTime(), time.Now()
	for timer.Tick(ctx, time.Second) {
		n, before := s.stuck.count(), used
		if used = s.cpuTime(); used-before < spinningCPU {
			calm = time.Now()
		}
		if id, d := s.stuck.longest(time.Now(), time.Since(calm) >= within); n >= maxStuck || d >= within && others() {
			return fmt.Errorf("%d calls of room code are stuck (room %s for %s since it was abandoned): exiting, "+
				"because nothing else can stop them", n, id, d.Round(time.Second))
		}
	}
	return nil
}

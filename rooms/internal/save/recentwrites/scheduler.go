// Package recentwrites decides which of a host's acknowledged writes a store rollback may have lost, and when to repeat them.
//
// The host sends numbered heartbeats, and a rollback that loses one is detected. That gives three rules:
//
//  1. After a detected rollback, all writes of the last [Window] are repeated.
//  2. A rollback that loses a write but no heartbeat is detected only if the store names its server. Otherwise the write
//     is repeated once, after a heartbeat has followed it. Any later rollback that loses it loses that heartbeat too.
//  3. Only successful heartbeats count as time, because an outage of any length can end in a rollback.
//
// Each kind of write calls [Register] once, and [Log.Add] for every write. The kinds are:
//
//   - An unloaded room's last checkpoint, or a tombstone. It is repeated at its original epoch, and rule 2 applies on every
//     store.
//   - A live room's checkpoint. After a rollback, every room saves its current state. Rule 2 applies if the room is
//     unchanged after a heartbeat's interval.
//   - A reminder. After a rollback, the host repeats all that it renews or wrote recently, and those with a closed room's
//     tasks. Rule 2 applies on every store, unless the reminder is replaced within a second.
//   - A batch of idempotency keys. After a rollback, the host repeats all cached batches that the store lacks.
package recentwrites

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
)

const (
	// Window is the longest rollback that a host repairs, measured in [Scheduler.Uptime].
	Window = 10 * time.Second
	// repairTime is how long hosts may take to repeat their writes.
	repairTime = 3 * time.Second
)

// Scheduler repeats the writes of one host. Its methods are safe for concurrent use.
type Scheduler struct {
	interval time.Duration
	log      zerolog.Logger
	kinds    []kindLog // constant once Run or Beat is called

	uptime     atomic.Int64
	anonymous  atomic.Bool
	sent       atomic.Pointer[time.Time] // of the last heartbeat
	rolledBack atomic.Pointer[time.Time] // when the last rollback was detected; nil if never
	evicted    atomic.Int64              // uptime at the last eviction
}

// kindLog is a Log of any type.
type kindLog interface {
	beat(Heartbeat)
	run(context.Context)
}

// New returns a scheduler for a host that sends heartbeats at the given interval.
func New(interval time.Duration, log zerolog.Logger) *Scheduler {
	s := &Scheduler{interval: interval, log: log}
	s.evicted.Store(int64(-2 * Window))
	return s
}

// Run repeats writes until ctx is done. Each kind has its own goroutine, so a slow one delays no other.
func (s *Scheduler) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	for _, k := range s.kinds {
		wg.Go(func() { k.run(ctx) })
	}
	wg.Wait()
	return nil
}

// Heartbeat is the result of a successful heartbeat.
type Heartbeat struct {
	Sent      time.Time
	Anonymous bool // the store does not name its server
	Rollback  bool // the store has lost writes, or may have
	Partial   bool // some shards are down, so by rule 3 no time passes
}

// Beat records a heartbeat, and schedules the repeats that it makes due. It does not block.
func (s *Scheduler) Beat(h Heartbeat) {
	s.anonymous.Store(h.Anonymous)
	since := s.interval
	if last := s.sent.Swap(&h.Sent); last != nil {
		since = min(since, h.Sent.Sub(*last)) // heartbeats may be early
	}
	if h.Rollback {
		s.rolledBack.Store(new(time.Now()))
	} else if !h.Partial {
		s.uptime.Add(int64(since))
	}
	for _, k := range s.kinds {
		k.beat(h)
	}
}

// Uptime returns the time for which the store has responded to heartbeats. A kind that retains its own writes must
// keep each for at least Window by this clock.
func (s *Scheduler) Uptime() time.Duration { return time.Duration(s.uptime.Load()) }

// Anonymous reports whether the store does not name its server, so that rule 2 applies to all writes.
func (s *Scheduler) Anonymous() bool { return s.anonymous.Load() }

// Covers reports whether all writes are still retained after a rollback that lost the given number of heartbeats.
func (s *Scheduler) Covers(lost uint64) bool {
	return time.Duration(lost+1)*s.interval <= Window && s.Uptime()-time.Duration(s.evicted.Load()) > Window
}

// ReadAfter is for caches of what other hosts write. It returns the time after which a read must have started to include
// the writes that were acknowledged by t and have been repeated since. The result is t, or else not in the future.
func (s *Scheduler) ReadAfter(t time.Time) time.Time {
	now := time.Now()
	if repeated := t.Add(repairTime); s.anonymous.Load() && now.After(repeated) {
		t = repeated
	}
	if at := s.rolledBack.Load(); at != nil {
		if repeated := at.Add(min(repairTime, now.Sub(*at))); repeated.After(t) {
			t = repeated
		}
	}
	return t
}

// canMiss reports whether rule 1 can miss a write that was sent at the given time: its loss may go undetected, or was
// detected while the write was in flight.
func (s *Scheduler) canMiss(sent time.Time) bool {
	at := s.rolledBack.Load()
	return s.anonymous.Load() || at != nil && !at.Before(sent)
}

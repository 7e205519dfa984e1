package batch

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/sys/fault"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/internal/sys/stack"
	"github.com/limpet-games/limpet/snapshot"
)

// Limits of one Append call.
const (
	appendRooms   = 512
	appendBytes   = 4 << 20
	appendTimeout = time.Second
)

// Once a call has taken overlapAfter, another may start, up to maxCalls. The first may be waiting for the store's next commit, which
// later entries would otherwise miss.
const (
	overlapAfter = 7 * time.Millisecond
	maxCalls     = 3
)

// restFor is the longest wait before a request is retried that has failed while its call succeeded, as it does when one
// shard of the store is down. Other rooms do not wait for it.
const restFor = 50 * time.Millisecond

var appendBackoff = retry.Backoff{Initial: 20 * time.Millisecond, Max: 250 * time.Millisecond, Jitter: 0.5}

// JournalStore is the part of a snapshot.Store that an Appender uses.
type JournalStore interface {
	Append(context.Context, []snapshot.AppendRequest) ([]error, error)
}

// Appender writes the journals of all rooms of a host. A room is in one call at a time. The Appender does not limit its
// memory: a room must pause when its [Tail.Lag] grows too large.
type Appender struct {
	store   JournalStore
	observe func(rooms int, took time.Duration, err error)
	wake    chan struct{} // capacity 1

	mu      sync.Mutex
	queue   []*Tail // tails with entries to send; guarded by mu
	resting []*Tail // tails that wait for a retry of their own; guarded by mu
}

// NewAppender returns an Appender that calls observe after each call to the store.
func NewAppender(store JournalStore, observe func(rooms int, took time.Duration, err error)) *Appender {
	return &Appender{store: store, observe: observe, wake: make(chan struct{}, 1)}
}

func (a *Appender) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// Run writes queued entries until ctx is done. It retries while the store does not respond.
func (a *Appender) Run(ctx context.Context) error {
	results := make(chan bool, maxCalls)
	overlap := time.NewTimer(time.Hour)
	defer overlap.Stop()
	calls, failures, slow := 0, 0, false // failures are consecutive
	var rested <-chan time.Time          // nil while no tail rests
	for ctx.Err() == nil {
		var wake <-chan struct{}
		if calls == 0 || slow && calls < maxCalls && failures == 0 {
			if batch, reqs := a.take(); len(batch) == 0 {
				wake = a.wake
			} else {
				calls, slow = calls+1, false
				overlap.Reset(overlapAfter)
				go func() {
					stack.Grow()
					results <- a.send(ctx, batch, reqs)
				}()
			}
		}
		select {
		case <-ctx.Done():
		case <-wake:
		case <-overlap.C:
			slow = true
		case <-rested:
			rested = nil
			a.endRest()
		case ok := <-results:
			if rested == nil && a.anyResting() {
				rested = time.After(restFor)
			}
			if calls--; calls == 0 {
				overlap.Stop()
			}
			if ok {
				failures = 0
			} else {
				retry.Sleep(ctx, appendBackoff.Delay(failures))
				failures++
			}
		}
	}
	for range calls {
		<-results
	}
	return nil
}

func (a *Appender) anyResting() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.resting) > 0
}

func (a *Appender) endRest() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue, a.resting = append(a.queue, a.resting...), nil
}

// take returns the tails and requests for the next call.
func (a *Appender) take() (batch []*Tail, reqs []snapshot.AppendRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	bytes, most := 0, min(len(a.queue), appendRooms)
	batch, reqs = make([]*Tail, 0, most), make([]snapshot.AppendRequest, 0, most)
	for len(a.queue) > 0 && len(batch) < appendRooms && bytes < appendBytes {
		t := a.queue[0]
		a.queue[0] = nil
		a.queue = a.queue[1:]
		t.queued = false
		if t.paused || t.closed || len(t.entries) == 0 {
			continue
		}
		t.inFlight = len(t.entries) // all, so that the store never has events without their result
		bytes += t.bytes
		batch = append(batch, t)
		reqs = append(reqs, snapshot.AppendRequest{Claim: t.claim, First: t.first, Entries: t.entries[:t.inFlight:t.inFlight]})
	}
	return batch, reqs
}

// send makes one call and notifies its rooms. It returns false if the call as a whole has failed.
func (a *Appender) send(ctx context.Context, batch []*Tail, reqs []snapshot.AppendRequest) bool {
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), appendTimeout)
	defer cancel()
	fault.Point("journal.before-append")
	errs, err := a.store.Append(ctx, reqs)
	fault.Point("journal.appended")
	if err == nil && len(errs) != len(reqs) {
		err = fmt.Errorf("got %d responses to %d requests", len(errs), len(reqs))
	}
	a.observe(len(reqs), time.Since(start), err)
	a.mu.Lock()
	for i, t := range batch {
		e := err
		if err == nil {
			e = errs[i]
		}
		if final := t.completeLocked(reqs[i], e); final || err != nil {
			t.enqueueLocked()
		} else {
			t.queued, a.resting = true, append(a.resting, t)
		}
	}
	a.mu.Unlock()
	for _, t := range batch {
		t.notify()
	}
	return err == nil
}

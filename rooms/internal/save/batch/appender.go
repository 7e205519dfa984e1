package batch

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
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
//
// Each of maxCalls workers makes its calls itself, but only the one that has the turn starts any. It keeps the turn until a call
// takes overlapAfter, so a fast store needs one goroutine.
type Appender struct {
	store    JournalStore
	observe  func(rooms int, took time.Duration, err error)
	wake     chan struct{} // capacity 1
	turn     chan struct{} // full while a worker has the turn
	failures atomic.Int32  // consecutive calls that have failed as a whole

	mu      sync.Mutex
	queue   []*Tail // tails with entries to send; guarded by mu
	resting []*Tail // tails that wait for a retry of their own; guarded by mu
}

// NewAppender returns an Appender that calls observe after each call to the store.
func NewAppender(store JournalStore, observe func(rooms int, took time.Duration, err error)) *Appender {
	return &Appender{store: store, observe: observe, wake: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
}

func (a *Appender) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// Run writes queued entries until ctx is done. It retries while the store does not respond.
func (a *Appender) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, a.signal)()
	var workers sync.WaitGroup
	for range maxCalls {
		workers.Go(func() {
			for ctx.Err() == nil {
				a.turn <- struct{}{}
				a.runTurn(ctx)
			}
		})
	}
	workers.Wait()
	return nil
}

func (a *Appender) endTurn() { <-a.turn }

// runTurn makes calls until one of them has passed the turn on, or ctx is done. A store that fails gets one call at a time.
func (a *Appender) runTurn(ctx context.Context) {
	overlap := time.AfterFunc(time.Hour, a.endTurn)
	overlap.Stop()
	for ctx.Err() == nil {
		failures := int(a.failures.Load())
		if failures > 0 && !retry.Sleep(ctx, appendBackoff.Delay(failures-1)) {
			break
		}
		switch batch, reqs := a.take(); {
		case len(batch) == 0:
			a.failures.Store(0) // no room is left to retry for
			<-a.wake
		case failures > 0:
			a.send(ctx, batch, reqs)
		default:
			overlap.Reset(overlapAfter)
			if a.send(ctx, batch, reqs); !overlap.Stop() {
				a.signal() // for the rooms that have more entries by now
				return
			}
		}
	}
	a.endTurn()
}

// restLocked puts off the retry of a tail.
func (a *Appender) restLocked(t *Tail) {
	if len(a.resting) == 0 {
		time.AfterFunc(restFor, a.endRest)
	}
	t.queued, a.resting = true, append(a.resting, t)
}

func (a *Appender) endRest() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue, a.resting = append(a.queue, a.resting...), nil
	a.signal()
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

// send makes one call and notifies its rooms.
func (a *Appender) send(ctx context.Context, batch []*Tail, reqs []snapshot.AppendRequest) {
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
	if err == nil {
		a.failures.Store(0)
	} else {
		a.failures.Add(1)
	}
	a.mu.Lock()
	for i, t := range batch {
		e := err
		if err == nil {
			e = errs[i]
		}
		if final := t.completeLocked(reqs[i], e); final || err != nil {
			t.enqueueLocked()
		} else {
			a.restLocked(t)
		}
	}
	a.mu.Unlock()
	for _, t := range batch {
		t.notify()
	}
}

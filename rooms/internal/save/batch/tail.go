package batch

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// Tail holds the entries of one room's journal that the store has not acknowledged. Its methods are safe for
// concurrent use.
type Tail struct {
	appender *Appender
	claim    snapshot.Claim
	notify   func()

	stored atomic.Uint64
	err    atomic.Pointer[error]

	// Guarded by appender.mu.
	first    uint64 // number of entries[0]
	entries  [][]byte
	bytes    int
	since    time.Time // when the oldest entry was added, or the store last made progress
	inFlight int       // entries in the current call
	queued   bool      // or resting
	paused   bool
	closed   bool
}

// NewTail returns the tail of a journal that is durable up to entry number stored. The Appender calls notify, which
// must not block, whenever Stored, TakeErr or Lag may have changed.
func (a *Appender) NewTail(claim snapshot.Claim, stored uint64, notify func()) *Tail {
	t := &Tail{appender: a, claim: claim, notify: notify}
	t.stored.Store(stored)
	return t
}

// Stored returns the number of the last durable entry.
func (t *Tail) Stored() uint64 { return t.stored.Load() }

// TakeErr returns and clears the error with which the store rejected entries, or nil. A rejection pauses the tail.
func (t *Tail) TakeErr() error {
	if err := t.err.Swap(nil); err != nil {
		return *err
	}
	return nil
}

// Add queues entries, numbered from first. The store gets all of them or none, apart from those that a durable
// checkpoint contains.
func (t *Tail) Add(first uint64, entries [][]byte) {
	if len(entries) == 0 {
		return
	}
	a := t.appender
	a.mu.Lock()
	if len(t.entries) == 0 {
		t.first, t.since = first, time.Now()
	}
	t.entries = append(t.entries, entries...)
	for _, e := range entries {
		t.bytes += len(e)
	}
	t.trimLocked(t.Stored())
	t.enqueueLocked()
	a.mu.Unlock()
	a.signal()
}

// Lag returns the number and size of the unacknowledged entries, and since when they have been waiting.
func (t *Tail) Lag() (entries, bytes int, since time.Time) {
	t.appender.mu.Lock()
	defer t.appender.mu.Unlock()
	if len(t.entries) == 0 {
		return 0, 0, time.Time{}
	}
	return len(t.entries), t.bytes, t.since
}

// Pause stops sending until Resume or ResumeAfter.
func (t *Tail) Pause() {
	t.appender.mu.Lock()
	defer t.appender.mu.Unlock()
	t.paused = true
}

// PauseAndDiscard is like Pause, but also drops all unacknowledged entries.
func (t *Tail) PauseAndDiscard() {
	t.appender.mu.Lock()
	defer t.appender.mu.Unlock()
	t.paused, t.entries, t.bytes = true, nil, 0
}

// PauseAfter records that a durable checkpoint contains the entries up to number n, and stops sending.
func (t *Tail) PauseAfter(n uint64) {
	t.appender.mu.Lock()
	defer t.appender.mu.Unlock()
	t.trimLocked(n)
	t.paused = true
}

// Resume continues sending.
func (t *Tail) Resume() { t.ResumeAfter(0) }

// ResumeAfter records that a durable checkpoint contains the entries up to number n, and continues sending.
func (t *Tail) ResumeAfter(n uint64) {
	a := t.appender
	a.mu.Lock()
	t.trimLocked(n)
	t.paused = false
	t.enqueueLocked()
	a.mu.Unlock()
	a.signal()
}

// Close stops sending permanently.
func (t *Tail) Close() {
	t.appender.mu.Lock()
	defer t.appender.mu.Unlock()
	t.closed, t.entries, t.bytes = true, nil, 0
}

// enqueueLocked schedules the tail if it has entries to send.
func (t *Tail) enqueueLocked() {
	if !t.queued && !t.paused && !t.closed && t.inFlight == 0 && len(t.entries) > 0 {
		t.queued = true
		t.appender.queue = append(t.appender.queue, t)
	}
}

// trimLocked drops the entries up to number n, which are durable in the journal or in a checkpoint.
func (t *Tail) trimLocked(n uint64) {
	if n > t.stored.Load() {
		t.stored.Store(n)
	}
	k := 0
	for k < len(t.entries) && t.first+uint64(k) <= n {
		t.bytes -= len(t.entries[k])
		k++
	}
	if k > 0 {
		t.entries, t.first = t.entries[k:], t.first+uint64(k)
		t.since = time.Now()
	}
}

// completeLocked applies the result of a request. It returns false if the request must be retried.
func (t *Tail) completeLocked(req snapshot.AppendRequest, err error) bool {
	t.inFlight = 0
	final := err == nil
	switch {
	case err == nil:
		t.trimLocked(req.First + uint64(len(req.Entries)) - 1)
	case errors.Is(err, snapshot.ErrFenced), errors.Is(err, snapshot.ErrMissing), errors.Is(err, snapshot.ErrGap),
		errors.Is(err, snapshot.ErrTooBig), errors.Is(err, snapshot.ErrBadRequest):
		t.paused, final = true, true
		t.err.Store(&err)
	}
	return final
}

package reminder

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/wire"
)

// Interval is the time between polls for due reminders, and between a writer's sweeps.
const Interval = time.Second

const (
	callTimeout = batch.Timeout
	// maxMemory limits the reminders that are retained only for rewriting. The earliest due are evicted first.
	maxMemory = 64 << 20
	overhead  = 256 // bytes counted per reminder in addition to its data
)

// Writer is a host's only writer of reminders. It keeps the latest version of each, and makes one call at a
// time so that writes stay in order. It retries failed writes, renews held reminders, and retains the others while a
// store rollback may lose them. Its methods are safe for concurrent use.
type Writer struct {
	store   snapshot.Reminders
	backoff retry.Backoff
	noted   func(error)
	now     func() time.Time // by the cluster's clock
	wake    chan struct{}    // capacity 1

	outage  func() *shard.Outage
	uptime  func() time.Duration // of the store
	written *recentwrites.Log[*entry, *entry]

	mu      sync.Mutex
	entries map[remindedOf]*entry // guarded by mu, as are the entries themselves
	// Entries to write: rooms wait for the urgent ones, which go ahead of renewals and repeats. Guarded by mu.
	urgent, routine []*entry
	relaxed         []*entry // they become routine at the next sweep; guarded by mu
	blocked         []*entry // their shard is down; they are tried again at the next sweep; guarded by mu
}

// WriterConfig configures a [Writer].
type WriterConfig struct {
	Store    snapshot.Reminders
	Now      func() time.Time     // by the cluster's clock
	Outage   func() *shard.Outage // the shards of the store that are down, or nil
	Rewrites *recentwrites.Scheduler
	Backoff  retry.Backoff // between failed calls
	// Noted is called with the result of each call of the store.
	Noted func(error)
}

// NewWriter returns a writer, which stores nothing before Run is called.
func NewWriter(cfg WriterConfig) *Writer {
	w := &Writer{
		store: cfg.Store, now: cfg.Now, outage: cfg.Outage, uptime: cfg.Rewrites.Uptime, backoff: cfg.Backoff, noted: cfg.Noted,
		wake: make(chan struct{}, 1), entries: map[remindedOf]*entry{},
	}
	// On every store, because a call that timed out can overwrite a later one of the same version.
	w.written = recentwrites.Register[*entry](cfg.Rewrites, recentwrites.Kind[*entry]{
		Name: "reminders", Repeat: w.repeat, RepeatAll: w.repeatAll, Always: true, Delay: Interval,
	})
	return w
}

// Now returns the time by the cluster's clock.
func (w *Writer) Now() time.Time { return w.now() }

// Waker is told when a write is done. Wake must not block.
type Waker interface{ Wake() }

type remindedOf struct {
	room wire.RoomID
	born wire.Incarnation
}

func keyOf(r snapshot.Reminder) remindedOf { return remindedOf{r.Room, r.Incarnation} }

// entry is the desired stored reminder of one incarnation.
type entry struct {
	snapshot.Reminder
	held    bool          // it is renewed before it is due
	dirty   bool          // it is queued
	write   *Pending      // not nil while it is queued as urgent or relaxed
	failed  []*Pending    // earlier writes that a shard's outage has interrupted; they are done with the next
	blocked bool          // it is in the writer's list of that name
	checked bool          // it was written a last time since it was set; see sweep
	since   time.Duration // the store's uptime when it was last written or needed
}

// Pending signals when a reminder, or a later one of its incarnation, is stored. A nil write is done.
type Pending struct {
	entry  *entry
	stored chan struct{}
	closed atomic.Bool // stored is closed, or about to be; reading that would cost every step a cache miss
	wake   Waker       // may be nil
	urgent bool
}

func (w *Pending) done() bool { return w == nil || w.closed.Load() }

// Wait returns when the write is done, or with the cause of ctx.
func (w *Pending) Wait(ctx context.Context) error {
	if w != nil {
		select {
		case <-w.stored:
		case <-ctx.Done():
		}
	}
	if !w.done() {
		return context.Cause(ctx)
	}
	return nil
}

// Put writes a reminder in the background. A zero time deletes it.
func (w *Writer) Put(r snapshot.Reminder) *Pending { return w.set(r, false, true, nil) }

// Hold writes a reminder in the background, and keeps it from becoming due until the next Put, Release or drop.
func (w *Writer) Hold(r snapshot.Reminder) *Pending { return w.holdUntil(r, time.Time{}, true, nil) }

// holdUntil is like Hold, for a reminder that is not needed before until, and so needs no renewals before. wake,
// if not nil, is woken when the write is done.
func (w *Writer) holdUntil(r snapshot.Reminder, until time.Time, urgent bool, wake Waker) *Pending {
	r.At = timer.Later(until, w.now().Add(Ahead))
	return w.set(r, true, urgent, wake)
}

// set changes a reminder. A change that is not urgent waits for up to a second, to share a call and be replaced by later ones.
func (w *Writer) set(r snapshot.Reminder, held, urgent bool, wake Waker) *Pending {
	w.mu.Lock()
	defer w.mu.Unlock()
	e := w.entries[keyOf(r)]
	if e == nil {
		e = new(entry)
		w.entries[keyOf(r)] = e
	}
	if r.At.IsZero() {
		r.Data = nil
	} else if r.Data == nil && r.Version == e.Version {
		r.Data = e.Data
	}
	if r.Version >= e.Version {
		e.Reminder, e.held, e.checked = r, held, false
	}
	if e.write == nil {
		e.write = &Pending{entry: e, stored: make(chan struct{})}
		if !urgent {
			w.relaxed = append(w.relaxed, e)
		}
	}
	if urgent && !e.write.urgent {
		e.write.urgent, e.dirty = true, true
		w.urgent = append(w.urgent, e)
	}
	if wake != nil {
		e.write.wake = wake
	}
	if urgent || len(w.entries) == 1 { // Run starts to sweep
		w.signal()
	}
	return e.write
}

// Release lets a reminder become due, unless a later version has replaced it.
func (w *Writer) Release(r snapshot.Reminder) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e := w.entries[keyOf(r)]; e != nil && e.Version <= r.Version {
		e.held = false
	}
}

// drop is like Release, but the reminder is never written again. Writes that wait for it may never be done.
func (w *Writer) drop(r snapshot.Reminder) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e := w.entries[keyOf(r)]; e != nil && e.Version <= r.Version {
		delete(w.entries, keyOf(r))
	}
}

// Current reports whether a due reminder still needs action. It does not if this host holds it or has written a later
// version, which is then rewritten. If the store keeps no versions, r gets the version that this host wrote.
func (w *Writer) Current(r *snapshot.Reminder) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	e := w.entries[keyOf(*r)]
	if e == nil {
		return true
	}
	if r.Version == 0 && (e.Data == nil || r.Data != nil) {
		r.Version = e.Version
	}
	if e.held || e.Version > r.Version {
		w.queueLocked(e)
		return false
	}
	return true
}

// repeat writes entries again, as they are now.
func (w *Writer) repeat(_ context.Context, entries []*entry) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range entries {
		w.queueLocked(e)
	}
	return nil
}

// repeatAll writes all reminders again after a data loss. None becomes due before its room can have been rewritten too.
// An unloaded room may also have reverted to a state with an earlier alarm, so it is started then.
func (w *Writer) repeatAll(context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	soonest := w.now().Add(Ahead)
	for _, e := range w.entries {
		switch {
		case e.At.IsZero():
		case !e.held && e.Data == nil:
			e.At = soonest
		default:
			e.At = timer.Later(e.At, soonest)
		}
		w.queueLocked(e)
	}
	return nil
}

// Len returns the number of reminders in memory.
func (w *Writer) Len() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.entries)
}

func (w *Writer) queueLocked(e *entry) {
	if !e.dirty {
		e.dirty = true
		w.routine = append(w.routine, e)
		w.signal()
	}
}

func (w *Writer) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Run writes until ctx is done.
func (w *Writer) Run(ctx context.Context) error {
	var sweep <-chan time.Time // nil while there are no entries
	for {
		if w.flush(ctx) {
			w.signal()
		}
		if sweep == nil && w.Len() > 0 {
			sweep = time.After(Interval)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-w.wake:
		case <-sweep:
			sweep = nil
			w.sweep()
		}
	}
}

// flush writes one batch, and retries until the store has it or ctx is done. It returns false if nothing was queued.
func (w *Writer) flush(ctx context.Context) bool {
	batch, writes := w.take()
	if len(batch) == 0 {
		return false
	}
	for range w.backoff.Attempts(ctx) {
		sent := time.Now()
		err := w.send(ctx, batch)
		w.noted(err)
		if err == nil {
			for _, write := range writes {
				w.written.Add(sent, write.entry, write.entry)
				write.closed.Store(true)
				close(write.stored)
				if write.wake != nil {
					write.wake.Wake()
				}
			}
			return true
		}
		if w.requeueIfBlocked(batch, writes) {
			return true
		}
	}
	return false
}

// requeueIfBlocked puts a failed batch back if part of it is for a shard that is down, so that take can separate that.
func (w *Writer) requeueIfBlocked(batch []*entry, writes []*Pending) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.ContainsFunc(batch, func(e *entry) bool { return w.outage().HasReminder(e.Room) }) {
		return false
	}
	for _, write := range writes {
		write.entry.failed = append(write.entry.failed, write)
	}
	for _, e := range batch {
		e.dirty = true
	}
	w.urgent = append(w.urgent, batch...)
	return true
}

// take returns the next entries of the queues, and the writes that wait for them.
func (w *Writer) take() (entries []*entry, writes []*Pending) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, queue := range []*[]*entry{&w.urgent, &w.routine} {
		for len(*queue) > 0 && len(entries) < batch.MaxSize {
			e := (*queue)[0]
			(*queue)[0], *queue = nil, (*queue)[1:]
			if w.outage().HasReminder(e.Room) {
				if !e.blocked {
					e.blocked, w.blocked = true, append(w.blocked, e)
				}
				continue
			}
			writes, e.failed = append(writes, e.failed...), nil
			if e.dirty || e.write != nil {
				entries = append(entries, e)
			}
			if e.write != nil {
				writes = append(writes, e.write)
			}
			e.dirty, e.write = false, nil
		}
	}
	return entries, writes
}

// send writes entries as they are now.
func (w *Writer) send(ctx context.Context, batch []*entry) error {
	rs := make([]snapshot.Reminder, 0, len(batch))
	w.mu.Lock()
	for _, e := range batch {
		e.since = w.uptime()
		if e.held {
			e.At = timer.Later(e.At, w.now().Add(Ahead))
		}
		if w.entries[keyOf(e.Reminder)] == e {
			rs = append(rs, e.Reminder)
		}
	}
	w.mu.Unlock()
	if len(rs) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return w.store.Remind(ctx, rs)
}

// sweep queues the held reminders that are due soon, and frees those that need no more repeating.
func (w *Writer) sweep() {
	now, uptime := w.now(), w.uptime()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range w.relaxed {
		if e.write != nil {
			w.queueLocked(e)
		}
	}
	w.relaxed = nil
	for _, e := range w.blocked {
		e.blocked = false
	}
	w.urgent, w.blocked = append(w.urgent, w.blocked...), nil
	var spare []*entry
	bytes := 0
	for key, e := range w.entries {
		if !e.held && e.Data != nil && e.At.After(now) { // it may be the only copy of a closed room's tasks
			e.since = uptime
		}
		switch age := uptime - e.since; {
		case e.held && e.At.Before(now.Add(Ahead/2)):
			w.queueLocked(e)
		case e.held && !e.checked && age >= recentwrites.Window: // no renewal repairs a write that a very late one has overwritten
			e.checked = true
			w.queueLocked(e)
		case e.held, e.dirty:
		case age > 2*recentwrites.Window, age > recentwrites.Window && !e.At.After(now): // an unloaded room is written after its reminder
			delete(w.entries, key)
		default:
			spare, bytes = append(spare, e), bytes+overhead+len(e.Data)
		}
	}
	if len(w.entries) == 0 {
		w.entries = map[remindedOf]*entry{} // maps do not shrink
	}
	if bytes <= maxMemory {
		return
	}
	slices.SortFunc(spare, func(a, b *entry) int { return a.At.Compare(b.At) })
	for ; bytes > maxMemory; spare = spare[1:] {
		delete(w.entries, keyOf(spare[0].Reminder))
		bytes -= overhead + len(spare[0].Data)
	}
}

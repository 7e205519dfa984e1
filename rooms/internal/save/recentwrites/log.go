package recentwrites

import (
	"cmp"
	"container/list"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// MaxBytes limits the writes in one Log.
	MaxBytes = 64 << 20
	overhead = 256 // bytes counted per write in addition to Kind.Size
)

// Kind describes one kind of write, of type W. Its functions are retried after an error, once per heartbeat.
type Kind[W any] struct {
	Name string // for logs
	// Repeat ensures that the store has the writes, or later ones. It is required, and must be idempotent.
	Repeat func(context.Context, []W) error
	// RepeatAll is for a kind that has its data in memory anyway: it repeats all of that after a rollback, and the Log
	// forgets each write once rule 2 is met. If it is nil, the Log retains the writes for Window instead.
	RepeatAll func(context.Context) error

	// Always applies rule 2 on every store. It is implied if RepeatAll is nil.
	Always bool
	// Delay postpones rule 2, so that a later write of the same key can make the repeat unnecessary.
	Delay time.Duration
	// Supersedes reports whether a kept write takes precedence over one that is added later. It may be nil.
	Supersedes func(kept, added W) bool
	// Size returns the bytes that only the Log retains. It may be nil.
	Size func(W) int

	BatchSize   int // writes per call of Repeat; 0 means all that are due
	Concurrency int // calls of Repeat in flight; 0 means 1
}

// Log holds the latest write of each key of one kind. Its methods are safe for concurrent use.
type Log[K comparable, W any] struct {
	s    *Scheduler
	kind Kind[W]
	wake chan struct{} // capacity 1: something is due

	mu    sync.Mutex
	order list.List // of *entry[K, W], oldest first
	byKey map[K]*list.Element
	bytes int
	all   state // of the call of RepeatAll

	partialSince time.Time // when the current outage of some shards began; zero if there is none
}

type entry[K comparable, W any] struct {
	key      K
	write    W
	state    state
	added    time.Time
	repeated time.Duration // uptime when it was done
}

// state is the progress of a repeat.
type state uint8

const (
	done    state = iota
	waiting       // for a heartbeat
	due
	running
)

// Register adds a kind of write to s. Call it before s is used.
func Register[K comparable, W any](s *Scheduler, kind Kind[W]) *Log[K, W] {
	l := &Log[K, W]{s: s, kind: kind, wake: make(chan struct{}, 1)}
	s.kinds = append(s.kinds, l)
	return l
}

func (l *Log[K, W]) retains() bool { return l.kind.RepeatAll == nil }

// Add records a write, and replaces the previous one of its key. Call it once the store has responded and RepeatAll
// would include the write. sent is when the call to the store began, or earlier.
func (l *Log[K, W]) Add(sent time.Time, key K, w W) {
	if !l.retains() && !l.kind.Always && !l.s.canMiss(sent) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.findLocked(key)
	switch {
	case e == nil:
		if l.byKey == nil {
			l.byKey = map[K]*list.Element{}
		}
		e = &entry[K, W]{key: key}
		l.byKey[key] = l.order.PushBack(e)
	case l.kind.Supersedes != nil && l.kind.Supersedes(e.write, w):
		return
	default:
		l.bytes -= l.size(e.write)
		l.order.MoveToBack(l.byKey[key])
	}
	e.write, e.state, e.added = w, waiting, time.Now()
	for l.bytes += l.size(w); l.bytes > MaxBytes; {
		l.removeLocked(l.leastNeededLocked())
		l.s.evicted.Store(int64(l.s.Uptime()))
	}
}

// leastNeededLocked returns the entry to evict, which is normally the oldest. But while a shard is down nothing expires,
// and its last writes are the oldest. So the writes that other shards have accepted since, and kept for Window, go first.
func (l *Log[K, W]) leastNeededLocked() *entry[K, W] {
	expired := time.Now().Add(-Window)
	for el := l.order.Front(); el != nil && !l.partialSince.IsZero(); el = el.Next() {
		e := el.Value.(*entry[K, W])
		if e.added.After(expired) {
			break
		}
		if e.state == done && e.added.After(l.partialSince) {
			return e
		}
	}
	return l.order.Front().Value.(*entry[K, W])
}

// Get returns the write that is kept for a key.
func (l *Log[K, W]) Get(key K) (w W, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.findLocked(key); e != nil {
		return e.write, true
	}
	return w, false
}

// RepeatNow makes the write of a key due, if one is kept.
func (l *Log[K, W]) RepeatNow(key K) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.findLocked(key); e != nil {
		l.makeDue(&e.state)
	}
}

func (l *Log[K, W]) findLocked(key K) *entry[K, W] {
	if el := l.byKey[key]; el != nil {
		return el.Value.(*entry[K, W])
	}
	return nil
}

func (l *Log[K, W]) removeLocked(e *entry[K, W]) {
	l.order.Remove(l.byKey[e.key])
	delete(l.byKey, e.key)
	l.bytes -= l.size(e.write)
	e.state = done // so that a call in flight ignores it
}

func (l *Log[K, W]) size(w W) int {
	if l.kind.Size == nil {
		return overhead
	}
	return overhead + l.kind.Size(w)
}

func (l *Log[K, W]) makeDue(st *state) {
	*st = due
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *Log[K, W]) beat(h Heartbeat) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h.Rollback && !l.retains() || l.all == waiting {
		l.makeDue(&l.all)
	}
	if !h.Partial {
		l.partialSince = time.Time{}
	} else if l.partialSince.IsZero() {
		l.partialSince = time.Now()
	}
	if len(l.byKey) == 0 {
		l.byKey = nil // maps do not shrink
	}
	for el := l.order.Front(); el != nil; {
		e := el.Value.(*entry[K, W])
		el = el.Next()
		switch {
		case h.Rollback && l.retains():
			l.makeDue(&e.state)
		case e.state == waiting && e.added.Add(l.kind.Delay).Before(h.Sent):
			l.makeDue(&e.state)
		case e.state == done && l.s.Uptime()-e.repeated > Window:
			l.removeLocked(e)
		}
	}
}

func (l *Log[K, W]) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		}
		began := l.s.Uptime()
		all, entries, writes := l.takeDue()
		var calls errgroup.Group
		calls.SetLimit(max(1, l.kind.Concurrency))
		if all {
			calls.Go(func() error {
				err := l.kind.RepeatAll(ctx)
				l.mu.Lock()
				defer l.mu.Unlock()
				l.finishLocked(&l.all, began, err)
				return err
			})
		}
		for part := range slices.Chunk(entries, cmp.Or(l.kind.BatchSize, len(entries), 1)) {
			batch := writes[:len(part)]
			writes = writes[len(part):]
			calls.Go(func() error { return l.repeat(ctx, began, part, batch) })
		}
		if err := calls.Wait(); err != nil {
			l.s.log.Debug().Err(err).Str("writes", l.kind.Name).Msg("failed to repeat writes; retrying")
		}
	}
}

// takeDue returns whether RepeatAll is due, and the due entries with a copy of their writes.
func (l *Log[K, W]) takeDue() (all bool, entries []*entry[K, W], writes []W) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if all = l.all == due; all {
		l.all = running
	}
	for el := l.order.Front(); el != nil; el = el.Next() {
		if e := el.Value.(*entry[K, W]); e.state == due {
			e.state = running
			entries, writes = append(entries, e), append(writes, e.write)
		}
	}
	return all, entries, writes
}

func (l *Log[K, W]) repeat(ctx context.Context, began time.Duration, entries []*entry[K, W], writes []W) error {
	err := l.kind.Repeat(ctx, writes)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range entries {
		if e.repeated = l.s.Uptime(); l.finishLocked(&e.state, began, err) && !l.retains() {
			l.removeLocked(e)
		}
	}
	return err
}

// finishLocked records the result of a call that began at the given uptime, and reports whether the repeat is done.
func (l *Log[K, W]) finishLocked(st *state, began time.Duration, err error) bool {
	switch {
	case *st != running: // the write was replaced or evicted, or is due again
	case err == nil:
		*st = done
		return true
	case l.s.Uptime() > began: // a heartbeat has passed during the call
		l.makeDue(st)
	default:
		*st = waiting
	}
	return false
}

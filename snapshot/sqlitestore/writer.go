package sqlitestore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const (
	// maxPause limits the pause after a transaction, and the time after which one takes no further changes.
	maxPause = 20 * time.Millisecond
	// lockPoll is the time between attempts to take the write lock. SQLite's own backoff would grow to 100 ms.
	lockPoll = time.Millisecond
)

// writer commits the changes of concurrent callers together. It is safe for concurrent use.
//
// SQLite's lock is not fair: a waiting process polls for it, and would starve while another process writes continuously.
// So after a transaction the writer leaves the lock free for at least as long as it held it, up to maxPause.
type writer struct {
	*pool
	syncer *syncer
	turn   chan struct{} // full while a caller runs a transaction for all
	next   time.Time     // the end of the pause; guarded by turn
	log    *hostLog      // guarded by turn

	mu    sync.Mutex
	queue []*change // guarded by mu
}

// change is one caller's part of a transaction.
type change struct {
	apply    func(tx *conn) error // may be called again after a rollback
	urgent   bool                 // it goes ahead of the others
	volatile bool                 // it need not survive a power cut

	commit uint64 // the syncer's number
	err    error
	done   chan struct{}
}

// do commits c, and returns its error. Nothing that c reads can change before it writes.
func (w *writer) do(ctx context.Context, c *change) error {
	c.done = make(chan struct{})
	w.mu.Lock()
	if c.urgent {
		w.queue = slices.Insert(w.queue, 0, c)
	} else {
		w.queue = append(w.queue, c)
	}
	w.mu.Unlock()
	for {
		var err error
		select {
		case <-c.done:
			return c.err
		case <-ctx.Done():
			err = ctx.Err()
		case w.turn <- struct{}{}:
			select {
			case <-c.done:
			default:
				err = w.lead(ctx)
			}
			<-w.turn
		}
		if err != nil && w.remove(c) {
			return err
		} else if err != nil { // a transaction has taken it, and is using the caller's data
			retry.Sleep(context.Background(), lockPoll)
		}
	}
}

// remove reports whether c was still queued.
func (w *writer) remove(c *change) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.Index(w.queue, c)
	if i >= 0 {
		w.queue = slices.Delete(w.queue, i, i+1)
	}
	return i >= 0
}

// pop returns the next change, or nil.
func (w *writer) pop() (c *change) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue) > 0 {
		c = w.queue[0]
		w.queue = slices.Delete(w.queue, 0, 1)
	}
	return c
}

// lead waits for the write lock, and runs one transaction. It returns an error only if it could not begin.
func (w *writer) lead(ctx context.Context) error {
	if pause := time.Until(w.next); pause > 0 && !retry.Sleep(ctx, pause) {
		return ctx.Err()
	}
	return w.whenUnlocked(ctx, w.commit)
}

// alone runs f in a transaction of its own.
func (w *writer) alone(ctx context.Context, f func(tx *conn) error) error {
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return w.whenUnlocked(ctx, func(tx *conn) error { return transact(tx, "BEGIN IMMEDIATE", f) })
}

// whenUnlocked calls f until it gets the write lock.
func (w *writer) whenUnlocked(ctx context.Context, f func(*conn) error) error {
	for { // connecting needs a lock too, while the file is being created or recovered
		if err := w.use(ctx, f); !hasCode(err, sqlite3.SQLITE_BUSY) {
			return err
		}
		if !retry.Sleep(ctx, lockPoll) {
			return fmt.Errorf("wait for the write lock: %w", ctx.Err())
		}
	}
}

// commit applies queued changes in one transaction, and reports the outcome to their callers.
func (w *writer) commit(tx *conn) error {
	if err := tx.Exec("BEGIN IMMEDIATE"); err != nil {
		return err
	}
	began := time.Now()
	defer func() {
		held := time.Since(began)
		w.next = began.Add(held + min(held, maxPause))
	}()
	var applied []*change
	for c := w.pop(); c != nil; c = w.pop() {
		if c.err = c.apply(tx); c.err != nil {
			rollback(tx)
			w.log.rolledBack()
			close(c.done)
			w.mu.Lock()
			defer w.mu.Unlock()
			w.queue = slices.Insert(w.queue, 0, applied...)
			return nil
		}
		if applied = append(applied, c); time.Since(began) >= maxPause {
			break
		}
	}
	err := w.log.finish(tx)
	if err == nil {
		err = tx.Exec("COMMIT")
	}
	if err != nil {
		rollback(tx)
		w.log.rolledBack()
	}
	commit := w.syncer.committed()
	w.log.committed(commit)
	for _, c := range applied {
		c.commit, c.err = commit, err
		close(c.done)
	}
	return nil
}

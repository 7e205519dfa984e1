package lossguard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

const (
	// BucketPatience is how long after a host's start the rooms of a store that has some wait for the bucket. A host needs
	// a good part of that to join its cluster, and to take its lease.
	BucketPatience = 2 * time.Second
	bucketTimeout  = 30 * time.Second
)

// backupCheck compares the store with the newest backup. That shows what the store has lost before this host has started. From
// then on the heartbeats show it, so the host repeats the stamp after a rollback, like its other writes.
type backupCheck struct {
	loss *Guard
	wake chan struct{} // capacity 1

	mu sync.Mutex
	// decided is closed while rooms need not wait for a comparison.
	decided    chan struct{}
	isDue      bool            // a comparison is
	owed       storeloss.Stamp // that a rollback may have lost, or 0
	unanswered error           // why the bucket cannot be read, while the store is empty
}

func (c *backupCheck) init(l *Guard) {
	c.loss, c.wake, c.decided, c.isDue = l, make(chan struct{}, 1), make(chan struct{}), true
	if !c.isOn() || l.cfg.Inherited { // its predecessor has watched until now
		close(c.decided)
	}
}

func (c *backupCheck) isOn() bool { return c.loss.cfg.NewestBackup != nil && !c.loss.cfg.Disposable }

func (c *backupCheck) decision() chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.decided
}

// decide lets rooms start, unless the store is empty and unanswered is set, or the store has changed again.
func (c *backupCheck) decide(unanswered error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unanswered = unanswered; !isDone(c.decided) && !c.isDue {
		close(c.decided)
	}
}

// compareAgain lets rooms wait for another comparison.
func (c *backupCheck) compareAgain() {
	c.change(func() {
		if c.isDue = true; isDone(c.decided) {
			c.decided = make(chan struct{})
		}
	})
}

// repeatStamp follows a rollback whose writes the hosts repeat. This host vouches for the time until the failure that has followed
// its last heartbeat, and no further, because it may have been cut off since.
func (c *backupCheck) repeatStamp(lastBeat time.Time) {
	c.change(func() { c.owed = storeloss.StampOf(lastBeat.Add(c.loss.cfg.LeaseTTL)) })
}

func (c *backupCheck) change(f func()) {
	if !c.isOn() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// CheckCompared returns an error while rooms wait for the comparison of the store with its newest backup.
func (l *Guard) CheckCompared() error {
	if !isDone(l.backups.decision()) {
		return errors.New("the store has not been compared with its newest backup yet")
	}
	return nil
}

// doubt returns an error while an empty store may or may not have backups. No room starts then.
func (c *backupCheck) doubt() error {
	c.mu.Lock()
	unanswered := c.unanswered
	c.mu.Unlock()
	c.loss.mu.Lock()
	defer c.loss.mu.Unlock()
	if isAccepted := c.loss.known.Store == c.loss.current && c.loss.known.Settled; unanswered == nil || isAccepted {
		return nil
	}
	return fmt.Errorf("the store is empty, and no room starts until the hosts can see whether it has backups: %w", unanswered)
}

func (c *backupCheck) run(ctx context.Context) error {
	if !c.isOn() {
		return nil
	}
	backoff := retry.Backoff{Initial: Interval / 4, Max: 10 * time.Second}
	for failures := 0; ctx.Err() == nil; {
		var again <-chan time.Time
		if err := c.step(ctx); err != nil {
			c.loss.cfg.Log.Debug().Err(err).Msg("failed to compare the store with its newest backup") // the backups report that
			if failures++; !isDone(c.decision()) {                                                    // rooms wait for the store anyway, and then should not for this
				failures = 1
			}
			again = time.After(backoff.Delay(failures - 1))
		} else {
			failures = 0
		}
		select {
		case <-again:
		case <-c.wake:
		case <-ctx.Done():
		}
	}
	return nil
}

// step does what is due, and leaves it due if it fails.
func (c *backupCheck) step(ctx context.Context) (err error) {
	c.mu.Lock()
	isDue, owed := c.isDue, c.owed
	c.isDue, c.owed = false, 0
	c.mu.Unlock()
	switch {
	case isDue: // until it has succeeded, the host cannot vouch for the store
		err = c.compare(ctx)
	case owed != 0:
		err = c.stamp(ctx, owed)
	}
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.isDue, c.owed = c.isDue || isDue, max(c.owed, owed)
	}
	return err
}

func (c *backupCheck) compare(ctx context.Context) error {
	newest, err := c.readBucket(ctx)
	if err != nil {
		return err
	}
	if !newest.Time.IsZero() {
		if _, err = storeloss.Check(ctx, c.loss.store, newest); errors.Is(err, storeloss.ErrAwaitsRestore) {
			err = c.loss.sync(ctx, nil)
		}
	}
	if err == nil {
		c.decide(nil)
	}
	return err
}

var errSlowBucket = errors.New("the bucket has not responded yet")

// readBucket lets the rooms go ahead if the bucket fails or is slow.
func (c *backupCheck) readBucket(ctx context.Context) (storeloss.Backup, error) {
	reading, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	type result struct {
		newest storeloss.Backup
		err    error
	}
	done := make(chan result, 1)
	go func() { // nobody waits for it, because a call to a network file system cannot be canceled
		newest, err := c.loss.cfg.NewestBackup(reading)
		done <- result{newest, err}
	}()
	for patience := time.NewTicker(BucketPatience); ; {
		select {
		case r := <-done:
			if r.err != nil {
				c.doWithout(ctx, r.err)
			}
			return r.newest, r.err
		case <-patience.C:
			c.doWithout(ctx, errSlowBucket)
		case <-reading.Done():
			return storeloss.Backup{}, context.Cause(reading)
		}
	}
}

// doWithout lets the rooms of a store that has data start before the bucket has answered.
func (c *backupCheck) doWithout(ctx context.Context, why error) {
	if isDone(c.decision()) {
		if c.doubt() != nil && why != errSlowBucket {
			c.decide(why)
		}
		return
	}
	switch hasRooms, err := storeloss.HasRooms(ctx, c.loss.store); {
	case err != nil:
	case hasRooms:
		c.decide(nil)
	default:
		c.decide(why)
	}
}

// stamp vouches for the store up to a time, unless any host has found it to be behind.
func (c *backupCheck) stamp(ctx context.Context, through storeloss.Stamp) error {
	return c.loss.sync(ctx, func(loss *storeloss.Loss, beat snapshot.Beat) error {
		if loss.IsOpen(storeloss.ID(beat.Mark)) {
			return nil
		}
		return storeloss.RaiseStamp(ctx, c.loss.store, 0, min(through, storeloss.StampOf(beat.Time)))
	})
}

func isDone(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

package sqlitestore

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// syncInterval is the time between the beginnings of two syncs, while there are commits and nobody waits for one.
	syncInterval = 750 * time.Millisecond
	// maxUnsynced is the longest span of confirmed writes that a power cut can take.
	maxUnsynced = 2 * time.Second
	// syncFailureShown is how long SyncFailure reports a failure.
	syncFailureShown = time.Hour
)

// syncer makes commits durable in the background, and decides when they may be confirmed. It is safe for concurrent use.
//
// A commit is confirmed only if it is durable, or if all commits up to less than lag ago are, those of other processes
// included. So a slow or failing disk delays confirmations, and never adds to what a power cut takes.
type syncer struct {
	lag  time.Duration
	sync func(afterFailure bool) error // never called concurrently

	mu        sync.Mutex
	timer     *time.Timer   // set while a sync is scheduled or running
	ended     chan struct{} // closed and replaced when a sync ends
	commits   uint64        // so far
	awaited   uint64        // the last commit for which a caller has had to wait
	durable   uint64        // the commits before durableAt
	durableAt time.Time     // when the last successful sync began
	began     time.Time     // when the last sync began
	err       error         // its result
	failure   error         // the last that was not nil
	failedAt  time.Time
	closed    bool
}

func newSyncer(lag time.Duration, sync func(afterFailure bool) error) *syncer {
	return &syncer{lag: lag, sync: sync, ended: make(chan struct{})}
}

// committed records a commit, and returns its number.
func (s *syncer) committed() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commits++
	s.scheduleLocked()
	return s.commits
}

// await returns nil once the commit with that number may be confirmed. It fails while syncs do.
func (s *syncer) await(ctx context.Context, commit uint64) error {
	for {
		ended, err := s.request(commit)
		if ended == nil {
			return err
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return fmt.Errorf("wait for the disk to sync: %w", ctx.Err())
		}
	}
}

// request returns the result of await, or else hastens the next sync and returns a channel to wait for.
func (s *syncer) request(commit uint64) (<-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case commit <= s.durable:
		return nil, nil
	case s.err != nil:
		return nil, s.err
	case s.closed:
		return nil, errClosed
	case time.Since(s.durableAt) < s.lag:
		return nil, nil
	}
	s.awaited = max(s.awaited, commit)
	s.cancelLocked()
	s.scheduleLocked()
	return s.ended, nil
}

// scheduleLocked makes sure that a sync is scheduled or running, if one is needed.
func (s *syncer) scheduleLocked() {
	if s.timer != nil || s.closed || s.durable == s.commits {
		return
	}
	delay := time.Until(s.began.Add(syncInterval))
	if s.awaited > s.durable && s.err == nil {
		delay = 0
	}
	s.timer = time.AfterFunc(max(0, delay), s.run)
}

// cancelLocked cancels a sync that is not running yet.
func (s *syncer) cancelLocked() {
	if s.timer != nil && s.timer.Stop() {
		s.timer = nil
	}
}

func (s *syncer) run() {
	s.mu.Lock()
	s.began = time.Now()
	covered, afterFailure := s.commits, s.err != nil
	s.mu.Unlock()

	err := s.sync(afterFailure)

	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.durable, s.durableAt = covered, s.began
	} else {
		s.failure, s.failedAt = err, time.Now()
	}
	close(s.ended)
	s.err, s.timer, s.ended = err, nil, make(chan struct{})
	s.scheduleLocked()
}

// close waits for a running sync, and then syncs what is left. Later calls do nothing.
func (s *syncer) close() error {
	s.mu.Lock()
	s.cancelLocked()
	wasClosed, running, ended, clean := s.closed, s.timer != nil, s.ended, s.durable == s.commits
	s.closed = true
	s.mu.Unlock()
	if wasClosed || clean {
		return nil
	}
	if running {
		<-ended
	}
	s.run()
	return s.err // nothing changes it any more
}

// SyncFailure returns the last error with which the disk has failed to sync during the past hour, or nil. No write is
// confirmed from such a failure until a sync succeeds.
func (s *Store) SyncFailure() error {
	if s.syncer == nil {
		return nil
	}
	s.syncer.mu.Lock()
	defer s.syncer.mu.Unlock()
	if time.Since(s.syncer.failedAt) > syncFailureShown {
		return nil
	}
	return s.syncer.failure
}

package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/logfile"
)

const (
	// syncRetry is the time from the beginning of a failed sync to the next, which writes the whole log again.
	syncRetry = 750 * time.Millisecond
	// syncFailureShown is how long SyncFailure reports a failure.
	syncFailureShown = time.Hour
)

// syncer makes commits durable. It is safe for concurrent use.
//
// A sync begins as soon as there is a commit, and covers all that precede it, those of other processes included. It holds
// no lock, so a slow disk delays confirmations, but neither leases nor other processes.
type syncer struct {
	sync func(afterFailure bool) error // never called concurrently

	mu       sync.Mutex
	timer    *time.Timer   // set while a sync is scheduled or running
	ended    chan struct{} // closed and replaced when a sync ends
	commits  uint64        // so far
	durable  uint64        // the commits before the last successful sync
	began    time.Time     // when the last sync began
	err      error         // its result
	failure  error         // the last that was not nil
	failedAt time.Time
	closed   bool
}

func newSyncer(sync func(afterFailure bool) error) *syncer {
	return &syncer{sync: sync, ended: make(chan struct{})}
}

// committed records a commit, and returns its number.
func (s *syncer) committed() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commits++
	s.scheduleLocked()
	return s.commits
}

// await returns nil once the commit with that number is durable. It fails while syncs do.
func (s *syncer) await(ctx context.Context, commit uint64) error {
	for {
		ended, err := s.outcome(commit)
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

// isDurable reports whether the commit with that number is.
func (s *syncer) isDurable(commit uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return commit <= s.durable
}

// outcome returns the result of await, or else a channel to wait for.
func (s *syncer) outcome(commit uint64) (<-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case commit <= s.durable:
		return nil, nil
	case s.err != nil:
		return nil, s.err
	case s.closed:
		return nil, errClosed
	}
	return s.ended, nil
}

// scheduleLocked makes sure that a sync is scheduled or running, if one is needed.
func (s *syncer) scheduleLocked() {
	if s.timer != nil || s.closed || s.durable == s.commits {
		return
	}
	var delay time.Duration
	if s.err != nil {
		delay = max(0, time.Until(s.began.Add(syncRetry)))
	}
	s.timer = time.AfterFunc(delay, s.run)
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
		s.durable = covered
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
	if s.timer != nil && s.timer.Stop() {
		s.timer = nil
	}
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

// reportLogFailure makes the error that has ended a log the result of SyncFailure, because the writes go to the rows instead, and
// so no caller gets it. A full disk fails those too.
func (s *syncer) reportLogFailure(err error) {
	if errors.Is(err, logfile.ErrSealed) || errors.Is(err, syscall.ENOSPC) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure, s.failedAt = fmt.Errorf("write the host's log: %w", err), time.Now()
}

// SyncFailure returns the last error with which the disk has failed to sync during the past hour, or nil. No write is
// confirmed without a sync that has succeeded.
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

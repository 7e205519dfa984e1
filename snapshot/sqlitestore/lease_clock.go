package sqlitestore

import (
	"database/sql"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/snapshot"
)

// A lease's row holds its expiry and its last renewal by the machine's wall clock, which may be changed at any time.
// Each process therefore also tracks how long it has seen a row unchanged: no lease outlives its duration, and a lease
// that this process renewed lasts for its full duration.

// leaseRow is a row of the lease table. Times are Unix milliseconds.
type leaseRow struct {
	expires int64 // 0 if the lease was ended or never taken
	seen    int64 // when it was last renewed
}

func (r leaseRow) length() time.Duration {
	return time.Duration(r.expires-r.seen) * time.Millisecond
}

func readLease(q *conn, h snapshot.Holder) (r leaseRow, err error) {
	err = q.QueryRow("SELECT expires, seen FROM lease WHERE holder = ?", string(h)).Scan(&r.expires, &r.seen)
	if errors.Is(err, sql.ErrNoRows) {
		return leaseRow{}, nil
	}
	return r, err
}

// observedLease is a lease's row, and the time since which this process has seen it unchanged.
type observedLease struct {
	leaseRow
	since time.Time
	ours  bool // this process wrote it
}

// grant returns a lease that starts or is renewed now.
func (s *Store) grant(ttl time.Duration) observedLease {
	now := s.clock()
	return observedLease{leaseRow{now + ttl.Milliseconds(), now}, time.Now(), true}
}

// runs reports whether the lease with this row is live.
func (s *Store) runs(h snapshot.Holder, row leaseRow) bool {
	if row.expires == 0 {
		return false
	}
	at, now := s.observed.of(h, row), s.clock()
	switch {
	case time.Since(at.since) >= row.length():
		return false
	case at.ours, now < row.seen: // regardless of changes to the wall clock
		return true
	}
	return now < row.expires
}

// maxObservedLeases is the maximum number of lease rows that a process tracks. The oldest is evicted.
const maxObservedLeases = 64

type observedLeases struct {
	mu  sync.Mutex
	all recent.Map[snapshot.Holder, observedLease] // guarded by mu
}

// of records that a row was seen, and returns the time since which it has been unchanged.
func (s *observedLeases) of(h snapshot.Holder, row leaseRow) observedLease {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, known := s.all.Get(h)
	if !known || at.leaseRow != row {
		at = observedLease{leaseRow: row, since: time.Now()}
		s.all.Put(h, at)
	}
	return at
}

func (s *observedLeases) put(h snapshot.Holder, at observedLease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all.Put(h, at)
}

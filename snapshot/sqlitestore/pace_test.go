package sqlitestore

import (
	"database/sql"
	"testing"
	"testing/synctest"
	"time"
)

// After a transaction, a store leaves the write lock to others for as long as it held it.
func TestWriterPausesAfterATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		for held, want := range map[time.Duration]time.Duration{10 * time.Millisecond: 10 * time.Millisecond, time.Second: maxPause} {
			if err := s.change(t.Context(), func(*sql.Tx) error { time.Sleep(held); return nil }); err != nil {
				t.Error(err)
			}
			start := time.Now()
			if err := s.EndLease(t.Context(), "n#1.1"); err != nil || time.Since(start) != want {
				t.Errorf("after a transaction of %v: wrote after %v, %v, want %v", held, time.Since(start), err, want)
			}
		}
		if err := s.Shut(); err != nil {
			t.Error(err)
		}
	})
}

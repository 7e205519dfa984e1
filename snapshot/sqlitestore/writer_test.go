package sqlitestore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// After a transaction, a store leaves the write lock to others for as long as it held it.
func TestWriterPausesAfterATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		for held, want := range map[time.Duration]time.Duration{10 * time.Millisecond: 10 * time.Millisecond, time.Second: maxPause} {
			if err := s.change(t.Context(), func(*conn) error { time.Sleep(held); return nil }); err != nil {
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

func TestWriterCommitsConcurrentChangesTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		defer func() { _ = s.Shut() }()
		errBad := errors.New("bad")
		var wg sync.WaitGroup
		var order []string
		ended := map[string]time.Time{}
		start := func(ctx context.Context, name string, c change, want error) {
			c.apply = func(tx *conn) error {
				order = append(order, name)
				if err := setRow(tx, "t", name, []byte("x")); err != nil || name == "bad" {
					return errors.Join(err, errBad)
				}
				time.Sleep(time.Millisecond)
				return nil
			}
			wg.Go(func() {
				if err := s.commit(ctx, &c); !errors.Is(err, want) {
					t.Errorf("%s: %v, want %v", name, err, want)
				}
				s.write.mu.Lock()
				defer s.write.mu.Unlock()
				ended[name] = time.Now()
			})
			synctest.Wait()
		}
		start(t.Context(), "first", change{}, nil)
		wg.Wait()
		impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond/2)
		defer cancel()
		start(impatient, "late", change{}, context.DeadlineExceeded) // it leads during the pause
		start(t.Context(), "a", change{}, nil)
		start(t.Context(), "bad", change{}, errBad)
		start(t.Context(), "b", change{}, nil)
		start(t.Context(), "lease", change{urgent: true}, nil)
		wg.Wait()
		if want := []string{"first", "lease", "a", "bad", "lease", "a", "b"}; !slices.Equal(order, want) || ended["a"] != ended["b"] {
			t.Errorf("applied %q, want %q; ended at %v", order, want, ended)
		}
		var rows string
		err := s.read.QueryRow("SELECT group_concat(name) FROM (SELECT name FROM shared_row ORDER BY name)").Scan(&rows)
		if err != nil || rows != "a,b,first,lease" {
			t.Errorf("stored %q, %v", rows, err)
		}
	})
}

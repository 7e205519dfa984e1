// Package wait lets tests wait for conditions, in real time or in a [testing/synctest] bubble.
//
// Except for [Within], its functions have no deadline to tune. They fail only when a test hangs, and a stall of the
// machine counts as a second at most, however long it is.
package wait

import (
	"context"
	"errors"
	"testing"
	"time"
)

const (
	// limit is how long a wait may take, stalls aside.
	limit = 2 * time.Minute
	// A wait sleeps for a millisecond at first, and for at most maxSleep later.
	maxSleep = 20 * time.Millisecond
)

// For calls check until it returns nil. If that never happens, the test fails with what and the last error. Like
// t.Fatal, it must be called from the test's goroutine.
func For(t testing.TB, what string, check func() error) {
	t.Helper()
	for waited := time.Duration(0); ; {
		start := time.Now()
		err := check()
		if err == nil {
			return
		}
		if waited >= limit {
			t.Fatalf("timed out waiting for %q: %v", what, err)
		}
		time.Sleep(min(max(waited/20, time.Millisecond), maxSleep))
		waited += min(time.Since(start), time.Second)
	}
}

var errFalse = errors.New("still false")

// Until is [For] for a condition that has no error to report.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	For(t, what, func() error {
		if ok() {
			return nil
		}
		return errFalse
	})
}

// Within is [Until] for tests in virtual time that promise a timeout. It polls every millisecond, and returns how long it
// has slept.
func Within(t testing.TB, what string, timeout time.Duration, ok func() bool) (slept time.Duration) {
	t.Helper()
	for ; !ok(); slept += time.Millisecond {
		if slept >= timeout {
			t.Fatalf("timed out waiting for %q after %v", what, timeout)
		}
		time.Sleep(time.Millisecond)
	}
	return slept
}

// Receive returns the next value from c, or the zero value if c is closed. It fails as [For] does.
func Receive[T any](t testing.TB, what string, c <-chan T) T {
	t.Helper()
	tick := time.NewTicker(time.Second) // drops the ticks that a stall covers
	defer tick.Stop()
	for range limit / time.Second {
		select {
		case v := <-c:
			return v
		case <-tick.C:
		}
	}
	t.Fatalf("timed out waiting for %q", what)
	panic("unreachable")
}

// Context returns a context whose deadline only guards against a hang. It is for calls that would otherwise apply a
// short default deadline of their own. It ends with the test.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	return ctx
}

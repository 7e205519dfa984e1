package wait

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// recorder is a test that may fail.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failure returns what f fails with, or "".
func failure(t *testing.T, f func(testing.TB)) string {
	r, done := &recorder{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		f(r)
	}()
	<-done
	return r.failure
}

func TestHangsFail(t *testing.T) {
	for want, f := range map[string]func(testing.TB){
		`"the door": locked`: func(t testing.TB) { For(t, "the door", func() error { return errors.New("locked") }) },
		`"the light"`:        func(t testing.TB) { Until(t, "the light", func() bool { return false }) },
		`"the mail"`:         func(t testing.TB) { Receive(t, "the mail", make(chan int)) },
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := failure(t, f); !strings.Contains(got, want) {
				t.Errorf("failed with %q, want %q", got, want)
			}
		})
	}
}

func TestStallsDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		Until(t, "the third call", func() bool {
			time.Sleep(time.Hour)
			calls++
			return calls == 3
		})
	})
}

func TestReceiveReturnsTheValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := make(chan int)
		time.AfterFunc(5*time.Second, func() { c <- 7 })
		if got := Receive(t, "a number", c); got != 7 {
			t.Errorf("received %d, want 7", got)
		}
	})
}

func TestWithin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		late := func() bool { return time.Since(start) >= time.Second }
		if got := failure(t, func(t testing.TB) { Within(t, "the bus", 400*time.Millisecond, late) }); !strings.Contains(got, "after 400ms") {
			t.Errorf("a condition that holds too late fails with %q", got)
		}
		if slept := Within(t, "the bus", time.Second, late); slept != 600*time.Millisecond {
			t.Errorf("slept %v, want 600ms", slept)
		}
	})
}

package pace

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func TestJobKeepsItsShare(t *testing.T) {
	for _, tc := range []struct {
		name    string
		rule    Rule
		catchUp bool
		late    time.Duration // of each rest
		want    time.Duration // for 24 ms of work in slices of 2 ms
	}{
		{"proportional", Times(4, time.Second), false, 0, 120 * ms},
		{"limited", Times(4, ms), false, 0, 36 * ms},
		{"fixed", Fixed(3 * ms), false, 0, 60 * ms},
		{"busy machine", Fixed(3 * ms), false, 6 * ms, 132 * ms},
		{"catching up", Fixed(3 * ms), true, 6 * ms, 60 * ms},
		{"stalls", Fixed(3 * ms), true, time.Second, 3033 * ms}, // every fourth slice is followed by a rest
	} {
		synctest.Test(t, func(t *testing.T) {
			began, job := time.Now(), Start(2*ms, tc.rule)
			job.CatchUp = tc.catchUp
			for range 24 {
				time.Sleep(ms)
				job.rest(func(d time.Duration) { time.Sleep(d + tc.late) })
			}
			if took := time.Since(began); took != tc.want {
				t.Errorf("%s: took %v, want %v", tc.name, took, tc.want)
			}
		})
	}
}

func TestRestEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		began, job := time.Now(), Start(0, Fixed(2*time.Second))
		first, second := job.Rest(ctx), job.Rest(ctx)
		if took := time.Since(began); !first || second || took != 3*time.Second {
			t.Errorf("got %v and %v after %v", first, second, took)
		}
	})
}

package serve

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/node/supervisor"
)

func TestAwaitHang(t *testing.T) {
	responds := func(context.Context, time.Duration) error { return nil }
	hangs := func(ctx context.Context, _ time.Duration) error { <-ctx.Done(); return ctx.Err() }
	refuses := func(context.Context, time.Duration) error { return errors.New("connection refused") }
	type probe = func(context.Context, time.Duration) error
	during := func(first time.Duration, a, b probe) probe { // of every minute
		return func(ctx context.Context, at time.Duration) error {
			if at%time.Minute < first {
				return a(ctx, at)
			}
			return b(ctx, at)
		}
	}
	for name, c := range map[string]struct {
		probe                 probe
		down, crashing, locks bool
		want                  time.Duration // 0 for never
	}{
		"healthy":            {probe: responds},
		"pauses":             {probe: during(25*time.Second, hangs, responds)},
		"starts slowly":      {probe: during(55*time.Second, refuses, responds)},
		"hangs":              {probe: hangs, want: 35 * time.Second},
		"hangs in the store": {probe: hangs, locks: true, want: 15 * time.Second},
		"writes":             {probe: responds, locks: true},
		"never listens":      {probe: refuses, want: 5 * time.Minute},
		"awaits its restart": {probe: refuses, down: true},
		"keeps crashing":     {probe: refuses, crashing: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			start := time.Now()
			status := func() (s supervisor.Status) {
				if !c.down {
					s.PID = 7
				}
				if c.crashing {
					s.Starts = int(time.Since(start).Minutes())
				}
				return s
			}
			var got time.Duration
			if awaitHang(ctx, status, func(ctx context.Context) error { return c.probe(ctx, time.Since(start)) }, func(int) bool { return c.locks }) {
				got = time.Since(start)
			}
			if got != c.want {
				t.Errorf("%s: killed after %v, want %v", name, got, c.want)
			}
		})
	}
}

package batch

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// startBatcher runs a Batcher until the test ends.
func startBatcher(t *testing.T, call func(context.Context, []int) ([]int, error)) *Batcher[int, int] {
	b := New("double", 16, call)
	go func() { _ = b.Run(t.Context()) }()
	return b
}

func TestBatcherCombinesRequestsAndRoutesResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 1000
		var calls, inFlight atomic.Int32
		b := New("double", requests, func(_ context.Context, qs []int) (rs []int, err error) {
			calls.Add(1)
			if n := inFlight.Add(1); n > Concurrency || len(qs) > MaxSize {
				t.Errorf("%d calls in flight, %d requests in one", n, len(qs))
			}
			defer inFlight.Add(-1)
			time.Sleep(time.Millisecond)
			for _, q := range qs {
				rs = append(rs, 2*q)
			}
			return rs, nil
		})
		go func() { _ = b.Run(t.Context()) }()
		var callers sync.WaitGroup
		for i := range requests {
			callers.Go(func() {
				if got, err := b.Do(t.Context(), i); got != 2*i || err != nil {
					t.Errorf("Do(%d) = %d, %v", i, got, err)
				}
			})
		}
		callers.Wait()
		if n := calls.Load(); n > 2*Concurrency+requests/MaxSize+1 {
			t.Errorf("%d calls for %d requests", n, requests)
		}
	})
}

func TestBatcherReportsFailedCalls(t *testing.T) {
	for want, call := range map[string]func(context.Context, []int) ([]int, error){
		"double: refused":                       func(context.Context, []int) ([]int, error) { return nil, errors.New("refused") },
		"double: got 0 responses to 1 requests": func(context.Context, []int) ([]int, error) { return nil, nil },
		"double: context deadline exceeded": func(ctx context.Context, _ []int) ([]int, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := startBatcher(t, call).Do(t.Context(), 1); err == nil || err.Error() != want {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestBatcherReleasesCallersWhoseContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New[int, int]("double", 1, nil) // never runs
		for _, state := range []string{"queued", "blocked by the full queue"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := b.Do(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: %v", state, err)
			}
			cancel()
		}
	})
}

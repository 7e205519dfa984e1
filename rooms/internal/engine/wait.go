package engine

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

func await(ctx context.Context, done <-chan struct{}) {
	select {
	case <-done:
	case <-ctx.Done():
	}
}

func isDone(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// waitFor reports whether wg reached zero within d. If not, a goroutine keeps waiting for it.
func waitFor(wg *sync.WaitGroup, d time.Duration) bool {
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	late := time.NewTimer(d)
	defer late.Stop()
	select {
	case <-done:
		return true
	case <-late.C:
		return false
	}
}

// goAll runs each function in its own goroutine of eg.
func goAll(ctx context.Context, eg *errgroup.Group, runs ...func(context.Context) error) {
	for _, run := range runs {
		eg.Go(func() error { return run(ctx) })
	}
}

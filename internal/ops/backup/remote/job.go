package remote

import "context"

// job is work that goes on beside the backups. A nil job is none.
type job[T any] struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when the result is set
	result T
	err    error
}

func startJob[T any](work func(context.Context) (T, error)) *job[T] {
	ctx, cancel := context.WithCancel(context.Background())
	j := &job[T]{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(j.done)
		defer cancel()
		j.result, j.err = work(ctx)
	}()
	return j
}

func (j *job[T]) isRunning() bool {
	if j == nil {
		return false
	}
	select {
	case <-j.done:
		return false
	default:
		return true
	}
}

// stop cancels the job, and waits for its end.
func (j *job[T]) stop() {
	if j != nil {
		j.cancel()
		<-j.done
	}
}

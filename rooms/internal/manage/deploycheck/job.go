package deploycheck

import (
	"context"
	"sync/atomic"

	"github.com/limpet-games/limpet/internal/ops/rehearsal"
)

// A procedure is a rehearsal that calls progress for each room.
type procedure func(ctx context.Context, progress func()) (*rehearsal.Findings, error)

// A job is a rehearsal in the background.
type job struct {
	build  string // its ID
	order  string // the latest that has asked for it; guarded by Rehearser.mu
	rooms  atomic.Int64
	cancel context.CancelFunc

	done     chan struct{} // closed when findings and err are set
	findings *rehearsal.Findings
	err      error // why it could not finish
}

// startJob runs p on a goroutine that it starts with spawn.
func startJob(ctx context.Context, spawn func(func()), build string, p procedure) *job {
	ctx, cancel := context.WithCancel(ctx)
	j := &job{build: build, cancel: cancel, done: make(chan struct{})}
	spawn(func() {
		defer close(j.done)
		defer cancel()
		j.findings, j.err = p(ctx, func() { j.rooms.Add(1) })
	})
	return j
}

func (j *job) isDone() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

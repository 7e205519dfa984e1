// Package rungroup counts what a gateway must wait for before it has stopped.
package rungroup

import (
	"context"
	"sync"
)

// Group counts the goroutines and connections that Stop waits for. Its methods may be called with any lock held.
type Group struct {
	ctx    context.Context // ends at shutdown; static
	cancel context.CancelFunc
	wg     sync.WaitGroup
	idle   chan func() // unbuffered, to the goroutines of SpawnReused; nil ends one; static

	mu     sync.Mutex
	closed bool // guarded by mu
}

// New returns an open group.
func New() *Group {
	r := &Group{idle: make(chan func())}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// Context returns a context that Stop cancels.
func (r *Group) Context() context.Context { return r.ctx }

// Spawn runs f in a goroutine. It returns false if the group is closed.
func (r *Group) Spawn(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.wg.Go(f)
	}
	return !r.closed
}

// SpawnReused is like Spawn, but its goroutines take further work until EndIdle. Growing a new goroutine's stack costs
// as much as the rest of a join's own code.
func (r *Group) SpawnReused(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	select {
	case r.idle <- f:
	default:
		r.wg.Go(func() { r.work(f) })
	}
	return true
}

func (r *Group) work(f func()) {
	for f != nil {
		f()
		select {
		case f = <-r.idle:
		case <-r.ctx.Done():
			return
		}
	}
}

// EndIdle ends the goroutines of SpawnReused that have no work.
func (r *Group) EndIdle() {
	for {
		select {
		case r.idle <- nil:
		default:
			return
		}
	}
}

// Track counts a connection until Untrack. It returns false if the group is closed.
func (r *Group) Track() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.wg.Add(1)
	}
	return !r.closed
}

// Untrack undoes Track.
func (r *Group) Untrack() { r.wg.Done() }

// SpawnTracked runs f in a goroutine on behalf of a tracked connection, even if the group is closed.
func (r *Group) SpawnTracked(f func()) { r.wg.Go(f) }

// Close makes Spawn and Track fail from now on.
func (r *Group) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
}

// Stop cancels the context and waits for all goroutines and connections. The group must be closed.
func (r *Group) Stop() {
	r.cancel()
	r.wg.Wait()
}

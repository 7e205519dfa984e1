package gateway

import (
	"sync"
	"testing"
)

// Links of two hosts may have output for the same players in another order: a batch that held one's lock while it waits
// for the next would wait for ever.
func TestBatchWaitsWithoutLocks(t *testing.T) {
	p := newPath(t, 3)
	f := frameOf([]byte{1, 2, 3})
	defer f.release()
	for _, c := range p.conns {
		c.out.offer(f)
	}
	written := func(c *conn) func() bool {
		return func() bool {
			if !c.out.mu.TryLock() {
				return false
			}
			defer c.out.mu.Unlock()
			return c.out.emptyLocked()
		}
	}
	taken := &p.conns[1].out.mu
	taken.Lock()
	release := sync.OnceFunc(taken.Unlock)
	var flushing sync.WaitGroup
	defer flushing.Wait()
	defer release()
	flushing.Go(func() { flushAll(p.conns) })
	until(t, "the first is written and free", written(p.conns[0]))
	release()
	until(t, "the second is written", written(p.conns[1]))
	until(t, "the third is written", written(p.conns[2]))
}

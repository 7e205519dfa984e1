package socket

import (
	"sync"
	"testing"

	"github.com/limpet-games/limpet/test/support/wait"
)

// Links of two hosts may have output for the same players in another order: a batch that held one's lock while it waits
// for the next would wait for ever.
func TestBatchWaitsWithoutLocks(t *testing.T) {
	conns, _ := adoptConns(t, 3)
	f := FrameOf([]byte{1, 2, 3})
	defer f.Release()
	for _, c := range conns {
		c.Out.offer(f, false)
	}
	written := func(c *Conn) func() bool {
		return func() bool {
			if !c.Out.mu.TryLock() {
				return false
			}
			defer c.Out.mu.Unlock()
			return c.Out.emptyLocked()
		}
	}
	taken := &conns[1].Out.mu
	taken.Lock()
	release := sync.OnceFunc(taken.Unlock)
	var flushing sync.WaitGroup
	defer flushing.Wait()
	defer release()
	flushing.Go(func() { flushAll(conns) })
	wait.Until(t, "the first is written and free", written(conns[0]))
	release()
	wait.Until(t, "the second is written", written(conns[1]))
	wait.Until(t, "the third is written", written(conns[2]))
}

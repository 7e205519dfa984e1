package socket

import (
	"runtime"
	"testing"
	"time"
)

// due returns a batch whose connections all have a flush due.
func due(n int) *Batch {
	b, srv := new(Batch), still(Limits{}).c.srv
	for range n {
		c := &Conn{srv: srv}
		c.Out.c, c.Out.flushDue = c, true
		b.Add(c)
	}
	return b
}

func flushed(c *Conn) bool {
	c.Out.mu.Lock()
	defer c.Out.mu.Unlock()
	return !c.Out.flushDue
}

func TestBatchFlushesEachConnection(t *testing.T) {
	for _, n := range []int{0, 1, 2*writesPerCPU - 1, 2 * writesPerCPU, 10*writesPerCPU + 7} {
		b := due(n)
		all := append([]*Conn(nil), b.conns...)
		b.Flush()
		for i, c := range all {
			if !flushed(c) {
				t.Fatalf("connection %d of %d was not flushed", i, n)
			}
		}
		if len(b.conns) > 0 {
			t.Errorf("%d of %d connections stay for the next batch", len(b.conns), n)
		}
	}
}

func TestLargeBatchIsWrittenSideBySide(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	b := due(2 * writesPerCPU)
	first, last, done := b.conns[0], b.conns[len(b.conns)-1], make(chan struct{})
	first.Out.mu.Lock() // whoever takes it stands still
	go func() { b.Flush(); close(done) }()
	for end := time.Now().Add(time.Minute); !flushed(last) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	if !flushed(last) {
		t.Error("the last connection waits for the first")
	}
	first.Out.mu.Unlock()
	<-done
}

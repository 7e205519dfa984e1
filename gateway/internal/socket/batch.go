package socket

import (
	"runtime"
	"sync"
	"sync/atomic"

	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// Batch holds connections that have frames to flush. One goroutine owns it, and the zero value is ready to use.
type Batch struct {
	conns []*Conn

	// While several goroutines flush.
	next    atomic.Int64 // index of the first unclaimed connection
	helpers sync.WaitGroup
	help    func() // created once, so that starting a helper does not allocate
}

// Writing is most of a gateway's work, so all CPUs write a large batch, even if it is for a single room.
const (
	writesPerCPU  = 256          // minimum writes that justify another CPU
	writesPerCall = sys.MaxBatch // writes that a goroutine claims at a time
)

// Add adds a connection.
func (b *Batch) Add(c *Conn) { b.conns = append(b.conns, c) }

// Len returns the number of connections.
func (b *Batch) Len() int { return len(b.conns) }

// Offer queues a room's output for a connection, and reports whether it fit. A Sync may exceed the outbox's limits.
func (b *Batch) Offer(c *Conn, f *Frame, sync bool) bool {
	first, over := c.Out.offer(f, sync)
	if first {
		b.Add(c)
	}
	return !over
}

// Put queues a frame that only this client gets and must not miss: if the outbox is full, the connection is closed. It
// counts and releases the frame.
func (b *Batch) Put(c *Conn, f *Frame) {
	f.Count(c.srv.metrics, 1)
	first, over := c.Out.put(f)
	if over {
		c.Close(wire.CloseSlow, slowText)
	} else if first {
		b.Add(c)
	}
	f.Release()
}

// Flush flushes the connections, and returns when that is done.
func (b *Batch) Flush() {
	if writers := len(b.conns) / writesPerCPU; writers < 2 {
		flushAll(b.conns)
	} else {
		b.flushBy(min(writers, runtime.GOMAXPROCS(0)))
	}
	clear(b.conns)
	b.conns = b.conns[:0]
}

// flushBy flushes with the given number of goroutines, including the caller. Those that get a CPU take over the work of
// those that do not.
func (b *Batch) flushBy(writers int) {
	if b.help == nil {
		b.help = func() {
			defer b.helpers.Done()
			b.flushRest()
		}
	}
	b.next.Store(0)
	b.helpers.Add(writers - 1)
	for range writers - 1 {
		go b.help()
	}
	b.flushRest()
	b.helpers.Wait()
}

func (b *Batch) flushRest() {
	for {
		from := int(b.next.Add(writesPerCall)) - writesPerCall
		if from >= len(b.conns) {
			return
		}
		flushAll(b.conns[from:min(from+writesPerCall, len(b.conns))])
	}
}

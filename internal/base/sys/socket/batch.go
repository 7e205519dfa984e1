package socket

import (
	"sync"
	"syscall"
)

// Transfer is one non-blocking read or write on a socket.
type Transfer struct {
	FD uintptr
	P  []byte // not empty

	// N and Err are the result, as from Read or Write. Err is never EINTR.
	N   int
	Err error
}

// Read performs the read with its own system call.
func (t *Transfer) Read() { t.make(Read) }

// Write performs the write with its own system call.
func (t *Transfer) Write() { t.make(Write) }

func (t *Transfer) make(call func(uintptr, []byte) (int, error)) {
	for t.Err = syscall.EINTR; t.Err == syscall.EINTR; {
		t.N, t.Err = call(t.FD, t.P)
	}
}

// MaxBatch is the maximum number of transfers in a batch. That amortizes nearly all of the system call's overhead, and
// occupies a CPU for about 0.1 ms.
const MaxBatch = 16

// Batcher reads or writes several sockets in one non-blocking system call, using Linux's io_uring. Entering the kernel
// accounts for up to 14% of a small transfer. A nil Batcher makes one system call per transfer. A Batcher is safe for
// concurrent use.
type Batcher struct {
	mu     sync.Mutex
	idle   []*ring // guarded by mu, like closed
	closed bool
}

// NewBatcher returns a batcher for the given number of concurrent callers, and uses one file descriptor for each.
// Additional callers make one system call per transfer. NewBatcher fails if io_uring is unavailable.
func NewBatcher(callers int) (*Batcher, error) {
	b := new(Batcher)
	for range callers {
		r, err := newRing()
		if err != nil {
			b.Close()
			return nil, err
		}
		b.idle = append(b.idle, r)
	}
	return b, nil
}

// Read reads from each socket once.
func (b *Batcher) Read(batch []Transfer) {
	for i := b.submit(opRecv, batch); i < len(batch); i++ {
		batch[i].Read()
	}
}

// Write writes to each socket once.
func (b *Batcher) Write(batch []Transfer) {
	for i := b.submit(opSend, batch); i < len(batch); i++ {
		batch[i].Write()
	}
}

// operation is an io_uring opcode.
type operation uint8

const (
	opSend operation = 26
	opRecv operation = 27
)

// submit performs transfers with a ring, and returns how many it completed, counting from the first.
func (b *Batcher) submit(op operation, batch []Transfer) int {
	if b == nil || len(batch) < 2 {
		return 0
	}
	r := b.take()
	if r == nil {
		return 0
	}
	defer b.put(r)
	return r.run(op, batch[:min(len(batch), MaxBatch)])
}

func (b *Batcher) take() (r *ring) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if last := len(b.idle) - 1; last >= 0 {
		r, b.idle = b.idle[last], b.idle[:last]
	}
	return r
}

func (b *Batcher) put(r *ring) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		r.close()
		return
	}
	b.idle = append(b.idle, r)
}

// Close releases the batcher's file descriptors. Afterwards it makes one system call per transfer.
func (b *Batcher) Close() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.idle {
		r.close()
	}
	b.idle, b.closed = nil, true
}

package link

import (
	"bufio"
	"context"
	"encoding/binary"
	"net"
	"sync"
	"sync/atomic"
)

// Link is a connection to another process. It is safe for concurrent use.
type Link struct {
	// Immutable.
	mesh   *Mesh
	peer   string
	role   string // the peer's verified role; empty without an identity
	local  bool   // uses shared memory
	conn   net.Conn
	socket *batchConn // below conn
	ctx    context.Context
	end    context.CancelCauseFunc
	done   chan struct{} // closed when the link is closed
	calls  chan struct{} // semaphore: one token per call being handled

	heard atomic.Uint64 // frames read, which the heartbeat monitors

	wake   chan struct{} // capacity 1: wakes the writer
	writer writer

	// Owned by the reader.
	reply         []byte // buffer for the response to a quick call
	repliesQueued bool   // responses are queued, and the writer has not been woken

	mu      sync.Mutex
	out     []byte                 // unsent frames; guarded by mu
	frames  int                    // of out; guarded by mu
	urgent  bool                   // out has a call or a response, which must not be delayed; guarded by mu
	closed  bool                   // guarded by mu
	calling map[uint64]chan answer // outbound calls; the goroutine that removes one sends its response; guarded by mu
	lastID  uint64                 // guarded by mu
}

func newLink(m *Mesh, h *handshake) *Link {
	l := &Link{
		mesh: m, peer: h.peer, role: h.proved.Role, local: h.local, conn: h.conn, socket: h.socket,
		done:    make(chan struct{}),
		calls:   make(chan struct{}, m.cfg.MaxCalls),
		wake:    make(chan struct{}, 1),
		calling: map[uint64]chan answer{},
	}
	l.ctx, l.end = context.WithCancelCause(m.ctx)
	l.writer.link = l
	l.socket.end, l.socket.spills = l.endBatch, true
	return l
}

// Peer returns the remote process, as NAME#BOOT.
func (l *Link) Peer() string { return l.peer }

// transport names what carries the link, for the log.
func (l *Link) transport() string {
	switch {
	case l.local:
		return "memory"
	case l.mesh.cfg.Identity != nil:
		return "tls"
	}
	return "tcp"
}

// peerMay reports whether the peer's role may send a kind.
func (l *Link) peerMay(kind uint8) bool {
	want := l.mesh.only[kind]
	return want == "" || l.role == "" || l.role == want
}

// Done returns a channel that is closed when the link closes.
func (l *Link) Done() <-chan struct{} { return l.done }

// Close closes the link. Unsent messages are lost.
func (l *Link) Close(cause error) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return
	}
	l.closed = true
	l.mu.Unlock()
	l.end(cause)
	close(l.done)
	l.conn.Close()
}

// Send queues a one-way message that consists of head and tail, and copies both. It does not wait for the write.
func (l *Link) Send(kind uint8, head, tail []byte) error {
	if _, err := l.Queue(kind, head, tail); err != nil {
		return err
	}
	l.wakeWriter() // without the lock, because it may take a system call
	return nil
}

// Queue is like Send, for a caller that has more to send. If first is true, the caller must call Flush soon, because
// later callers rely on it.
func (l *Link) Queue(kind uint8, head, tail []byte) (first bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	err = l.queueLocked(kind, head, tail)
	return err == nil && l.frames == 1, err
}

// Queued returns the bytes that count towards Config.QueueBytes.
func (l *Link) Queued() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.out)
}

// Flush starts writing the queued frames, and never blocks. On an idle link it writes on the caller's goroutine, which
// is faster and cheaper than waking the writer.
func (l *Link) Flush() {
	switch done, err := l.writer.writeNow(); {
	case err != nil:
		l.Close(err)
	case !done:
		l.wakeWriter()
	}
}

func (l *Link) wakeWriter() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// queueLocked appends a frame. The caller must wake the writer or flush.
func (l *Link) queueLocked(kind uint8, head, tail []byte) error {
	if l.closed {
		return ErrClosed
	}
	n := 1 + len(head) + len(tail)
	if len(l.out)+4+n > l.mesh.cfg.QueueBytes || n > MaxFrame {
		l.mesh.metrics.full.Inc()
		return ErrFull
	}
	l.out = binary.BigEndian.AppendUint32(l.out, uint32(n))
	l.out = append(l.out, kind)
	l.out = append(l.out, head...)
	l.out = append(l.out, tail...)
	l.frames++
	l.urgent = l.urgent || kind <= kindError
	return nil
}

// read handles incoming frames until the link breaks, and then closes the link.
func (l *Link) read() {
	err := l.readFrames(bufio.NewReaderSize(l.conn, 64<<10))
	l.endBatch()
	l.Close(err)
	cause := context.Cause(l.ctx)
	l.failCalls()
	for _, h := range l.mesh.onDown {
		h(l, cause)
	}
	l.mesh.remove(l)
	l.mesh.metrics.down.Inc()
	l.mesh.down.Info().Str("peer", l.peer).AnErr("cause", cause).Msg("link down")
}

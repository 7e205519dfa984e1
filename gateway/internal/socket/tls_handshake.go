package socket

import (
	"crypto/tls"
	"errors"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ws"
)

// A TLS connection starts on a loop like any other. crypto/tls cannot suspend a handshake, so a goroutine runs it once
// the client's first bytes arrive. The loop then reads the request through TLS.

// handshakeSlots limits concurrent TLS handshake computations to half the CPUs. A handshake takes up to 1 ms of CPU,
// and hundreds in parallel would delay connected players. A connection holds a slot while it computes, never while it
// waits for its peer.
//
// Only as many new handshakes as there are slots wait for one, and the others wait before the door. So a handshake that has begun is
// finished ahead of them, before its time runs out.
type handshakeSlots struct {
	door, taken chan struct{} // semaphores
	queued      *atomic.Int32 // handshakes that wait for either
}

func newHandshakeSlots(n int) handshakeSlots {
	return handshakeSlots{make(chan struct{}, n), make(chan struct{}, n), new(atomic.Int32)}
}

// maxQueuedPerSlot is how many handshakes may wait for each slot before the gateway stops accepting connections.
const maxQueuedPerSlot = 32

// awaitShortQueue waits until few handshakes wait for a slot, or done is closed. A crowd then waits to be accepted,
// where no timeout runs. In this one, a busy CPU would begin each handshake, and finish none in time.
func (s handshakeSlots) awaitShortQueue(done <-chan struct{}) {
	for int(s.queued.Load()) >= maxQueuedPerSlot*cap(s.taken) {
		select {
		case <-time.After(time.Millisecond):
		case <-done:
			return
		}
	}
}

// cpusPerHandshake is the number of CPUs per slot.
const cpusPerHandshake = 2

// tlsRecord is the first byte of a TLS connection.
const tlsRecord = 22

// tlsHandshake is the TLS handshake of a connection on a loop.
type tlsHandshake struct {
	c       *Conn
	more    chan struct{} // capacity 1: data has arrived
	expired chan struct{} // closed on timeout
	done    atomic.Bool   // the goroutine has ended, or the loop has left the connection to it
	err     error         // static once done is set

	// Owned by the goroutine.
	head []byte // read by the loop, and not passed on yet
	slot bool   // it holds a slot
}

var errTLSTimeout = errors.New("TLS handshake timed out")

// secure starts the TLS handshake of a client that has sent head. It runs on the loop.
func (c *Conn) secure(head []byte) {
	h := &tlsHandshake{c: c, more: make(chan struct{}, 1), expired: make(chan struct{}), head: append([]byte(nil), head...)}
	cipher := &cipherConn{in: h, readBuffer: readBuffer{fd: c.Out.fd}}
	c.Out.transport = &transport{tls: tls.Server(cipher, c.srv.cfg.TLS), cipher: cipher}
	c.pending.tls = h
	c.srv.group.SpawnTracked(h.run)
}

func (h *tlsHandshake) run() {
	if h.begin() {
		h.err = h.c.Out.transport.tls.Handshake()
		h.release()
		h.c.srv.metrics.TLSHandshakes.Inc()
		h.c.Out.flush() // TLS may have written an alert
	} else {
		h.err = errTLSTimeout
	}
	if h.done.Swap(true) {
		h.c.dropPending()
		return
	}
	h.c.ownLoop().Again(int(h.c.Out.fd), h.c)
}

// Read implements io.Reader for TLS. It releases the slot while it waits for data.
func (h *tlsHandshake) Read(p []byte) (int, error) {
	if len(h.head) > 0 {
		n := copy(p, h.head)
		h.head = h.head[n:]
		return n, nil
	}
	for {
		if n, err := h.c.Out.cipher().readBuffer.Read(p); err != ws.ErrNothing {
			return n, err
		}
		h.c.Out.flush() // the client must respond to this
		h.release()
		select {
		case <-h.more:
		case <-h.expired:
			return 0, errTLSTimeout
		}
		if !h.acquire() {
			return 0, errTLSTimeout
		}
		h.c.Out.cipher().readBuffer.drained = false
	}
}

// begin is acquire for a handshake that has computed nothing yet.
func (h *tlsHandshake) begin() bool {
	door := h.c.srv.pending.slots.door
	if !h.enter(door) {
		return false
	}
	defer func() { <-door }()
	return h.acquire()
}

// acquire waits for a slot. It returns false on timeout.
func (h *tlsHandshake) acquire() bool {
	if h.slot = h.enter(h.c.srv.pending.slots.taken); h.slot {
		// Go runs a goroutine that another has woken next, in the same time slice. Handshakes that pass a slot on would so keep
		// the CPU from all else, even from the loop that completes them.
		runtime.Gosched()
	}
	return h.slot
}

// enter waits for a semaphore. It returns false on timeout.
func (h *tlsHandshake) enter(semaphore chan<- struct{}) bool {
	queued := h.c.srv.pending.slots.queued
	queued.Add(1)
	defer queued.Add(-1)
	select {
	case semaphore <- struct{}{}:
		return true
	case <-h.expired:
		return false
	}
}

// release frees the slot, if it holds one.
func (h *tlsHandshake) release() {
	if h.slot {
		h.slot = false
		<-h.c.srv.pending.slots.taken
	}
}

// secured reports whether the TLS handshake, if any, has succeeded. The loop calls it when data arrives.
func (c *Conn) secured() bool {
	h := c.pending.tls
	if h == nil {
		return true
	}
	if !h.done.Load() {
		select {
		case h.more <- struct{}{}:
		default:
		}
		return false
	}
	c.pending.tls = nil
	if h.err != nil {
		if c.leaveLoop() {
			c.dropPending()
		}
		return false
	}
	c.Out.cipher().in = nil
	c.srv.pending.renew(c.pending)
	return true
}

// abandon cancels the handshake of a connection that has left its loop. It returns false if the handshake has already
// ended; the caller must then close the connection.
func (h *tlsHandshake) abandon() bool {
	close(h.expired)
	return !h.done.Swap(true)
}

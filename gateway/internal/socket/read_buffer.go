package socket

import (
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/poll"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
)

// readBuffer reads the data available on a socket without blocking. Once the socket is drained, it makes no more system
// calls.
type readBuffer struct {
	ahead   []byte // already read by the loop
	fd      int32
	drained bool // the socket has no more data
	ended   bool // the peer has hung up, so the loop may report no further event
}

// Read implements io.Reader. It returns ws.ErrNothing once the socket is drained.
func (b *readBuffer) Read(p []byte) (int, error) {
	if len(b.ahead) > 0 {
		n := copy(p, b.ahead)
		b.ahead = b.ahead[n:]
		return n, nil
	}
	if b.drained {
		return 0, ws.ErrNothing
	}
	t := sys.Transfer{FD: uintptr(b.fd), P: p}
	switch t.Read(); {
	case t.Err == syscall.EAGAIN:
		b.drained = true
		return 0, ws.ErrNothing
	case t.Err != nil:
		return 0, t.Err
	case t.N == 0:
		return 0, io.EOF
	}
	b.drained = t.N < len(p) && !b.ended // the loop reports later data
	return t.N, nil
}

// readAhead holds a loop's buffers for one batched read.
type readAhead struct {
	transfers [sys.MaxBatch]sys.Transfer
	buffers   *[sys.MaxBatch][ws.Chunk]byte
}

// arrived reads the connections that have data, with one system call per batch.
func (l *loop) arrived(events []poll.Event[*Conn], now time.Time) {
	l.now = now
	for some := range slices.Chunk(events, sys.MaxBatch) {
		read := l.readBatch(some)
		for _, ev := range some {
			var ahead []byte
			if len(read) > 0 && read[0].FD == uintptr(ev.Socket.Out.fd) {
				ahead, read = read[0].P[:max(0, read[0].N)], read[1:] // the next read repeats an EOF or error
			}
			ev.Socket.readOnLoop(ahead, ev.Ended)
		}
		l.replies.Flush()
	}
}

// Reply sends a frame from the connection's reader. A loop writes the replies of a batch with one system call.
func (c *Conn) Reply(f *Frame) {
	c.Put(f)
	c.flushReply()
}

func (c *Conn) flushReply() {
	if c.onLoop {
		c.ownLoop().replies.Add(c)
	} else {
		c.Out.flush()
	}
}

// readBatch reads the connections that are past their hello. The others are read individually.
func (l *loop) readBatch(events []poll.Event[*Conn]) []sys.Transfer {
	if l.batcher == nil || len(events) < 2 {
		return nil
	}
	if l.ahead.buffers == nil {
		l.ahead.buffers = new([sys.MaxBatch][ws.Chunk]byte)
	}
	batch := l.ahead.transfers[:0]
	for i, ev := range events {
		c := ev.Socket
		if ev.Ended || c.pending != nil {
			continue
		}
		if cipher := c.Out.cipher(); cipher == nil || len(cipher.readBuffer.ahead) == 0 {
			batch = append(batch, sys.Transfer{FD: uintptr(c.Out.fd), P: l.ahead.buffers[i][:]})
		}
	}
	l.batcher.Read(batch)
	return batch
}

// arrives returns the reader through which the loop reads the connection. ahead is data that the loop has already read;
// if it is not empty, call keepAhead afterwards.
func (c *Conn) arrives(ahead []byte, ended bool) io.Reader {
	b := readBuffer{ahead: ahead, fd: c.Out.fd, drained: len(ahead) > 0 && len(ahead) < ws.Chunk, ended: ended}
	cipher := c.Out.cipher()
	if cipher == nil {
		l := c.ownLoop()
		l.readBuffer = b
		return &l.readBuffer
	}
	if len(ahead) == 0 {
		b.ahead = cipher.readBuffer.ahead
	}
	cipher.readBuffer = b
	return c.Out.transport.tls
}

// keepAhead copies the bytes that TLS has not consumed out of the loop's buffer. Without TLS, the first read consumes
// all.
func (c *Conn) keepAhead() {
	if cipher := c.Out.cipher(); cipher != nil {
		cipher.readBuffer.ahead = append([]byte(nil), cipher.readBuffer.ahead...)
	}
}

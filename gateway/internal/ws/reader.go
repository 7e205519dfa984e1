package ws

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
)

// Owner receives a Reader's callbacks.
type Owner interface {
	// Admit is called before the payload of each frame is read, be it a message, a fragment or a control frame, with
	// the payload's length. An error ends the reader. It can stop a flood of fragments that never completes a message.
	Admit(op Opcode, n int) error
	// Pong is called for each ping, to answer it. The payload is valid during the call.
	Pong(payload []byte) error
	// Ponged is called for each pong. The payload is valid during the call.
	Ponged(payload []byte)
	// Read is called after each read call. It may wait, so that more arrives for the next one.
	Read()
}

// Reader reads the messages that a client sends. It is used by one goroutine.
type Reader struct {
	owner Owner
	conn  net.Conn // nil if only Arrived is used
	limit int      // of a message with all its fragments, in bytes
	src   *source  // nil while idle

	buf  *[Chunk]byte // nil while nothing is buffered
	r, w int          // buf[r:w] is still to be handled

	open bool    // the rest of a fragmented message is still to come
	body *[]byte // the buffer of msg, from bodies; nil without
	msg  []byte  // a message that consists of several pieces
}

// Open prepares an idle reader for an upgraded connection, with messages of at most limit bytes. The owner sets any
// deadlines. If the connection is nil, only Arrived may be called.
func (r *Reader) Open(c net.Conn, limit int, owner Owner) {
	r.conn, r.limit, r.owner = c, limit, owner
}

// Detach moves the reader's buffered state to a new reader, which continues after Attach. The old reader becomes idle.
func (r *Reader) Detach() *Reader {
	other := *r
	*r = Reader{}
	return &other
}

// Attach gives a detached reader its connection.
func (r *Reader) Attach(c net.Conn) { r.conn = c }

// bodies holds buffers for messages that don't fit a chunk.
var bodies sync.Pool

// Next waits for the next message, which is valid until the next call. The error is a *Closed if the peer closed the
// connection, an *Error if it violated the protocol, or else that of the connection or the Owner. After an error, only
// Release may be called.
func (r *Reader) Next() ([]byte, error) {
	r.dropMessage()
	for {
		if msg, err := r.frame(); msg != nil || err != nil {
			return msg, err
		}
	}
}

// frame reads one frame, and returns the message that it completes, if any.
func (r *Reader) frame() ([]byte, error) {
	h, err := r.header()
	if err != nil {
		return nil, err
	}
	return r.payload(h)
}

// payload reads the rest of a frame.
func (r *Reader) payload(h header) ([]byte, error) {
	if err := r.admit(h); err != nil {
		return nil, err
	}
	switch {
	case h.op.control():
		return nil, r.control(h)
	case r.fits(h):
		return r.inPlace(h)
	}
	if err := r.piece(h); err != nil || r.open {
		return nil, err
	}
	return r.msg, nil
}

// fits reports whether a frame is a message that stays where it was read.
func (r *Reader) fits(h header) bool { return h.fin && !r.open && h.n <= Chunk }

// ErrNothing is returned by a non-blocking reader when no data is available. Like all temporary errors, it leaves a TLS
// connection usable.
var ErrNothing net.Error = nothing{}

type nothing struct{}

func (nothing) Error() string   { return "ws: nothing to read yet" }
func (nothing) Timeout() bool   { return true }
func (nothing) Temporary() bool { return true }

// ErrWait is returned by Arrived if reading must continue with Next, which may block.
var ErrWait = errors.New("ws: incomplete message")

// Rest releases the last message, and reports whether the reader is idle, so that Arrived may be used.
func (r *Reader) Rest() bool {
	r.dropMessage()
	if r.r < r.w || r.open {
		return false
	}
	r.dropChunk()
	r.src = nil
	return true
}

// source returns the source that Next reads from.
func (r *Reader) source() *source {
	if r.src == nil {
		r.src = newSource(r.conn, r.owner)
	}
	return r.src
}

// Arrived reads the available data and calls handle for each message, which is valid during the call. from must return
// ErrNothing instead of blocking, and the reader must be idle. Arrived returns ErrWait on anything but complete control
// frames and unfragmented messages. Other errors are those of Next and of handle.
func (r *Reader) Arrived(from io.Reader, handle func(msg []byte) error) error {
	r.buf = chunks.Get().(*[Chunk]byte)
	for first := true; ; first = false {
		n, err := from.Read(r.buf[:])
		if n > 0 || first { // an error that follows data is returned again by the next read
			r.owner.Read()
		}
		if r.r, r.w = 0, max(0, n); n <= 0 {
			r.dropChunk()
			if err == ErrNothing {
				return nil
			}
			return cmp.Or(err, io.EOF)
		}
		for r.r < r.w {
			if !r.plain() {
				return ErrWait
			}
			msg, err := r.frame()
			if msg != nil && err == nil {
				err = handle(msg)
			}
			if err != nil {
				return err
			}
		}
	}
}

// plain reports whether the next frame can be read without waiting: it is an unfragmented message or a control frame,
// and all of it is buffered.
func (r *Reader) plain() bool {
	p := r.buf[r.r:r.w]
	if len(p) < 2 || r.open {
		return false
	}
	size, err := start(p[0], p[1])
	if err != nil || len(p) < size {
		return false
	}
	h, err := parse(p[:size])
	return err == nil && h.op != Continuation && h.fin && h.n <= Chunk && len(p) >= size+h.n
}

// Release returns the reader's buffers to their pools. No other call may follow.
func (r *Reader) Release() {
	r.dropMessage()
	r.open = false
	r.r, r.w = 0, 0
	r.dropChunk()
}

// header reads a frame's header, and fails at its first bad byte.
func (r *Reader) header() (header, error) {
	if err := r.ensure(2); err != nil {
		return header{}, err
	}
	size, err := start(r.buf[r.r], r.buf[r.r+1])
	if err != nil {
		return header{}, err
	}
	if err := r.ensure(size); err != nil {
		return header{}, unexpected(err)
	}
	h, err := parse(r.buf[r.r : r.r+size])
	r.r += size
	return h, err
}

// admit checks a header against what came before it.
func (r *Reader) admit(h header) error {
	switch {
	case h.op == Continuation && !r.open:
		return protocol("continuation frame without a message")
	case h.op == Binary && r.open:
		return protocol("new message inside another")
	case !h.op.control() && h.n > r.limit-len(r.msg):
		return &Error{Code: StatusTooBig, Text: fmt.Sprintf("message is longer than %d bytes", r.limit)}
	}
	return r.owner.Admit(h.op, h.n)
}

func (r *Reader) inPlace(h header) ([]byte, error) {
	if err := r.ensure(h.n); err != nil {
		return nil, unexpected(err)
	}
	if h.n == 0 {
		return []byte{}, nil
	}
	p := r.buf[r.r : r.r+h.n : r.r+h.n]
	r.r += h.n
	unmask(p, h.key)
	return p, nil
}

func (r *Reader) control(h header) error {
	p, err := r.inPlace(h)
	switch {
	case err != nil:
		return err
	case h.op == Close:
		return readClose(p)
	case h.op == Ping:
		return r.owner.Pong(p)
	}
	r.owner.Ponged(p)
	return nil
}

// piece appends a frame's payload to the message that is being assembled.
func (r *Reader) piece(h header) error {
	if r.body == nil {
		r.body = r.newBody()
		r.msg = (*r.body)[:0]
	}
	at := len(r.msg)
	r.msg = r.msg[:at+h.n]
	p := r.msg[at:]
	got := copy(p, r.buffered())
	r.r += got
	for got < len(p) {
		m, err := r.source().read(p[got:])
		if err != nil {
			return unexpected(err)
		}
		got += m
	}
	unmask(p, h.key)
	r.open = !h.fin
	return nil
}

func (r *Reader) newBody() *[]byte {
	if b, ok := bodies.Get().(*[]byte); ok && cap(*b) >= r.limit {
		return b
	}
	b := make([]byte, 0, r.limit)
	return &b
}

func (r *Reader) dropMessage() {
	if r.body != nil {
		bodies.Put(r.body)
		r.body, r.msg = nil, nil
	}
}

func (r *Reader) dropChunk() {
	if r.buf != nil {
		chunks.Put(r.buf)
		r.buf = nil
	}
}

func (r *Reader) buffered() []byte {
	if r.buf == nil {
		return nil
	}
	return r.buf[r.r:r.w]
}

// ensure waits until n bytes, at most a chunk, are buffered.
func (r *Reader) ensure(n int) error {
	for r.w-r.r < n {
		if r.r == r.w {
			r.dropChunk()
			r.r, r.w = 0, 0
			b, m, err := r.source().first()
			if err != nil {
				return err
			}
			r.buf, r.w = b, m
			continue
		}
		if r.r+n > Chunk {
			r.w = copy(r.buf[:], r.buf[r.r:r.w])
			r.r = 0
		}
		m, err := r.source().read(r.buf[r.w:])
		if err != nil {
			return unexpected(err)
		}
		r.w += m
	}
	return nil
}

// unexpected returns the error for the end of the connection within a frame.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// wiretap sits between a Go client and its gateway. It shows workloads the raw messages, and lets the client act like a
// reloaded or duplicated browser tab, which the client has no API for.
type wiretap struct {
	// resume, if set, is a resume token that is sent in place of the client's joins.
	resume []byte
	// resuming, if set, is called when the token is sent.
	resuming func()
	// received, if set, is called with each message from the gateway.
	received func(msg []byte)
	// answered is like received, and also gets the token of the connection's last resume, or "" after a join.
	answered func(presented string, msg []byte)
	// delayResume, if above 0, is a time.Duration for which the next resume stays in the network. Its connection looks
	// broken to the client, which therefore resumes over another one first.
	delayResume atomic.Int64
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

func (w *wiretap) wrap(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &tappedConn{Conn: c, tap: w}, nil
	}
}

type tappedConn struct {
	net.Conn
	tap       *wiretap
	in, out   frameSplitter
	presented atomic.Pointer[string] // see wiretap.answered; nil before the first join or resume
	delayed   atomic.Bool            // a resume is still in the network, so Close must not reach the gateway
}

func (c *tappedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.in.split(b[:n], func(_, msg []byte) {
		if len(msg) == 0 {
			return
		}
		if token := c.presented.Load(); token != nil && c.tap.answered != nil {
			c.tap.answered(*token, msg)
		}
		if c.tap.received != nil {
			c.tap.received(msg)
		}
	})
	return n, err
}

// notePresented records the token that a client's message presents to the gateway.
func (c *tappedConn) notePresented(msg []byte) {
	switch wire.TypeOf(msg) {
	case wire.TypeJoin:
		c.presented.Store(new(string(c.tap.resume)))
	case wire.TypeResume:
		f, err := wire.DecodeResume(msg)
		if err != nil {
			panic(err)
		}
		c.presented.Store(new(string(f.Token)))
	}
}

func (c *tappedConn) Write(b []byte) (int, error) {
	var out []byte
	var delay time.Duration
	c.out.split(b, func(raw, msg []byte) {
		c.notePresented(msg)
		if len(msg) > 0 && wire.Type(msg[0]) == wire.TypeResume && delay == 0 {
			delay = time.Duration(c.tap.delayResume.Swap(0))
		}
		if c.tap.resume == nil || len(msg) == 0 || wire.Type(msg[0]) != wire.TypeJoin {
			out = append(out, raw...)
			return
		}
		join, err := wire.DecodeJoin(msg)
		if err != nil {
			panic(err)
		}
		if c.tap.resuming != nil {
			c.tap.resuming()
		}
		out = appendFrame(out, wire.Resume{Ref: join.Ref, Token: c.tap.resume, Data: join.Data}.Append(nil))
	})
	if delay > 0 {
		c.deliverLate(out, delay)
	}
	if c.delayed.Load() {
		return 0, net.ErrClosed
	}
	_, err := c.Conn.Write(out)
	return len(b), err
}

// deliverLate breaks the connection for the client now, and for the gateway after it has delivered b.
func (c *tappedConn) deliverLate(b []byte, delay time.Duration) {
	c.delayed.Store(true)
	_ = c.SetReadDeadline(time.Now()) // fails only if the connection is closed
	go func() {
		time.Sleep(delay)
		_ = c.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = c.Conn.Write(b) // the gateway may have closed it
		time.Sleep(time.Second)
		_ = c.Conn.Close()
	}()
}

func (c *tappedConn) Close() error {
	if c.delayed.Load() {
		return nil
	}
	return c.Conn.Close()
}

// Bits of a WebSocket frame's first two bytes (RFC 6455, section 5.2).
const (
	finalBinary = 0x82
	masked      = 0x80
	length16    = 126
	length64    = 127
)

// appendFrame appends a client's binary frame, with a mask of zeros.
func appendFrame(b, msg []byte) []byte {
	if len(msg) < length16 {
		b = append(b, finalBinary, masked|byte(len(msg)))
	} else {
		b = binary.BigEndian.AppendUint16(append(b, finalBinary, masked|length16), uint16(len(msg)))
	}
	return append(append(b, 0, 0, 0, 0), msg...)
}

// frameSplitter splits one direction of a WebSocket connection into its HTTP header and its frames.
type frameSplitter struct {
	pending  []byte
	upgraded bool
}

// split adds bytes, and calls f for each part that is complete. msg is the payload of a binary frame, else nil.
func (s *frameSplitter) split(b []byte, f func(raw, msg []byte)) {
	s.pending = append(s.pending, b...)
	if !s.upgraded {
		header, rest, found := bytes.Cut(s.pending, []byte("\r\n\r\n"))
		if !found {
			return
		}
		f(s.pending[:len(header)+4], nil)
		s.pending, s.upgraded = rest, true
	}
	for {
		size, msg := parseFrame(s.pending)
		if size == 0 {
			return
		}
		f(s.pending[:size], msg)
		s.pending = s.pending[size:]
	}
}

// parseFrame returns the size of the first frame in b, or 0 if it is incomplete, and the payload of a binary one.
func parseFrame(b []byte) (size int, msg []byte) {
	var h [14]byte // the longest header
	copy(h[:], b)
	header, length := 2, int(h[1]&^masked)
	switch length {
	case length16:
		header, length = 4, int(binary.BigEndian.Uint16(h[2:]))
	case length64:
		header, length = 10, int(binary.BigEndian.Uint32(h[6:]))
	}
	var mask []byte
	if h[1]&masked != 0 {
		mask, header = h[header:header+4], header+4
	}
	if size = header + length; len(b) < size {
		return 0, nil
	}
	if h[0] != finalBinary {
		return size, nil
	}
	if msg = b[header:size]; mask != nil {
		msg = slices.Clone(msg)
		for i := range msg {
			msg[i] ^= mask[i%4]
		}
	}
	return size, msg
}

// resumeToken returns a copy of the resume token in a gateway's message, or nil.
func resumeToken(msg []byte) []byte {
	var token []byte
	switch wire.Type(msg[0]) { // the client reports messages that don't decode
	case wire.TypeJoined:
		f, _ := wire.DecodeJoined(msg)
		token = f.Token
	case wire.TypeAttached:
		f, _ := wire.DecodeAttached(msg)
		token = f.Token
	case wire.TypeLed:
		f, _ := wire.DecodeLed(msg)
		token = f.Token
	}
	if len(token) == 0 {
		return nil
	}
	return slices.Clone(token)
}

package socket

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// class determines what may happen to a frame while it is queued.
type class uint8

const (
	kept      class = iota // always sent, in order
	latest                 // replaced by a newer frame with the same id
	ephemeral              // dropped if the outbox is half full
	delta                  // a change to shared state; dropped if the client reads too slowly
	catchUp                // shared state that replaces dropped deltas; always sent, in order
	staged                 // the bytes of the next write; see outbox_stage.go
)

// mayBePassed reports whether newer frames of the same room may overtake a frame of class c.
func (c class) mayBePassed() bool { return c == latest || c == ephemeral }

// frameID identifies the frames of class latest that replace each other.
type frameID struct {
	handle wire.Handle
	typ    wire.Type
	key    uint32
}

// Frame is an encoded WebSocket frame. It is reference counted and pooled, and immutable while it is shared.
type Frame struct {
	refs   atomic.Int32
	class  class
	Common bool    // broadcast or catch-up state, which does not count towards the outbox's byte limit
	id     frameID // its handle is set for frames of any class
	b      []byte
}

// weight returns how much n bytes of the frame count towards the outbox's limit.
func (f *Frame) weight(n int) int32 {
	if f.Common {
		return 0
	}
	return int32(n)
}

// Frames of these sizes are pooled; larger ones are left to the garbage collector.
var (
	frameSizes = [...]int{256, 1 << 10, 4 << 10, 16 << 10, 64<<10 + 64}
	framePools [len(frameSizes)]sync.Pool
)

// newFrame returns an empty frame with room for a payload of n bytes, and with one reference.
func newFrame(n int) *Frame {
	f := bufferFor(n + ws.MaxHeader)
	f.b = f.b[:0]
	f.class, f.Common, f.id = kept, false, frameID{}
	f.refs.Store(1)
	return f
}

func bufferFor(n int) *Frame {
	for i, size := range frameSizes {
		if n <= size {
			if f, ok := framePools[i].Get().(*Frame); ok {
				return f
			}
			return &Frame{b: make([]byte, 0, size)}
		}
	}
	return &Frame{b: make([]byte, 0, n)}
}

// FrameOf wraps an encoded protocol message in a frame.
func FrameOf(msg []byte) *Frame {
	f := newFrame(len(msg))
	f.b = append(ws.AppendHeader(f.b, ws.Binary, len(msg)), msg...)
	f.classify(msg)
	return f
}

// encoder is a message of the client protocol.
type encoder interface{ Append([]byte) []byte }

// Encode returns a frame for one of the gateway's own messages.
func Encode[E encoder](e E) *Frame {
	b := encodings.Get().(*[]byte)
	msg := e.Append((*b)[:0])
	f := FrameOf(msg)
	if cap(msg) == cap(*b) { // the buffer did not grow
		encodings.Put(b)
	}
	return f
}

var encodings = sync.Pool{New: func() any { b := make([]byte, 0, 512); return &b }}

// AckFrame is Encode for acks, which are frequent, without the intermediate buffer.
func AckFrame(a wire.Ack) *Frame {
	const n = 1 + 4 + 8 + 8 + 8
	f := newFrame(n)
	f.b = a.Append(ws.AppendHeader(f.b, ws.Binary, n))
	f.class, f.id = latest, frameID{handle: a.Handle, typ: wire.TypeAck}
	return f
}

// WaitingFrame is Encode for a frame that replaces the last one, or they would fill what is left of a lagging client's outbox.
func WaitingFrame(w wire.Waiting) *Frame {
	f := Encode(w)
	f.class, f.id.typ = latest, wire.TypeWaiting
	return f
}

// PongFrame returns the response to a client's ping frame.
func PongFrame(echo uint64) *Frame {
	const n = 1 + 8
	f := newFrame(n)
	f.b = wire.AppendPing(ws.AppendHeader(f.b, ws.Binary, n), wire.TypePong, echo)
	return f
}

func (f *Frame) classify(msg []byte) {
	if len(msg) < 5 {
		return
	}
	t := wire.Type(msg[0])
	switch t {
	case wire.TypeEphemeral:
		f.class, f.id.handle = ephemeral, handleIn(msg)
	case wire.TypeLatest:
		if len(msg) >= 9 {
			f.class = latest
			f.id = frameID{handle: handleIn(msg), typ: t, key: binary.BigEndian.Uint32(msg[5:])}
		}
	case wire.TypeState:
		f.class, f.id.handle = delta, handleIn(msg)
		if len(msg) >= 6 && wire.StateFlags(msg[5])&wire.StateCatchesUp != 0 {
			f.class = catchUp
		}
	case wire.TypeError, wire.TypeJoined: // the ref precedes the handle
		if len(msg) >= 9 {
			f.id.handle = handleIn(msg[4:])
		}
	default:
		f.id.handle = handleIn(msg)
	}
}

func handleIn(msg []byte) wire.Handle { return wire.Handle(binary.BigEndian.Uint32(msg[1:])) }

// Count counts a frame that has been queued for n connections.
func (f *Frame) Count(m *metrics.Set, n int) {
	m.BytesOut.Add(float64(n * len(f.b)))
	m.Out[f.typ()].Add(float64(n))
}

func (f *Frame) retain() { f.refs.Add(1) }

// Release gives up the reference that the frame was created with.
func (f *Frame) Release() {
	if f.refs.Add(-1) != 0 {
		return
	}
	for i, size := range frameSizes {
		if cap(f.b) == size {
			framePools[i].Put(f)
			return // another goroutine may own f now
		}
	}
}

// typ returns the type of the message, 0 for a control frame.
func (f *Frame) typ() wire.Type {
	if msg := f.payload(); len(msg) > 0 && f.opcode() == ws.Binary {
		return wire.Type(msg[0])
	}
	return 0
}

func (f *Frame) opcode() ws.Opcode { return ws.Opcode(f.b[0] & 0x0f) }

// payload returns what follows the WebSocket header.
func (f *Frame) payload() []byte {
	if len(f.b) < 2 {
		return nil
	}
	header := 2
	switch f.b[1] {
	case 126:
		header = 4
	case 127:
		header = 10
	}
	return f.b[min(header, len(f.b)):]
}

// isUrgent reports whether f is about the connection itself, and loses its use if it waits behind rooms' output.
func (f *Frame) isUrgent() bool {
	isPong := f.opcode() == ws.Pong || f.typ() == wire.TypePong
	return isPong || f == pathCheck || f.typ() == wire.TypeGoAway
}

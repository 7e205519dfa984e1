package socket

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// receiver parses what an outbox has written.
type receiver struct {
	unread  []byte
	content []byte // of all messages and states, without the boundaries of fragments
	marks   [][]byte
	pongs   int
}

func (r *receiver) receive(p []byte) {
	r.unread = append(r.unread, p...)
	for len(r.unread) >= ws.MaxHeader { // the test's frames are longer
		header, n := 2, int(r.unread[1])
		switch n {
		case 126:
			header, n = 4, int(binary.BigEndian.Uint16(r.unread[2:]))
		case 127:
			header, n = 10, int(binary.BigEndian.Uint64(r.unread[2:]))
		}
		if len(r.unread) < header+n {
			return
		}
		f := &Frame{b: r.unread[:header+n]}
		r.unread = r.unread[header+n:]
		switch {
		case f.opcode() == ws.Ping:
			r.marks = append(r.marks, f.payload())
		case f.typ() == wire.TypePong:
			r.pongs++
		case f.typ() == wire.TypeState:
			r.content = append(r.content, f.stateBody()...)
			if h := f.stateHeader(); len(h) == maxStateHeader {
				r.content = append(r.content, h...)
			}
		default:
			r.content = append(r.content, f.b...)
		}
	}
}

// However writes are cut short and pongs overtake them, the client reads what was queued.
func TestStagingKeepsTheStreamIntact(t *testing.T) {
	noise := make([]byte, wire.MaxPayload)
	for i := range noise {
		noise[i] = byte(rand.Uint32())
	}
	// In virtual time, the timer of a pause runs only while the test waits.
	property := func(t *rapid.T) {
		o := still(Limits{OutboxBytes: 64 << 20})
		var got, want receiver
		put := func(f *Frame) {
			want.receive(f.b)
			o.put(f)
			f.Release()
		}
		writeLocked := func(most int) {
			if o.unsentLocked() {
				p, s := o.releaseLocked()
				n := min(len(p), most)
				got.receive(p[:n])
				s.drop()
				o.forgetLocked(n)
			}
		}
		sizes := rapid.SampledFrom([]int{20, 1000, flow.Fragment, flow.Fragment + 1, 20_000, wire.MaxPayload})
		flags := rapid.SampledFrom([]wire.StateFlags{0, wire.StateMore, wire.StateCatchesUp, wire.StateCatchesUp | wire.StateMore})
		t.Repeat(map[string]func(*rapid.T){
			"state": func(t *rapid.T) {
				put(Encode(wire.State{Handle: 1, Flags: flags.Draw(t, "flags"), Version: 7, Body: noise[:sizes.Draw(t, "size")]}))
			},
			"message": func(t *rapid.T) { put(numbered(1, wire.TypeMessage, 1, sizes.Draw(t, "size"))) },
			"pong":    func(*rapid.T) { put(FrameOf(wire.AppendPing(nil, wire.TypePong, 1))) },
			"write": func(t *rapid.T) {
				most := sizes.Draw(t, "size") - 20
				o.mu.Lock()
				defer o.mu.Unlock()
				writeLocked(most)
			},
			"wait": func(*rapid.T) { time.Sleep(time.Second); synctest.Wait() },
			"acknowledge": func(*rapid.T) {
				if len(got.marks) > 0 {
					o.updatePath(func(p *flow.Path, now time.Duration) { p.Acknowledge(now, got.marks[0]) })
					got.marks = got.marks[1:]
				}
			},
			"": func(t *rapid.T) {
				o.mu.Lock()
				defer o.mu.Unlock()
				if o.backlog == nil {
					return
				}
				var weight int32
				off := o.off
				for _, f := range o.queue {
					if f != nil {
						weight, off = weight+f.weight(len(f.b[off:])), 0
					}
				}
				if weight != o.bytes {
					t.Fatalf("the queue weighs %d bytes, but counts %d", weight, o.bytes)
				}
			},
		})
		put(numbered(1, wire.TypeMessage, 2, 20))
		o.mu.Lock()
		defer o.mu.Unlock()
		o.sealed = true
		for o.unsentLocked() {
			writeLocked(maxGather)
		}
		if !bytes.Equal(got.content, want.content) || got.pongs != want.pongs || o.backlog != nil {
			t.Fatalf("read %d bytes and %d pongs, want %d and %d", len(got.content), got.pongs, len(want.content), want.pongs)
		}
	}
	rapid.Check(t, func(t *rapid.T) { rapid.SyncTest(t, property) })
}

func TestPongsThatOvertakeAreBounded(t *testing.T) {
	o := still(Limits{})
	o.pace = pathFull
	f := FrameOf(wire.AppendPing(nil, wire.TypePong, 1))
	defer f.Release()
	for range maxStaged {
		if _, over := o.put(f); over {
			return
		}
	}
	t.Error("a client that pings without reading never fills its outbox")
}

package engine

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/wire"
)

// These tests use kinds that set no Durability.

const easelRoom wire.RoomID = "easel/one"

// easel relays cursors, and keeps everything else.
type easel struct {
	rooms.Base
	left  *atomic.Int32
	state struct {
		Strokes, Starts int
		Paint           []byte
		Due             time.Time
	}
}

func (e *easel) State() any                                   { return &e.state }
func (e *easel) Start(rooms.Room, rooms.Start)                { e.state.Starts++ }
func (e *easel) Leave(rooms.Room, rooms.Member, rooms.Reason) { e.left.Add(1) }

func (e *easel) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	switch what, _, _ := strings.Cut(string(data), " "); what {
	case "cursor":
		r.All().Ephemeral(data)
		return nil
	case "fill":
		e.state.Paint = make([]byte, len(data)<<10)
		for i := range e.state.Paint {
			e.state.Paint[i] = byte(r.Rand().Uint32())
		}
	case "never":
		e.state.Due = time.Date(20_000, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	e.state.Strokes++
	r.All().Ephemeral(data)
	return nil
}

func (e *easel) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	_ = e.Input(r, m, data)
	return data, nil
}

type tickingEasel struct{ *easel }

func (tickingEasel) Tick(r rooms.Room, _ time.Duration) { r.All().Ephemeral([]byte("tick")) }

// anyEasel is an easel with or without ticks.
type anyEasel interface {
	rooms.Handler
	Input(rooms.Room, rooms.Member, []byte) error
	Request(rooms.Room, rooms.Member, []byte) ([]byte, error)
}

func easelKind(ticks bool, left *atomic.Int32) rooms.Kind {
	routes := []rooms.Route{rooms.OnInput(anyEasel.Input), rooms.OnRequest(anyEasel.Request)}
	return rooms.Kind{Name: "easel", Grace: 2 * time.Second, Routes: routes, New: func() rooms.Handler {
		if ticks {
			return tickingEasel{&easel{left: left}}
		}
		return &easel{left: left}
	}}
}

// shown counts the messages with a payload.
func (e *ear) shown(payload string) (n int) {
	for _, h := range e.list() {
		if m, err := wire.DecodeMessage(h.frame); err == nil && h.kind == peer.KindOutput && string(m.Payload) == payload {
			n++
		}
	}
	return n
}

func storedEasel(t *testing.T, mem *memStore, k rooms.Kind) *easel {
	t.Helper()
	l := must(newView(mem).Load(t.Context(), []wire.RoomID{easelRoom}))[0]
	h := must(copies.LoadStored(map[string]rooms.Kind{k.Name: must(k.Checked())}, nil, easelRoom, l, nil, nil)).Game().Handler
	if ticking, is := h.(tickingEasel); is {
		return ticking.easel
	}
	return h.(*easel)
}

func TestOnlyChangesWaitForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, k := newMemStore(), easelKind(false, new(atomic.Int32))
		v := newView(mem)
		var writes atomic.Int32
		v.onWrite(func() error { writes.Add(1); return nil })
		_, p, _ := joined(t, startWith(t, v, testConfig(v, "a#1", []rooms.Kind{k})), easelRoom)
		time.Sleep(10 * time.Second)

		writes.Store(0)
		for n := range wire.Input(200) {
			p.input(n+1, "cursor "+strings.Repeat(".", 1000))
			time.Sleep(5 * time.Millisecond)
		}
		p.waitAck(t, 200, 200)
		size := len(slices.Concat(mem.saved(easelRoom).Journal.Entries...))
		if n := writes.Load(); n > 15 || size > 40_000 {
			t.Errorf("a second of 200 cursors takes %d writes of %d bytes", n, size)
		}

		resume := v.hang()
		p.input(201, "cursor alone")
		time.Sleep(300 * time.Millisecond)
		if slices.ContainsFunc(p.list(), func(h heard) bool { return h.ack.Applied > 200 }) {
			t.Error("a cursor that the store lacks is acknowledged")
		}
		resume()
		p.waitAck(t, 201, 201)

		p.input(202, "cursor whose ack postpones the next")
		p.waitAck(t, 202, 202)
		resume = v.hang()
		p.input(203, "cursor before")
		synctest.Wait()
		p.input(204, "stroke")
		synctest.Wait()
		p.input(205, "cursor after")
		synctest.Wait()
		if before, stroke, after := p.shown("cursor before"), p.shown("stroke"), p.shown("cursor after"); before != 1 || stroke+after > 0 {
			t.Errorf("without the store, members see a cursor %d times, a stroke %d times, and the next cursor %d times", before, stroke, after)
		}
		time.Sleep(200 * time.Millisecond)
		if slices.ContainsFunc(p.list(), func(h heard) bool { return h.ack.Applied > 202 }) {
			t.Error("an input that the store lacks is acknowledged")
		}
		resume()
		p.waitAck(t, 205, 205)
		if p.shown("stroke")+p.shown("cursor after") != 2 || storedEasel(t, mem, k).state.Strokes != 1 {
			t.Errorf("the stroke is not shown, or not stored: %v", p.list())
		}
	})
}

func TestRoomWithTicksSavesBeforeItResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, k := newMemStore(), easelKind(true, new(atomic.Int32))
		v := newView(mem)
		_, p, _ := joined(t, startWith(t, v, testConfig(v, "a#1", []rooms.Kind{k})), easelRoom)
		isResponse := func(h heard) bool { return wire.TypeOf(h.frame) == wire.TypeAnswer }
		time.Sleep(3 * time.Second)

		resume := v.hang()
		p.forget()
		p.send(peer.KindRequest, peer.AppendRequest(nil, p.who, 1, 0, []byte("stroke")))
		time.Sleep(200 * time.Millisecond)
		if slices.ContainsFunc(p.list(), isResponse) || p.shown("stroke") != 1 || p.shown("tick") < 3 {
			t.Errorf("want ticks and messages, but no response, while the store hangs: %v", p.list())
		}
		resume()
		p.wait(t, "the response", isResponse)

		p.forget()
		asked := time.Now()
		p.send(peer.KindRequest, peer.AppendRequest(nil, p.who, 2, 1, []byte("stroke")))
		p.wait(t, "the response", isResponse)
		if strokes, took := storedEasel(t, mem, k).state.Strokes, time.Since(asked); strokes != 2 || took > 100*time.Millisecond {
			t.Errorf("the response takes %s, and the store has %d of 2 strokes", took, strokes)
		}
	})
}

func TestActionFailsAfterWhichAJournaledRoomCannotBeSaved(t *testing.T) {
	const limit = 256 << 10
	fill := func(kib int) string { return "fill " + strings.Repeat(".", kib-len("fill ")) }
	for name, bad := range map[string]string{"too large": fill(300), "impossible to encode": "never"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem, k := newMemStore(), easelKind(false, new(atomic.Int32))
				mem.SetMaxBytes(limit)
				v := newView(mem)
				cfg := testConfig(v, "a#1", []rooms.Kind{k})
				cfg.CheckpointBytes = limit
				h := startWith(t, v, cfg)
				_, p, first := joined(t, h, easelRoom)
				for n := range wire.Input(10) {
					p.input(n+1, fill(200))
					p.waitAck(t, n+1, n+1)
					if s := mem.saved(easelRoom); len(s.Data)+len(slices.Concat(s.Journal.Entries...)) > limit {
						t.Fatalf("the room takes more than its limit after %d fills", n+1)
					}
				}

				p.input(11, bad)
				p.wait(t, "the restart", isGone(7, wire.CodeNone))
				if strokes := storedEasel(t, mem, k).state.Strokes; p.shown(bad) > 0 || strokes != 10 || h.Supervisor.Failures().Refused != 1 {
					t.Errorf("the input is shown %d times, and the store has %d of 10 strokes; %+v", p.shown(bad), strokes, h.Supervisor.Failures())
				}
				activate(t, h.Host, easelRoom, wire.ModeJoin, 0)
				p.forget()
				p.attach(t, peer.WhyReattach, first.at)
				p.input(11, bad)
				p.wait(t, "the input's failure", isTold(wire.TypeFailed))
				time.Sleep(10 * time.Second) // its sender's cooldown
				p.input(12, "stroke")
				if p.waitAck(t, 12, 12); storedEasel(t, mem, k).state.Strokes != 11 {
					t.Error("the room does not play on")
				}
			})
		})
	}
}

func TestJournaledRoomWhoseCheckpointIsRejectedStopsConfirming(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, k := newMemStore(), easelKind(false, new(atomic.Int32))
		mem.SetMaxBytes(16 << 10) // less than the host believes
		_, p, _ := joined(t, start(t, mem, "a#1", k), easelRoom)
		p.input(1, "fill "+strings.Repeat(".", 20))
		time.Sleep(time.Minute)
		p.wait(t, "the notice", isTold(wire.TypeStore))
		p.input(2, "stroke")
		if time.Sleep(time.Minute); p.shown("stroke") > 0 || storedEasel(t, mem, k).state.Strokes != 1 {
			t.Error("the room goes on")
		}
		mem.SetMaxBytes(1 << 20)
		p.waitAck(t, 2, 2)
	})
}

func TestStartTakesEffectAfterACrashAndAMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, k := newMemStore(), easelKind(false, new(atomic.Int32))
		a, b, c := startLinked(t, mem, "a#1", k), startLinked(t, mem, "b#1", k), startLinked(t, mem, "c#1", k)
		joined(t, a.node, easelRoom)
		a.crash()
		a.endLease()
		activate(t, b.Host, easelRoom, wire.ModeJoin, 0)
		must(b.Move(t.Context(), easelRoom, "c#1", c.addr, 0))
		if time.Sleep(time.Second); storedEasel(t, mem, k).state.Starts != 3 {
			t.Errorf("the store has %d of 3 starts", storedEasel(t, mem, k).state.Starts)
		}
	})
}

func TestGraceEndsAfterARestartOfEverything(t *testing.T) {
	for _, ticks := range []bool{false, true} {
		for _, crashes := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				var left atomic.Int32
				mem, k := newMemStore(), easelKind(ticks, &left)
				a := startLinked(t, mem, "a#1", k)
				joined(t, a.node, easelRoom)
				if time.Sleep(time.Minute); crashes {
					a.crash()
					a.endLease()
				} else {
					a.stop()
				}
				start(t, mem, "b#1", k)
				if time.Sleep(20 * time.Second); left.Load() != 1 {
					t.Errorf("ticks %t, crashes %t: Leave has run %d times", ticks, crashes, left.Load())
				}
			})
		}
	}
}

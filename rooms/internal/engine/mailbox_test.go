package engine

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/wire"
)

func contextOf(t *testing.T) (context.Context, context.CancelFunc) {
	t.Helper()
	return context.WithCancel(context.Background())
}

func TestEventsHaveNames(t *testing.T) {
	for kind, name := range eventNames {
		if name == "" {
			t.Errorf("event kind %d has no name", kind)
		}
	}
}

// A mailbox that overflows loses nothing: what was dropped is asked for again.
func TestOverflowIsAskedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		k := tallyKind()
		k.Mailbox = 16
		k.New = func() rooms.Handler { return &tally{hold: hold} }
		h := start(t, newMemStore(), "a#1", k)
		l, p, _ := joined(t, h, "tally/one")
		p.input(1, "hold")
		synctest.Wait()
		want := []string{"hold"}
		for n := wire.Input(2); n <= 50; n++ {
			p.input(n, fmt.Sprint("move ", n))
		}
		for n := 2; n <= 50; n++ {
			want = append(want, fmt.Sprint("move ", n))
		}
		close(hold)
		told := l.wait(t, "expect", isTold(wire.TypeExpect))
		f, err := wire.DecodeExpect(told.frame)
		if err != nil || f.Next != 18 {
			t.Fatalf("asked for %v, %v, want 18", f, err)
		}
		for n := f.Next; n <= 50; {
			for range 10 {
				if n <= 50 {
					p.input(n, fmt.Sprint("move ", n))
					n++
				}
			}
			p.waitAck(t, n-1, 0)
		}
		p.waitAck(t, 50, 50)
		if got := l.messages(7); !slices.Equal(got, want) {
			t.Errorf("messages: %q", got)
		}
	})
}

// discard is a link that takes everything.
type discard struct{}

func (discard) Peer() string                              { return "gateway#1" }
func (discard) Send(uint8, []byte, []byte) error          { return nil }
func (discard) Close(error)                               {}
func (discard) Flush()                                    {}
func (discard) Queue(uint8, []byte, []byte) (bool, error) { return true, nil }

// silent takes inputs and does nothing, so that only the path is measured.
type silent struct{ n int }

func (s *silent) Join(rooms.Room, rooms.Member, []byte) error { return nil }
func (s *silent) Input(r rooms.Room, _ rooms.Member, p []byte) error {
	s.n++
	r.All().Ephemeral(p)
	return nil
}
func (s *silent) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// inputPath is a room whose loop the test plays itself: from a link's message
// to the room's output.
type inputPath struct {
	host *Host
	room *room
	body []byte
	n    wire.Input
	ctx  context.Context
}

func newInputPath(tb testing.TB) *inputPath {
	tb.Helper()
	k := rooms.Kind{Name: "silent", New: func() rooms.Handler { return &silent{} }, Routes: tallyRoutes, Durability: rooms.None()}
	h, err := newManaged(testConfig(newView(newMemStore()), "a#1", []rooms.Kind{k}))
	if err != nil {
		tb.Fatal(err)
	}
	h.lease.SetValidFor(1 << 62)
	g := grant{Lease: "a#1/1"}
	g.Claim.Room, g.Claim.Epoch, g.Claim.Incarnation = "silent/one", 5, 5
	r, err := h.newRoom(*h.kinds["silent"], g, startState{})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { r.timer.Stop() })
	h.table.live[r.id] = r
	who := peer.Who{Handle: 7, Member: 9, Generation: 1}
	h.gateways.onMessage(discard{}, peer.KindAttach, peer.Attach{Handle: 7, Member: 9, Generation: 1, Room: r.id}.Append(nil))
	p := &inputPath{host: h, room: r, ctx: tb.Context(), body: peer.AppendInput(nil, who, 0, make([]byte, 32))}
	p.step(tb)
	return p
}

// batch sends inputs as one link wake-up brings them, and has the room take
// them.
func (p *inputPath) batch(tb testing.TB, n int) {
	for range n {
		p.n++
		binary.BigEndian.PutUint64(p.body[16:], uint64(p.n))
		p.host.gateways.onMessage(discard{}, peer.KindInput, p.body)
	}
	p.host.gateways.onBatch(discard{})
	p.step(tb)
}

func (p *inputPath) step(tb testing.TB) {
	if err := p.room.step(p.ctx); err != nil {
		tb.Fatal(err)
	}
}

func TestInputPathDoesNotAllocate(t *testing.T) {
	p := newInputPath(t)
	for range 50 {
		p.batch(t, 64)
	}
	if n := testing.AllocsPerRun(100, func() { p.batch(t, 64) }); n > 0 {
		t.Errorf("%v allocations for 64 inputs", n)
	}
	if got := p.room.actor.Roster().Len(); got != 1 {
		t.Errorf("%d members, want 1", got)
	}
}

func BenchmarkInputPath(b *testing.B) {
	p := newInputPath(b)
	b.ReportAllocs()
	for b.Loop() {
		p.batch(b, 64)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*64), "ns/input")
}

func TestMailboxEntryFitsACacheLine(t *testing.T) {
	if n := unsafe.Sizeof(mailbox.Entry[event]{}); n > 64 {
		t.Errorf("an entry takes %d bytes", n)
	}
}

// Only a plain input may wait for a tick, and only what can be resent or lost is dropped.
func TestEventsOfGatewaysFallUnderTheirLimits(t *testing.T) {
	for kind, whenFull := range map[eventKind]mailbox.Result{
		evInput: mailbox.Dropped, evLeave: mailbox.Dropped, evAttach: mailbox.Overrun, evDetach: mailbox.Overrun, evPortDown: mailbox.Queued,
	} {
		b := mailbox.New[event, inputSender](nil, 8, 100, 1)
		b.LetInputsWait(true)
		got, wake := putFromGateway(b, &event{kind: kind}, nil)
		for range 2000 {
			got, _ = putFromGateway(b, &event{kind: kind}, nil)
		}
		if got != whenFull || wake == (kind == evInput) {
			t.Errorf("%s: the first wakes: %t; result %d in a full mailbox", eventNames[kind], wake, got)
		}
	}
}

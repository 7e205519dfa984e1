package share

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// table is a room, its handler, and its ports.
type table struct {
	rooms.Handler
	*Sync
	now   time.Time
	bytes int  // sent through all ports
	bags  bool // members have a private part
	shown struct {
		Guests int
		Bags   rooms.Own[string]
	}
}

func newTable(t *testing.T, bags bool) *table {
	h := &table{now: time.Unix(5000, 0), bags: bags}
	h.shown.Bags = rooms.Own[string]{}
	var err error
	if h.Sync, err = New(rooms.Kind{ShareRate: 20, TickRate: 20}, h); err != nil {
		t.Fatal(err)
	}
	h.Open(h, new(stream.Writer), nil)
	return h
}

func (h *table) Shared() rooms.View {
	if h.bags {
		return &h.shown
	}
	return &struct{ Guests int }{h.shown.Guests}
}

func (h *table) Scanned(*mirror.Mirror, []mirror.Change) {}
func (h *table) Applied(uint64) uint64                   { return 0 }
func (h *table) Connected(uint64) bool                   { return true }
func (h *table) Now() time.Time                          { return h.now }
func (h *table) Wall() time.Time                         { return h.now }
func (h *table) Paced() bool                             { return false }
func (h *table) TicksRun() uint64                        { return 0 }
func (h *table) CallReadOnly(f func() error) error       { return f() }
func (h *table) Failure() error                          { return nil }
func (h *table) Log() *slog.Logger                       { return slog.New(slog.DiscardHandler) }

// meter is a port that counts bytes.
type meter struct{ bytes *int }

func (m meter) Send(_ peer.Kind, head, tail []byte)      { *m.bytes += len(head) + len(tail) }
func (m meter) SendAhead(_ peer.Kind, head, tail []byte) { *m.bytes += len(head) + len(tail) }
func (meter) Handle() wire.Handle                        { return 1 }

func (h *table) gateway() *Gateway {
	return h.AddGateway(&stream.Link{Port: meter{&h.bytes}, Handle: 1})
}

type player struct {
	rooms.Member
	id rooms.MemberID
}

func (p player) ID() rooms.MemberID { return p.id }

// join adds a member with a private bag.
func (h *table) join(g *Gateway, bag string) {
	h.shown.Guests++
	id := rooms.MemberID(h.shown.Guests)
	h.shown.Bags[id] = bag
	g.Add(player{id: id})
	g.Owe(len(g.views)-1, 1)
	h.Invalidate()
}

// The first member gets its state at once, and the others together, in one frame per gateway.
func TestThousandMembersJoinAtOnce(t *testing.T) {
	h := newTable(t, false)
	gateways, start := []*Gateway{h.gateway(), h.gateway()}, h.now
	for i := range 1000 {
		h.now = h.now.Add(40 * time.Microsecond)
		h.join(gateways[i%2], "")
		h.Update(false)
	}
	first := h.Stats().States
	if h.owed != 999 {
		t.Errorf("%d members wait after 40 ms, want all but the first", h.owed)
	}
	for h.owed > 0 {
		h.now = h.Next()
		h.Update(false)
	}
	if n := h.Stats().States - first; n > 2+2 || h.now.Sub(start) > 100*time.Millisecond {
		t.Errorf("%d frames in %s: want a delta and a full state for each gateway", n, h.now.Sub(start))
	}
	if h.shadow == nil {
		t.Error("nothing is kept of what clients have")
	}
	gateways[0].Close()
	gateways[1].Close()
	if h.Update(false); h.shadow != nil {
		t.Error("a room without viewers keeps what clients had")
	}
}

func TestLargePrivateStatesAreSentInTurns(t *testing.T) {
	h := newTable(t, true)
	g := h.gateway()
	for range 500 {
		h.join(g, strings.Repeat("x", 20_000))
	}
	turns := 0
	for ; h.owed > 0 && turns < 10; turns++ {
		h.bytes = 0
		if h.Update(false); h.bytes > maxServed+100_000 {
			t.Errorf("turn %d: %d bytes at once", turns, h.bytes)
		}
		h.now = cmp.Or(h.Next(), h.now)
	}
	if sent := h.Stats().Bytes; turns != 3 || sent < 500*20_000 {
		t.Errorf("%d bytes in %d turns, want 10 MB in 3", sent, turns)
	}

	// The same holds when the whole state is sent again, as after a value that does not fit.
	h.shadow, h.bytes, h.now = statesync.NewShadow(h.plan, nil), 0, h.now.Add(time.Second)
	h.Invalidate()
	if h.Update(false); h.bytes > maxServed+100_000 || h.owed == 0 {
		t.Errorf("%d bytes at once, %d members are owed state", h.bytes, h.owed)
	}
}

func TestSnapshotDoesNotAffectDeltas(t *testing.T) {
	h := newTable(t, true)
	h.join(h.gateway(), "key")
	h.Update(false)
	h.shown.Guests = 7
	h.Invalidate()
	state, err := h.Snapshot(1, statesync.Eye{}, h.Outdated())
	var c statesync.Client
	if err := errors.Join(err, c.Take(state)); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(c.Tree()); !strings.Contains(got, "guests:7") || !strings.Contains(got, "key") {
		t.Errorf("got %s, want the current state with the private part", got)
	}
	h.bytes, h.now = 0, h.now.Add(time.Second)
	if h.Update(false); h.bytes == 0 {
		t.Error("the change was not sent after the snapshot")
	}
}

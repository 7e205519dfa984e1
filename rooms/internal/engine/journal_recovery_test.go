package engine

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

type thinker struct {
	rooms.Base
	state struct{ Thoughts int }
}

func (h *thinker) State() any { return &h.state }

func (h *thinker) Command(rooms.Room, []byte) ([]byte, error) {
	time.Sleep(250 * time.Millisecond)
	h.state.Thoughts++
	return nil, nil
}

// Without a build, a room writes a journal without results, whose replay takes five times the startTimeout here.
func TestLongJournalOfACrashedHostBecomesACheckpointUnasked(t *testing.T) {
	for _, build := range []string{"", "v1"} {
		synctest.Test(t, func(t *testing.T) {
			const id = "thinker/one"
			mem := newMemStore()
			k := must(rooms.Kind{Name: "thinker", New: func() rooms.Handler { return new(thinker) }, Routes: []rooms.Route{rooms.OnCommand((*thinker).Command)}, Durability: rooms.Journal()}.Checked())
			store := newView(mem)
			c := must(store.Claim(t.Context(), []snapshot.ClaimRequest{{Room: id, Mode: wire.ModeCreate, Holder: "dead#1/1", Nonce: 1}}))[0].Claim
			a := must(actor.New(actor.Config{Kind: &k, Room: id, Incarnation: c.Incarnation, Epoch: c.Epoch, Build: build}, time.Now()))
			for range 100 {
				a.Command(time.Now(), command.Command{})
			}
			w := must(a.Encoder().TakeWrite(true))
			if err := must(store.Append(t.Context(), []snapshot.AppendRequest{{Claim: c, First: w.First, Entries: w.Entries}}))[0]; err != nil {
				t.Fatal(err)
			}
			k.TickRate = 0
			startLinked(t, mem, "b#1", k)
			time.Sleep(100 * time.Second)
			l := must(store.Load(t.Context(), []wire.RoomID{id}))[0]
			if len(l.Journal.Entries) > 0 {
				t.Fatalf("build %q: the journal still has %d entries", build, len(l.Journal.Entries))
			}
			stored := must(copies.LoadStored(map[string]rooms.Kind{k.Name: must(k.Checked())}, nil, id, l, nil, nil))
			if n := stored.Game().Handler.(*thinker).state.Thoughts; n != 100 {
				t.Errorf("build %q: the checkpoint has %d commands", build, n)
			}
		})
	}
}

// heavyState takes 10 ms to encode.
type heavyState struct{ encoded *atomic.Int32 }

func (s heavyState) MarshalBinary() ([]byte, error) {
	time.Sleep(10 * time.Millisecond)
	s.encoded.Add(1)
	return nil, nil
}

func (*heavyState) UnmarshalBinary([]byte) error { return nil }

type heavyRoom struct {
	rooms.Base
	state struct {
		Heavy heavyState
		Moves int
	}
}

func (h *heavyRoom) Input(_ rooms.Room, _ rooms.Member, data []byte) error {
	if string(data) != "cursor" {
		h.state.Moves++
	}
	return nil
}

func heavyKind(encoded *atomic.Int32) rooms.Kind {
	return rooms.Kind{Name: "heavy", Durability: rooms.Journal(), New: func() rooms.Handler {
		h := new(heavyRoom)
		h.state.Heavy.encoded = encoded
		return h
	}, Routes: []rooms.Route{rooms.OnInput((*heavyRoom).Input)}}
}

func (h *heavyRoom) State() any { return &h.state }

// The ack falls due while the room rests after it has found that the input changed nothing.
func TestAckOfARelayedInputWaitsForALateWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", heavyKind(new(atomic.Int32)))
		_, p, _ := joined(t, h, "heavy/one")
		time.Sleep(10 * time.Second)
		for n := wire.Input(1); n < 6; n += 2 { // a periodic save may write one of the cursors early
			p.input(n, "move")
			time.Sleep(80 * time.Millisecond)
			resume := h.store.hang()
			p.input(n+1, "cursor")
			time.Sleep(200 * time.Millisecond)
			if slices.ContainsFunc(p.list(), func(h heard) bool { return h.ack.Applied > n }) {
				t.Errorf("input %d is acknowledged, which the store lacks", n+1)
			}
			resume()
			p.waitAck(t, n+1, n+1)
			time.Sleep(time.Second)
		}
	})
}

func TestEventsShareAnExpensiveResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var encoded atomic.Int32
		a := startLinked(t, newMemStore(), "a#1", heavyKind(&encoded))
		activate(t, a.Host, "heavy/one", wire.ModeJoinOrCreate, 0)
		g := dialGateway(t, "g#1", "a#1", a.addr)
		p := newPlayer(g, g.ear, "heavy/one", 7, 100)
		p.attach(t, peer.WhyJoin, wire.Attach{})
		for n := range wire.Input(500) {
			p.input(n+1, "move")
			time.Sleep(2 * time.Millisecond)
		}
		sent := time.Now()
		p.waitAck(t, 500, 500)
		if n, late := encoded.Load(), time.Since(sent); n > 35 || late > 200*time.Millisecond {
			t.Errorf("%d encodings in a second; the last input was durable after %s", n, late)
		}
	})
}

package engine

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/balance"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/wire"
)

// newUneven is a host with rooms and one without, which know each other.
func newUneven(t *testing.T, k rooms.Kind, n int, change func(*directory.Node)) *draining {
	t.Helper()
	var both atomic.Pointer[draining] // set once they run
	w := newDrainingWith(t, k, n, func(c *Config) {
		c.Peers = func() []*directory.Node {
			w := both.Load()
			if w == nil {
				return nil
			}
			nodes := []*directory.Node{peerOf(w.a, k), peerOf(w.b, k)}
			if change != nil {
				change(nodes[1])
			}
			return nodes
		}
	})
	both.Store(w)
	return w
}

func peerOf(h *linked, k rooms.Kind) *directory.Node {
	n := &directory.Node{ID: h.cfg.Node, Role: directory.RoleHost, Link: h.addr, Kinds: []string{k.Name}, Draining: h.Drainer.Draining()}
	n.Load.Rooms = uint16(h.Load().Rooms)
	return n
}

// even waits until the host has finished rebalancing.
func even(t *testing.T, h *Host) balance.Status {
	t.Helper()
	for range 60 {
		if s := h.Balancer.Status(); !s.Running {
			return s
		}
		time.Sleep(time.Second)
	}
	t.Fatalf("it does not end: %+v", h.Balancer.Status())
	return balance.Status{}
}

func TestRebalanceEvensOutAndStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newUneven(t, tallyKind(), 20, nil)
		s := w.a.Balancer.Status()
		if s.Running || s.MovesAll != 10 || len(s.Moves) != 10 || s.Moves[0].To != "b" || w.b.Load().Rooms != 0 {
			t.Fatalf("plan: %+v", s)
		}
		if _, err := w.a.Balancer.Start(balance.Options{Rate: 1000}); err != nil {
			t.Fatal(err)
		}
		s = even(t, w.a.Host)
		until(t, "the last that moved is out", func() bool { return w.a.Load().Rooms == 10 })
		if b := w.b.Load().Rooms; b != 10 || s.Moved != 10 || s.Failures != 0 || s.Ended != balance.EndedBalanced || s.Pause.Max <= 0 {
			t.Errorf("%d rooms on the other: %+v", b, s)
		}
		if n := testutil.ToFloat64(w.a.metrics.moves.WithLabelValues("moved", migration.Rebalance)); n != 10 {
			t.Errorf("%v moves are counted", n)
		}
		// What has come stays, even where its new host has most.
		for _, r := range w.b.migrator.Rooms() {
			if r.ArrivedAt().IsZero() {
				t.Errorf("%s has just come, and would move on", r.ID())
			}
		}
	})
}

func TestRebalanceGivesWayToADrain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newUneven(t, tallyKind(), 40, nil)
		if _, err := w.a.Balancer.Start(balance.Options{Rate: 10}); err != nil {
			t.Fatal(err)
		}
		until(t, "some have moved", func() bool { return w.a.Balancer.Status().Moved >= 2 })
		if _, err := w.a.Drainer.Start(t.Context(), drain.Options{}); err != nil {
			t.Fatal(err)
		}
		s := even(t, w.a.Host)
		if s.Running || s.Ended != balance.EndedDraining || s.Moved >= 20 {
			t.Errorf("%+v", s)
		}
		if d := w.wait(t); d.State != drain.Done {
			t.Errorf("the drain: %+v", d)
		}
		if _, err := w.a.Balancer.Start(balance.Options{}); err == nil {
			t.Error("a host that drains rebalances")
		}
	})
}

func TestRebalanceStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newUneven(t, tallyKind(), 40, nil)
		if _, err := w.a.Balancer.Start(balance.Options{Rate: 10}); err != nil {
			t.Fatal(err)
		}
		until(t, "some have moved", func() bool { return w.a.Balancer.Status().Moved >= 2 })
		s := w.a.Balancer.Stop()
		time.Sleep(time.Minute)
		if s.Running || s.Ended != balance.EndedStopped || w.b.Load().Rooms > s.Moved+1 {
			t.Errorf("%+v, and %d rooms moved in all", s, w.b.Load().Rooms)
		}
	})
}

func TestRoomsPlacedByHashStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := tallyKind()
		k.Placement = rooms.ByHash()
		w := newUneven(t, k, 20, nil)
		if s := w.a.Balancer.Status(); s.MovesAll != 0 {
			t.Errorf("%+v", s)
		}
		full := newUneven(t, tallyKind(), 20, func(n *directory.Node) { n.Load.Full = true })
		if s := full.a.Balancer.Status(); s.MovesAll != 0 || s.Load != 21 {
			t.Errorf("%+v", s)
		}
		if r := full.a.table.find(wire.Room("tally", fmt.Sprint(0))); r == nil {
			t.Error("no room")
		}
	})
}

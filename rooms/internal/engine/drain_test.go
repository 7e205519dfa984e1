package engine

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
	"github.com/limpet-games/limpet/test/support/localnet"
	"github.com/limpet-games/limpet/wire"
)

// draining is a host with rooms, and another that placement picks.
type draining struct{ a, b *linked }

func newDraining(t *testing.T, k rooms.Kind, n int) *draining {
	t.Helper()
	return newDrainingWith(t, k, n, func(*Config) {})
}

func newDrainingWith(t *testing.T, k rooms.Kind, n int, change func(*Config)) *draining {
	t.Helper()
	localnet.SetDelay(t, time.Millisecond) // so that a move takes time
	mem := newMemStore()
	b := startLinkedWith(t, mem, hostB, change, k)
	place := func(_ directory.Want, not func(directory.NodeID) bool) (*directory.Node, error) {
		if not(hostB) {
			return nil, wire.Refuse(wire.CodeUnavailable, "no host could take the room")
		}
		return &directory.Node{ID: hostB, Role: directory.RoleHost, Link: b.addr}, nil
	}
	w := &draining{startLinkedWith(t, mem, hostA, func(c *Config) { change(c); c.Place = place }, k), b}
	for i := range n {
		activate(t, w.a.Host, wire.Room(k.Name, fmt.Sprint(i)), wire.ModeCreate, 0)
	}
	return w
}

// wait waits until the drain is over.
func (w *draining) wait(t *testing.T) drain.Status {
	t.Helper()
	until(t, "the drain is over", func() bool { return w.a.Drainer.Status().State != drain.Running })
	return w.a.Drainer.Status()
}

func TestDrainMovesAllRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newDraining(t, tallyKind(), 20)
		if s := w.a.Drainer.Status(); s.State != drain.None || s.Left != 20 {
			t.Errorf("before: %+v", s)
		}
		p, err := w.a.Drainer.Start(t.Context(), drain.Options{})
		if err != nil || !p.Fits || p.Rooms != 20 || len(p.Targets) != 1 || len(p.Targets[0].Rooms) != 20 || p.Targets[0].Host != "b" {
			t.Fatalf("plan %+v, %v", p, err)
		}
		wantCode(t, w.a.Host, "tally/new", wire.ModeCreate, wire.CodeUnavailable)
		s := w.wait(t)
		if s.State != drain.Done || s.Moved != 20 || s.Left != 0 || s.Total != 20 || len(s.Blockers) != 0 || s.Pause.Max <= 0 {
			t.Errorf("after: %+v", s)
		}
		if n := w.b.Load().Rooms; n != 20 {
			t.Errorf("%d rooms on the other host", n)
		}
		wantCode(t, w.a.Host, "tally/new", wire.ModeCreate, wire.CodeUnavailable)
		if w.a.Ready() == nil {
			t.Error("a drained host is ready")
		}
		if err := w.a.Drainer.Cancel(); err != nil {
			t.Fatal(err)
		}
		activate(t, w.a.Host, "tally/new", wire.ModeCreate, 0)
		if err := w.a.Drainer.Cancel(); err == nil {
			t.Error("cancelled twice")
		}
	})
}

func TestDrainRefusedWhereRoomsDoNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newDraining(t, tallyKind(), 3)
		w.b.table.mu.Lock()
		w.b.cfg.MaxRooms = 2
		w.b.table.mu.Unlock()
		p, err := w.a.Drainer.Start(t.Context(), drain.Options{})
		if err == nil || p.Fits || len(p.Unplaced) != 1 || len(p.Targets[0].Rooms) != 2 {
			t.Errorf("plan %+v, %v", p, err)
		}
		if w.a.Drainer.Draining() {
			t.Error("a refused drain took the host out of service")
		}
	})
}

func TestDrainCancelledHalfWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := history.New(nil)
		w := newDrainingWith(t, tallyKind(), 30, func(c *Config) { c.History = events })
		if _, err := w.a.Drainer.Start(t.Context(), drain.Options{Rate: 30}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.a.Drainer.Start(t.Context(), drain.Options{}); err == nil {
			t.Error("two drains at once")
		}
		until(t, "some have moved", func() bool { return w.a.Drainer.Status().Moved >= 3 })
		if s := w.a.Drainer.Status(); s.State != drain.Running || s.ETA <= 0 || s.Rate <= 0 {
			t.Errorf("half-way: %+v", s)
		}
		if err := w.a.Drainer.Cancel(); err != nil {
			t.Fatal(err)
		}
		b := w.b.Load().Rooms
		if s := w.a.Drainer.Status(); s.State != drain.Cancelled || b == 0 || b >= 30 || s.Moved != b {
			t.Errorf("%d moved: %+v", b, s)
		}
		until(t, "the last that moved is out", func() bool { return w.a.Load().Rooms == 30-b })
		if err := w.a.Ready(); err != nil {
			t.Errorf("not back in service: %v", err)
		}
		for _, e := range events.Find(history.Filter{}).Events {
			if strings.Contains(e.Text, "deadline") {
				t.Errorf("told of a cancelled drain: %s", e.Text)
			}
		}
	})
}

// patient finishes its round first.
type patient struct {
	tally
	over *atomic.Bool
}

func (p *patient) Drain(rooms.Room, time.Duration) bool { return p.over.Load() }

func patientKind(over *atomic.Bool) rooms.Kind {
	k := tallyKind()
	k.New = func() rooms.Handler { return &patient{over: over} }
	return k
}

func TestDrainWaitsForRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var over atomic.Bool
		w := newDraining(t, patientKind(&over), 1)
		if _, err := w.a.Drainer.Start(t.Context(), drain.Options{Deadline: time.Minute}); err != nil {
			t.Fatal(err)
		}
		until(t, "the room is named", func() bool {
			s := w.a.Drainer.Status()
			return len(s.Blockers) == 1 && s.Blockers[0].Room == "tally/0" && strings.Contains(s.Blockers[0].Error, "postponed")
		})
		over.Store(true)
		if s := w.wait(t); s.State != drain.Done {
			t.Errorf("%+v", s)
		}
	})
}

func TestDrainWaitsForRoundsUpToALimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newDraining(t, patientKind(&atomic.Bool{}), 1)
		if _, err := w.a.Drainer.Start(t.Context(), drain.Options{Patience: 300 * time.Millisecond}); err != nil {
			t.Fatal(err)
		}
		if s := w.wait(t); s.State != drain.Done || s.Failures == 0 {
			t.Errorf("%+v", s)
		}
	})
}

func TestDrainHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newDraining(t, tallyKind(), 2)
		startDrain(t, w.b.Host) // since the plan was made
		var s drain.Status
		for d := 400 * time.Millisecond; len(s.Blockers) < 2 && d < 8*time.Second; d *= 4 { // until both rooms had a turn
			if err := w.a.Drainer.StartUnplanned(drain.Options{Deadline: d}); err != nil {
				t.Fatal(err)
			}
			s = w.wait(t)
		}
		if s.State != drain.Failed || s.Left != 2 || s.Error == "" || len(s.Blockers) != 2 || !strings.Contains(s.Blockers[0].Error, "host is draining") {
			t.Errorf("%+v", s)
		}
		if !w.a.Drainer.Draining() {
			t.Error("a host whose drain failed takes rooms")
		}
	})
}

// A process that is told to stop does not wait for hosts that are told so too.
func TestLonelyDrainGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newDraining(t, tallyKind(), 2)
		startDrain(t, w.b.Host)
		began := time.Now()
		if err := w.a.Drainer.StartUnplanned(drain.Options{Deadline: time.Minute, Lonely: 200 * time.Millisecond}); err != nil {
			t.Fatal(err)
		}
		if s := w.wait(t); s.State != drain.Failed || s.Left != 2 || time.Since(began) > 10*time.Second {
			t.Errorf("after %s: %+v", time.Since(began), s)
		}
	})
}

// startDrain makes a host without rooms reject new ones.
func startDrain(t *testing.T, h *Host) {
	t.Helper()
	if err := h.Drainer.StartUnplanned(drain.Options{}); err != nil {
		t.Fatal(err)
	}
}

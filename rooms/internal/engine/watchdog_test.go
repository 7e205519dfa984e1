package engine

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
	"github.com/limpet-games/limpet/wire"
)

// holdingKind's rooms hang on an input "hold" until the channel is closed.
func holdingKind(hold chan struct{}) rooms.Kind {
	k := tallyKind()
	k.New = func() rooms.Handler { return &tally{hold: hold} }
	return k
}

// A room whose code does not return is back within two seconds, without the
// input at fault, whose sender hears of it; other rooms notice nothing; and what
// the call comes to later reaches nobody.
func TestStuckRoomIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		h := start(t, newMemStore(), "a#1", holdingKind(hold))
		l, p, first := joined(t, h, "tally/one")
		activate(t, h.Host, "tally/two", wire.ModeCreate, 0)
		q := newPlayer(l, l.ear, "tally/two", 8, 200)
		q.attach(t, peer.WhyJoin, wire.Attach{})
		p.moves(1, 2)
		p.waitAck(t, 2, 2)
		began := time.Now()
		p.input(3, "hold")
		q.moves(1, 3)
		q.waitAck(t, 3, 3)
		l.wait(t, "gone", isGone(7, wire.CodeNone))
		h.back(t, "tally/one", first.at.Epoch)
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the room was back after %s", took)
		}
		l.forget()
		a := p.attach(t, peer.WhyReattach, first.at)
		if a.kind != peer.KindAttached || a.at.Applied != 2 {
			t.Fatalf("attach: %v %+v", a, a.at)
		}
		p.input(3, "hold")
		time.Sleep(time.Second) // her cooldown
		p.moves(4, 4)
		p.waitAck(t, 4, 4)
		l.wait(t, "input failed", isTold(wire.TypeFailed))
		if h.Supervisor.stuck.Count() != 1 {
			t.Errorf("%d calls are known to hang, want 1", h.Supervisor.stuck.Count())
		}
		if stack := watchdog.StackOf("tally/one"); !strings.Contains(stack, "(*tally).Input") || watchdog.StackOf("tally/two") != "" {
			t.Errorf("the stack of the call is %q", stack)
		}
		close(hold)
		until(t, "the call is back", func() bool { return h.Supervisor.stuck.Count() == 0 })
		time.Sleep(time.Second)
		if got := l.messages(7); !slices.Equal(got, []string{"move 4"}) {
			t.Errorf("messages: %q, want none of the copy that was given up", got)
		}
	})
}

// Where another host could take the room, it goes there, although the lease of
// the one where it hangs lives on.
func TestStuckRoomGoesElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		mem := newMemStore()
		v := newView(mem)
		cfg := testConfig(v, "a#1", []rooms.Kind{holdingKind(hold)})
		cfg.Place = func(directory.Want, func(directory.NodeID) bool) (*directory.Node, error) {
			return &directory.Node{ID: "b#1"}, nil
		}
		a := startWith(t, v, cfg)
		b := start(t, mem, "b#1", holdingKind(hold))
		l, p, first := joined(t, a, "tally/one")
		p.moves(1, 2)
		p.waitAck(t, 2, 2)
		p.input(3, "hold")
		l.wait(t, "gone", isGone(7, wire.CodeNone))
		wantCode(t, a.Host, "tally/one", wire.ModeJoin, wire.CodeUnavailable)
		loc := activate(t, b.Host, "tally/one", wire.ModeJoin, first.at.Epoch)
		if loc.Epoch <= first.at.Epoch {
			t.Errorf("epoch %d after %d", loc.Epoch, first.at.Epoch)
		}
		close(hold)
		until(t, "the call is back", func() bool { return a.Supervisor.stuck.Count() == 0 })
	})
}

// sleeper's Start does not return.
type sleeper struct {
	tally
	until chan struct{}
}

func (s *sleeper) Start(rooms.Room, rooms.Start) { <-s.until }

func TestRoomThatDoesNotStartIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, hold := tallyKind(), make(chan struct{})
		k.New = func() rooms.Handler { return &sleeper{until: hold} }
		v := newView(newMemStore())
		cfg := testConfig(v, "a#1", []rooms.Kind{k})
		cfg.ClaimTimeout = time.Minute
		h := startWith(t, v, cfg)
		began := time.Now()
		wantCode(t, h.Host, "tally/one", wire.ModeJoinOrCreate, wire.CodeRoomBroken)
		if took := time.Since(began); took > startTimeout+time.Second {
			t.Errorf("answered after %s", took)
		}
		close(hold)
	})
}

// startStarved starts a host with two busy threads, each of which gets a tenth of a CPU.
func startStarved(t *testing.T, k rooms.Kind) *node {
	v, began := newView(newMemStore()), time.Now()
	cfg := testConfig(v, "a#1", []rooms.Kind{k})
	cfg.ClaimTimeout = time.Minute
	cfg.CPU = func() pressure.CPU {
		tenth := time.Since(began) / 10
		return pressure.CPU{Used: 2 * tenth, Queued: 10 * tenth, Stolen: 8 * tenth}
	}
	return startWith(t, v, cfg)
}

func TestStarvedHostBlamesACallOnlyForItsOwnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		defer close(hold)
		h := startStarved(t, holdingKind(hold))
		_, p, _ := joined(t, h, "tally/one")
		p.input(1, "hold")
		time.Sleep(9 * time.Second)
		if h.Supervisor.Failures().Stuck > 0 {
			t.Error("a call that could run for 0.9 s is taken for a hang")
		}
		time.Sleep(2 * time.Second)
		if h.Supervisor.Failures().Stuck == 0 {
			t.Error("a call that could run for 1.1 s is not")
		}
	})
}

func TestStarvedHostWaitsForAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, hold := tallyKind(), make(chan struct{})
		k.New = func() rooms.Handler { return &sleeper{until: hold} }
		h := startStarved(t, k)
		time.AfterFunc(startTimeout+3*time.Second, func() { close(hold) })
		activate(t, h.Host, "tally/one", wire.ModeJoinOrCreate, 0)
	})
}

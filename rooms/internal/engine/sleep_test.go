package engine

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/wire"
)

// awakeRooms counts the rooms that do not sleep. None may have a goroutine.
func awakeRooms(t *testing.T, h *node) (n int) {
	t.Helper()
	synctest.Wait()
	stacks := make([]byte, 1<<20)
	if bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("engine.(*room).Run(")) {
		t.Fatal("a room has a goroutine between its steps")
	}
	for _, r := range h.table.all() {
		r.box.Len() // its lock orders this read after the room's last step
		if r.calls.labels != nil {
			n++
		}
		r.box.Len() // and before the next
	}
	return n
}

func fallAsleep(t *testing.T, h *node) {
	t.Helper()
	time.Sleep(3 * mailbox.SleepAfter)
	if n := awakeRooms(t, h); n != 0 {
		t.Fatalf("%d rooms with nothing to do are awake", n)
	}
}

func TestQuietRoomHoldsNoBuffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", tallyKind(), tickingKind())
		l, p, first := joined(t, h, "tally/one")
		fallAsleep(t, h)
		sent := time.Now()
		p.moves(1, 2)
		if n := awakeRooms(t, h); n != 1 || !slices.Equal(l.messages(7), []string{"move 1", "move 2"}) || !sent.Equal(time.Now()) {
			t.Errorf("%s after inputs: %d awake, messages %q", time.Since(sent), n, l.messages(7))
		}
		p.waitAck(t, 2, 2)
		fallAsleep(t, h)
		r := h.table.find("tally/one")
		if r == nil || r.claim.Epoch != first.at.Epoch {
			t.Fatal("the copy has not lasted")
		}
		if cap(r.in.batch.Entries)+cap(r.box.Take(eventBatch{}).Entries)+cap(r.out.Items()) > 0 {
			t.Error("it keeps buffers")
		}
		joined(t, h, "ticking/one")
		for range 30 {
			time.Sleep(mailbox.SleepAfter/3 + time.Millisecond)
			if n := awakeRooms(t, h); n != 1 {
				t.Fatalf("%d awake with a room that ticks", n)
			}
		}
	})
}

func TestRoomWithInputsStaysAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", fleetingKind())
		_, p, _ := joined(t, h, "fleeting/one")
		for n := range 10 {
			p.moves(n+1, n+1)
			time.Sleep(mailbox.SleepAfter - time.Millisecond)
			if awakeRooms(t, h) != 1 {
				t.Fatalf("asleep after input %d", n+1)
			}
		}
	})
}

func TestRoomsFallAsleepTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", fleetingKind())
		joined(t, h, "fleeting/one")
		joined(t, h, "fleeting/two")
		fallAsleep(t, h)
		time.Sleep(untilWholeSecond(time.Now()))
		for _, r := range h.table.all() {
			time.Sleep(300 * time.Millisecond)
			r.box.Wake()
		}
		time.Sleep(mailbox.SleepAfter + untilWholeSecond(time.Now()) - time.Millisecond)
		before := awakeRooms(t, h)
		time.Sleep(time.Millisecond)
		if after := awakeRooms(t, h); before != 2 || after != 0 {
			t.Errorf("%d rooms are awake before the whole second, and %d after it", before, after)
		}
	})
}

// The fake clock has inputs come at the very moments at which the room looks whether to sleep.
func TestInputMeetsARoomThatFallsAsleep(t *testing.T) {
	inputs := 200
	if testing.Short() {
		inputs = 20
	}
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", fleetingKind())
		l, p, _ := joined(t, h, "fleeting/one")
		r := h.table.find("fleeting/one")
		for n := 1; n <= inputs; n++ {
			fallAsleep(t, h)
			r.box.Wake()
			time.Sleep(mailbox.SleepAfter + untilWholeSecond(time.Now()))
			l.forget()
			p.moves(n, n)
			h.admin().Players(func(string) bool { return true }, 1)
			synctest.Wait()
			if got := l.messages(7); !slices.Equal(got, []string{fmt.Sprint("move ", n)}) {
				t.Fatalf("input %d brought %q", n, got)
			}
		}
	})
}

// napper sets a timer for as long as an input says, and tells when it has run out.
type napper struct{ tally }

func (g *napper) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	d, _ := time.ParseDuration(string(data))
	r.SetTimer("nap", d)
	return nil
}

func (g *napper) Timer(r rooms.Room, name string) { r.All().Send([]byte(name)) }

func TestSleepingRoomKeepsItsTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "napper", Durability: rooms.None(),
			New: func() rooms.Handler { return &napper{} }, Routes: tallyRoutes})
		var samples atomic.Int64
		h.metrics.kinds["napper"].meter.Lateness = prometheus.ObserverFunc(func(float64) { samples.Add(1) })
		l, p, _ := joined(t, h, "napper/one")
		for i, d := range []time.Duration{time.Minute, mailbox.ShortPause + time.Millisecond, mailbox.ShortPause, mailbox.SleepAfter / 2} {
			l.forget()
			due := time.Now().Add(d)
			p.input(wire.Input(i+1), d.String())
			if d == time.Minute {
				fallAsleep(t, h)
			}
			time.Sleep(time.Until(due) - time.Millisecond)
			synctest.Wait()
			early, observed := len(l.messages(7)), samples.Load()
			time.Sleep(time.Millisecond)
			synctest.Wait()
			if got := len(l.messages(7)); early != 0 || got != 1 {
				t.Errorf("timer of %s: ran %d times a millisecond before, %d times by then", d, early, got)
			}
			if n := samples.Load() - observed; n != 1 {
				t.Errorf("timer of %s: its lateness was recorded %d times", d, n)
			}
		}
	})
}

// A timer can fire while a step sets it again.
func TestEarlyRingLosesNoDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "napper", Durability: rooms.None(),
			New: func() rooms.Handler { return &napper{} }, Routes: tallyRoutes})
		l, p, _ := joined(t, h, "napper/one")
		for i, d := range []time.Duration{time.Minute, mailbox.ShortPause} {
			l.forget()
			p.input(wire.Input(i+1), d.String())
			for range 3 {
				time.Sleep(d / 100)
				r := h.table.find("napper/one")
				r.box.Ring(&r.timer)
			}
			time.Sleep(d - 3*(d/100))
			if synctest.Wait(); len(l.messages(7)) != 1 {
				t.Errorf("timer of %s: %q", d, l.messages(7))
			}
		}
	})
}

func TestOperatorsFindMembersOfASleepingRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newView(newMemStore())
		cfg := testConfig(v, "a#1", []rooms.Kind{tallyKind()})
		cfg.History = history.New(nil)
		h := startWith(t, v, cfg)
		l, p, _ := joined(t, h, "tally/one")
		anybody := func(string) bool { return true }
		fallAsleep(t, h)
		if got := h.admin().Players(anybody, 10); len(got) != 1 || got[0].Member != 100 || !got[0].Connected {
			t.Errorf("members: %+v", got)
		}
		l.send(peer.KindDetach, peer.AppendDetach(nil, p.who))
		fallAsleep(t, h)
		if got := h.admin().Players(anybody, 10); len(got) != 1 || got[0].Connected || got[0].Away != 3*mailbox.SleepAfter.Seconds() {
			t.Errorf("members after a drop: %+v", got)
		}
		time.Sleep(h.kinds["tally"].Grace)
		var whats []history.What
		for _, e := range cfg.History.Find(history.Filter{Room: "tally/one", Players: true}).Events {
			if e.Member == 100 {
				whats = append(whats, e.What)
			}
		}
		if slices.Sort(whats); !slices.Equal(whats, []history.What{history.Away, history.Left}) {
			t.Errorf("the member's history: %q", whats)
		}
	})
}

func TestSleepingRoomEnds(t *testing.T) {
	for name, end := range map[string]func(*node){
		"fenced":    func(h *node) { h.table.find("tally/one").kill(errFenced) },
		"shut down": func(h *node) { h.stop() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := start(t, newMemStore(), "a#1", tallyKind())
				l, _, _ := joined(t, h, "tally/one")
				fallAsleep(t, h)
				end(h)
				synctest.Wait()
				if !slices.ContainsFunc(l.list(), isGone(7, wire.CodeNone)) {
					t.Error("its gateway has not heard that the copy is over")
				}
			})
		})
	}
}

// untilWholeSecond returns the time until rooms next fall asleep.
func untilWholeSecond(now time.Time) time.Duration {
	return now.Truncate(time.Second).Add(time.Second).Sub(now)
}

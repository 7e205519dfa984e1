package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// reporter is a tally that reports what it is told to.
type reporter struct{ tally }

func (g *reporter) Input(r rooms.Room, m rooms.Member, data []byte) error {
	what, text, _ := strings.Cut(string(data), " ")
	if what == "report" || what == "end" {
		if err := rooms.RunTask(r, "report", []byte(text)); err != nil {
			panic(err)
		}
	}
	if what == "end" {
		r.Close("reported")
		return nil
	}
	_ = g.tally.Input(r, m, data)
	return nil
}

func (g *reporter) Done(r rooms.Room, _ rooms.Task, answer []byte, _ *rooms.TaskError) {
	g.state.Got = append(g.state.Got, string(answer))
	r.All().Send(answer)
}

// backend takes each report once, by its key.
type backend struct {
	mu    sync.Mutex
	away  bool
	taken map[string]string
}

func (b *backend) take(_ context.Context, t rooms.Task) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.away {
		return nil, errors.New("nobody there")
	}
	b.taken[t.Key] = string(t.Payload)
	return []byte("took " + string(t.Payload)), nil
}

func (b *backend) leave(away bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.away = away
}

func (b *backend) took() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Values(b.taken))
}

func TestTasksOutliveHostsAndRooms(t *testing.T) {
	for name, d := range map[string]rooms.Durability{
		"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal(), "none": rooms.None(),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testTasks(t, d) })
		})
	}
}

func testTasks(t *testing.T, d rooms.Durability) {
	b := &backend{taken: map[string]string{}}
	kind := rooms.Kind{Name: "tally", New: func() rooms.Handler { return &reporter{} }, Routes: tallyRoutes, Durability: d,
		Tasks: map[string]rooms.TaskFunc{"report": b.take}}
	mem := newMemStore()
	h := start(t, mem, "a#1", kind)
	l, p, _ := joined(t, h, "tally/one")
	p.input(1, "report 1")
	l.wait(t, "the first result", func(m heard) bool { return slices.Contains(l.messages(7), "took 1") })

	b.leave(true)
	p.input(2, "report 2")
	p.waitAck(t, 2, 2)
	activate(t, h.Host, "tally/two", wire.ModeCreate, 0)
	q := newPlayer(l, l.ear, "tally/two", 8, 200)
	q.attach(t, peer.WhyJoin, wire.Attach{})
	q.input(1, "end 3")
	l.wait(t, "the end of a room whose task waits", isGone(8, wire.CodeRoomClosed))
	activate(t, h.Host, "tally/two", wire.ModeCreate, 0) // its name is free

	next := start(t, mem, "b#1", kind)
	if d != rooms.None() {
		h.store.fail(errDown) // so that its rooms are not saved
	}
	h.stop()
	b.leave(false)
	until(t, "all is reported", func() bool { return len(b.took()) == 3 })
	if got := b.took(); !slices.Equal(got, []string{"1", "2", "3"}) {
		t.Errorf("reported %q", got)
	}
	until(t, "nobody is reminded any more", func() bool {
		return len(mem.Reminders()) == 0
	})
	if d == rooms.None() {
		return
	}
	if r := next.table.find("tally/one"); r == nil {
		t.Error("the room whose task waited does not live")
	}
	time.Sleep(time.Minute) // Grace and EmptyAfter
	synctest.Wait()
	if r := next.table.find("tally/one"); r != nil {
		t.Error("the room stays although nobody is in it and its tasks are done")
	}
}

// TestTaskEndsWhileItsRoomCloses: it is not run again on behalf of the room that is gone.
func TestTaskEndsWhileItsRoomCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		finish := make(chan struct{})
		h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "tally", New: func() rooms.Handler { return &reporter{} }, Routes: tallyRoutes,
			Durability: rooms.Checkpoint(time.Second), Tasks: map[string]rooms.TaskFunc{
				"report": func(context.Context, rooms.Task) ([]byte, error) { runs.Add(1); <-finish; return nil, nil },
			}})
		_, p, _ := joined(t, h, "tally/one")
		p.input(1, "report 1")
		until(t, "the task runs", func() bool { return runs.Load() == 1 })
		resume := h.store.hang()
		closed := make(chan error, 1)
		go func() { closed <- h.admin().CloseWithoutCopy(t.Context(), because("tally/one", "over")) }()
		synctest.Wait()
		close(finish)
		synctest.Wait()
		resume()
		if err := <-closed; err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		if n := runs.Load(); n != 1 {
			t.Errorf("the task ran %d times", n)
		}
	})
}

// TestStoreReturnsWhileTasksWait: a host that hears of it first takes no room from one that still runs it.
func TestStoreReturnsWhileTasksWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{taken: map[string]string{}, away: true}
		kind := rooms.Kind{Name: "tally", New: func() rooms.Handler { return &reporter{} }, Routes: tallyRoutes, Durability: rooms.Checkpoint(time.Second),
			Tasks: map[string]rooms.TaskFunc{"report": b.take}}
		mem := newMemStore()
		h, other := start(t, mem, "a#1", kind), start(t, mem, "b#1", kind)
		_, p, _ := joined(t, h, "tally/one")
		p.input(1, "report 1")
		p.waitAck(t, 1, 1)
		h.store.fail(errDown)
		other.store.fail(errDown)
		time.Sleep(20 * time.Second)
		p.input(2, "played on")
		p.waitAck(t, 2, 1)
		other.store.fail(nil)
		time.Sleep(3 * time.Second)
		h.store.fail(nil)
		p.waitAck(t, 2, 2)
		if h.table.find("tally/one") == nil || other.table.find("tally/one") != nil {
			t.Error("the room was taken from its host")
		}
	})
}

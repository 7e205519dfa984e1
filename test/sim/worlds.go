package sim

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// world is a room that ticks, and sends a message in each tick if it has a target.
type world struct {
	rooms.Base
	w      *worlds `cbor:"-"`
	target string  `cbor:"-"`
	state  struct{ Ticks int }
}

func (g *world) State() any { return &g.state }

func (g *world) Tick(r rooms.Room, _ time.Duration) {
	g.state.Ticks++
	g.w.noteTick(r.Kind() + "/" + r.Name())
	if g.target != "" {
		_ = rooms.Send(r, g.target, Tribute{}) // the outbox may be full during a fault
	}
}

// Tribute is a world's message.
type Tribute struct{}

func (*world) tribute(rooms.Room, string, Tribute) (any, error) { return nil, nil }

// worlds checks that rooms without players run for as long as their kinds say, although nobody asks for them.
type worlds struct {
	s *simulation

	mu     sync.Mutex
	ticked map[string]time.Time // when each room last did
}

// worldRecovery is how long after the last fault a room may take to start again, or to finish its messages and unload.
const worldRecovery = 40 * time.Second

func newWorlds(s *simulation, _ random) workload {
	return &worlds{s: s, ticked: map[string]time.Time{}}
}

func (w *worlds) kinds(*process) []rooms.Kind {
	kind := func(name string, d rooms.Durability, after time.Duration, target string) rooms.Kind {
		return rooms.Kind{
			Name: name, New: func() rooms.Handler { return &world{w: w, target: target} }, TickRate: 2, Durability: d, EmptyAfter: after,
			Routes: []rooms.Route{rooms.OnMessage((*world).tribute)},
		}
	}
	throne := kind("throne", rooms.Journal(), time.Second, "")
	throne.Names = []string{"main"}
	return []rooms.Kind{
		kind("always", rooms.Checkpoint(time.Second), rooms.ForEver, ""),
		kind("jalways", rooms.Journal(), rooms.ForEver, ""),
		kind("daylong", rooms.Checkpoint(time.Second), 24*time.Hour, ""),
		kind("vassal", rooms.Checkpoint(time.Second), 3*time.Second, "throne/main"),
		throne,
	}
}

func (w *worlds) noteTick(room string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ticked[room] = time.Now()
}

// runs reports whether a room ticks in the next seconds.
func (w *worlds) runs(room string) bool {
	since := time.Now()
	time.Sleep(3 * time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ticked[room].After(since)
}

func (w *worlds) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for n := 0; r.pause(ctx, 0, 15*time.Second); n++ {
		room, r := fmt.Sprint([]string{"always", "jalways", "daylong", "vassal"}[n%4], "/w", n), r.fork()
		wg.Go(func() { w.watch(ctx, r, room) })
	}
	wg.Wait()
}

func (w *worlds) watch(ctx context.Context, r random, room string) {
	if !w.s.create(r, room) {
		return
	}
	<-ctx.Done()
	w.s.awaitCalm()
	time.Sleep(worldRecovery)
	if kindOf(room) != "vassal" {
		if !w.runs(room) {
			w.s.failf(room, "it stands still, although its kind keeps running")
			return
		}
		if res := w.s.retry(r, http.MethodPost, "/v1/stop", "", fmt.Sprintf(`{"room":%q}`, room)); !res.ok() {
			w.s.failf(room, "the order to stop it was answered %s", res)
			return
		}
		time.Sleep(10 * time.Second) // a reminder that it had left would be due
	}
	if w.runs(room) {
		w.s.failf(room, "it still runs")
	}
	w.s.count("worlds", 1)
}

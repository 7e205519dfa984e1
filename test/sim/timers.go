package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// timer is what a clock room records of one timer.
type timer struct {
	Due   time.Time
	Fired []time.Time
}

// clock is a room that sets a timer for each command "NAME MILLISECONDS". Any other command lists the timers.
type clock struct{ timers map[string]*timer }

var clockRoutes = []rooms.Route{rooms.OnJoin((*clock).Join), rooms.OnInput((*clock).Input), rooms.OnCommand((*clock).Command)}

func (c *clock) State() any { return &c.timers }

func (c *clock) Command(r rooms.Room, data []byte) ([]byte, error) {
	var name string
	var ms time.Duration
	if _, err := fmt.Sscan(string(data), &name, &ms); err != nil {
		return json.Marshal(c.timers)
	}
	r.SetTimer(name, ms*time.Millisecond)
	c.timers[name] = &timer{Due: r.Now().Add(ms * time.Millisecond)}
	return nil, nil
}

func (c *clock) Timer(r rooms.Room, name string) {
	c.timers[name].Fired = append(c.timers[name].Fired, r.Now())
}

func (*clock) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*clock) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*clock) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// timers checks that each confirmed timer fires once and not early, in rooms that stay loaded and in rooms that don't.
type timers struct {
	s      *simulation
	served []rooms.Kind
}

const longestTimer = 8 * time.Second

func newTimers(s *simulation, r random) workload {
	w := &timers{s: s}
	for i, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		w.served = append(w.served, rooms.Kind{
			Name: []string{"clock", "journaled-clock"}[i], New: func() rooms.Handler { return &clock{map[string]*timer{}} }, Routes: clockRoutes,
			Durability: d, EmptyAfter: pick(r, []time.Duration{time.Second, time.Hour}),
		})
	}
	return w
}

func (w *timers) kinds(*process) []rooms.Kind { return w.served }

func (w *timers) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, k := range w.served {
		r := r.fork()
		wg.Go(func() { w.use(ctx, r, k.Name+"/c1") })
	}
	wg.Wait()
}

func (w *timers) use(ctx context.Context, r random, room string) {
	if !w.s.create(r, room) {
		return
	}
	var names []string
	for r.pause(ctx, 0, 4*time.Second) {
		name := fmt.Sprint("timer-", len(names))
		command := fmt.Sprint(name, " ", r.between(0, longestTimer).Milliseconds())
		if res := w.s.retry(r, http.MethodPost, commandPath(room), name, command); !res.ok() {
			w.s.failf(room, "command %q was answered %s", command, res)
			return
		}
		names = append(names, name)
	}
	time.Sleep(longestTimer)
	var all map[string]*timer
	if !w.s.query(r, room, "list", &all) {
		return
	}
	for _, name := range names {
		if t := all[name]; t == nil || len(t.Fired) != 1 || t.Fired[0].Before(t.Due) {
			w.s.failf(room, "%s is %+v, want it fired once when due", name, t)
		}
	}
	w.s.count("timers", len(names))
}

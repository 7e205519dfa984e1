//go:build linux

// Package sharing measures state sync in isolation, and @colyseus/schema on the same workload: encoding a tick on the
// host, and decoding it in the client.
package sharing

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"reflect"
	"runtime"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
)

// Cost is what one tick costs.
type Cost struct {
	US     float64 `json:"us"` // of CPU time
	Bytes  float64 `json:"bytes"`
	Allocs float64 `json:"allocs"`
}

// Entity is what moves. colyseus.mjs has the same.
type Entity struct {
	X, Y   float64 `share:"1/32"`
	VX, VY float64 `share:"1/32"`
	Angle  float64 `share:"1/32"`
	Health int
	Name   string
	Step   uint64
}

// At says where it is.
func (e *Entity) At() (x, y float64) { return e.X, e.Y }

// world is the entities, in a map and in a list, and how they move: x and y by up
// to 4 units a tick, drawn ahead.
type world struct {
	entities map[uint64]*Entity
	all      []*Entity
	steps    [4096]float64
	at       int
	dice     dice
}

// dice is xorshift32, which is as quick to write in any language.
type dice uint32

func (d *dice) draw() float64 {
	*d ^= *d << 13
	*d ^= *d >> 17
	*d ^= *d << 5
	return float64(*d) / (1 << 32)
}

func newWorld(n int) *world {
	w := &world{entities: map[uint64]*Entity{}, dice: 7}
	for i := range n {
		e := &Entity{X: 4000 * w.dice.draw(), Y: 4000 * w.dice.draw(), Health: 100, Name: fmt.Sprint("bot ", i)}
		w.entities[uint64(i+1)], w.all = e, append(w.all, e)
	}
	for i := range w.steps {
		w.steps[i] = 8*w.dice.draw() - 4
	}
	return w
}

func (w *world) step() float64 {
	w.at = (w.at + 1) % len(w.steps)
	return w.steps[w.at]
}

func (w *world) move() {
	at := w.at
	for _, e := range w.all {
		e.X += w.steps[at]
		e.Y += w.steps[at+1]
		at = (at + 2) % len(w.steps)
	}
	w.at = at
}

// measure runs a tick n times, after as many that don't count.
func measure(n int, tick func() (bytes int)) (Cost, error) {
	for range n {
		tick()
	}
	var before, after runtime.MemStats
	was, err := system.ProcUsage(os.Getpid())
	runtime.ReadMemStats(&before)
	bytes := 0
	for range n {
		bytes += tick()
	}
	runtime.ReadMemStats(&after)
	is, err2 := system.ProcUsage(os.Getpid())
	per := float64(n)
	return Cost{
		US: (is.CPU - was.CPU).Seconds() * 1e6 / per, Bytes: float64(bytes) / per,
		Allocs: math.Floor(float64(after.Mallocs-before.Mallocs) / per), // the runtime's own are fewer than ticks
	}, cmp.Or(err, err2)
}

func shadow(view any) (*statesync.Shadow, error) {
	p, err := statesync.NewPlan(reflect.TypeOf(view), true)
	if err != nil {
		return nil, err
	}
	s := statesync.NewShadow(p, nil)
	return s, nil
}

// All is a tick in which all see n entities, which move or rest.
func All(n, ticks int, moving bool) (Cost, error) {
	w := newWorld(n)
	view := &struct{ Entities map[uint64]*Entity }{w.entities}
	s, err := shadow(view)
	if err != nil {
		return Cost{}, err
	}
	var failed error
	c, err := measure(ticks, func() int {
		if moving {
			w.move()
		}
		failed = cmp.Or(failed, s.Compare(view))
		return len(s.Changes())
	})
	return c, cmp.Or(failed, err)
}

// Reach is how far clients see in Near.
const Reach = 600

// Near is a tick in which each client is told of the entities around its own.
func Near(n, clients, ticks int) (Cost, error) {
	w := newWorld(n)
	view := &struct {
		Entities rooms.Near[uint64, *Entity]
	}{w.entities}
	s, err := shadow(view)
	if err != nil {
		return Cost{}, err
	}
	members := make([]statesync.Member, clients)
	var buf []byte
	var failed error
	c, err := measure(ticks, func() (bytes int) {
		w.move()
		failed = cmp.Or(failed, s.Compare(view))
		for i := range members {
			eye := w.all[i]
			buf = s.AppendAlone(buf[:0], &members[i], statesync.Eye{X: eye.X, Y: eye.Y, Reach: Reach})
			bytes += len(buf)
		}
		return bytes
	})
	return c, cmp.Or(failed, err)
}

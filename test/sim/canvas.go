package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms"
)

// painting is a large state that does not compress, so that a room saves its changes.
type painting struct {
	Pixels  []byte
	Strokes int
}

// paint applies the stroke with the given seed. The first fills the painting. Most of the others replace a few bytes with a
// different number of them, and some change too much for a delta.
func (p *painting) paint(seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	size := 1 + r.IntN(100)
	switch {
	case p.Strokes == 0:
		size = 8<<10 + r.IntN(200<<10)
	case r.IntN(8) == 0:
		size = 1 + r.IntN(len(p.Pixels))
	}
	stroke := make([]byte, size)
	for i := range stroke {
		stroke[i] = byte(r.Uint32())
	}
	at := r.IntN(len(p.Pixels) + 1)
	p.Pixels = slices.Replace(p.Pixels, at, min(at+size+r.IntN(3)-1, len(p.Pixels)), stroke...)
	p.Strokes++
}

func (p *painting) summary() string {
	return fmt.Sprintf("%d strokes with the hash %x", p.Strokes, xxhash.Sum64(p.Pixels))
}

// easel is a room that paints a stroke for each command with a seed, and responds to all commands with its summary.
type easel struct {
	rooms.Base
	painting painting
}

var easelRoutes = []rooms.Route{rooms.OnCommand((*easel).Command)}

func (e *easel) State() any { return &e.painting }

func (e *easel) Command(_ rooms.Room, data []byte) ([]byte, error) {
	var seed uint64
	if _, err := fmt.Sscan(string(data), &seed); err == nil {
		e.painting.paint(seed)
	}
	return json.Marshal(e.painting.summary())
}

// canvas checks that large rooms have exactly the confirmed strokes, whether they stay loaded or not.
type canvas struct {
	s      *simulation
	served []rooms.Kind
}

func newCanvas(s *simulation, r random) workload {
	w := &canvas{s: s}
	for i, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		w.served = append(w.served, rooms.Kind{
			Name: []string{"easel", "j-easel"}[i], New: func() rooms.Handler { return new(easel) }, Routes: easelRoutes,
			Durability: d, EmptyAfter: pick(r, []time.Duration{1500 * time.Millisecond, time.Hour}),
		})
	}
	return w
}

func (w *canvas) kinds(*process) []rooms.Kind { return w.served }

func (w *canvas) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, k := range w.served {
		r := r.fork()
		wg.Go(func() { w.use(ctx, r, k.Name+"/e1") })
	}
	wg.Wait()
}

func (w *canvas) use(ctx context.Context, r random, room string) {
	if !w.s.create(r, room) {
		return
	}
	var want painting
	var got string
	for r.pause(ctx, 0, 2*time.Second) {
		seed := r.Uint64()
		want.paint(seed)
		res := w.s.retry(r, http.MethodPost, commandPath(room), fmt.Sprint("stroke-", want.Strokes), fmt.Sprint(seed))
		if !res.ok() || json.Unmarshal([]byte(res.body), &got) != nil || got != want.summary() {
			w.s.failf(room, "a stroke was answered %s, want %s", res, want.summary())
			return
		}
	}
	if w.s.query(r, room, "summary", &got) && got != want.summary() {
		w.s.failf(room, "the room has %s, want %s", got, want.summary())
	}
	w.s.count("strokes", want.Strokes)
}

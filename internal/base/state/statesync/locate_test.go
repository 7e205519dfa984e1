package statesync

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/rooms"
)

// site is where a house is.
type site struct {
	x, y   float64
	extent rooms.Extent
	broken bool
}

// house can move without a change of its own memory.
type house struct {
	Floors int
	site   *site
}

func (h house) At() (x, y float64) { return h.site.x, h.site.y }

func (h house) Extent() rooms.Extent {
	if h.site.broken {
		panic("no extent")
	}
	return h.site.extent
}

func (s *site) within(e Eye, reach float64) bool {
	w, h := math.Abs(s.extent.Width)/2, math.Abs(s.extent.Height)/2
	nearestX, nearestY := min(max(e.X, s.x-w), s.x+w), min(max(e.Y, s.y-h), s.y+h)
	return !s.broken && math.Hypot(nearestX-e.X, nearestY-e.Y) <= reach
}

func TestRowsAreSeenByTheirNearestPoint(t *testing.T) {
	town := &struct {
		Pointers Near[int, *house]
		Values   Near[int, house]
		Marked   Near[int, *house] `share:"marked"`
	}{Near[int, *house]{}, Near[int, house]{}, Near[int, *house]{}}
	p, err := NewPlan(reflect.TypeOf(town), true)
	if err != nil {
		t.Fatal(err)
	}
	const houses, steps = 300, 500
	s, v, random := NewShadow(p, nil), &viewer{}, rand.New(rand.NewPCG(1, 2))
	anywhere := func() float64 { return 1000 * random.Float64() }
	length := func() float64 {
		if random.IntN(30) == 0 {
			return []float64{900, math.Inf(1)}[random.IntN(2)]
		}
		return 120 * (random.Float64() - 0.2)
	}
	build := func(id int) {
		h := &house{site: &site{x: anywhere(), y: anywhere(), extent: rooms.Extent{Width: length(), Height: length()}}}
		town.Pointers[id], town.Values[id], town.Marked[id] = h, *h, h
	}
	for id := range houses {
		build(id)
	}
	var want []string
	var eye Eye
	sparse := 0
	for step := range steps {
		id := random.IntN(houses)
		breaks := step%100 == 99 && town.Pointers[id] != nil
		switch h, action := town.Pointers[id], random.IntN(4); {
		case breaks:
			h.site.broken = true
		case h == nil, action == 0:
			build(id)
		case action == 1:
			h.site.x, h.site.y = eye.X, anywhere()
		case action == 2:
			h.site.extent.Width = 10 * length()
		default:
			delete(town.Pointers, id)
			delete(town.Values, id)
			delete(town.Marked, id)
		}
		s.Mark(reflect.ValueOf(town.Marked).UnsafePointer(), uint64(id), "")
		compare(t, s, town)
		if hasFaults := len(s.Faults()) > 0; hasFaults != breaks {
			t.Fatalf("step %d: faults %v", step, s.Faults())
		}
		if step%3 == 0 {
			eye = Eye{anywhere(), anywhere(), 80}
		}
		v.update(t, s, eye)
		had := want
		want = nil
		for id, h := range town.Pointers {
			if k := fmt.Sprint(id); h.site.within(eye, eye.Reach) || (slices.Contains(had, k) && h.site.within(eye, far*eye.Reach)) {
				want = append(want, k)
			}
			h.site.broken = false
		}
		slices.Sort(want)
		for field, rows := range v.Tree() {
			if got := slices.Sorted(maps.Keys(rows.(map[string]any))); !slices.Equal(got, want) {
				t.Fatalf("step %d: the member sees the %s %v, want %v", step, field, got, want)
			}
		}
		if a, b := rowsRead(s.sights[0].t), rowsRead(s.sights[1].t); min(a, b) >= 0 && max(a, b) <= 1 {
			sparse++
		}
	}
	if sparse < steps*9/10 {
		t.Errorf("only %d of %d comparisons skipped the unchanged rows", sparse, steps)
	}
}

package tickphase

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const every = 50 * time.Millisecond

// host is a planner with rooms whose own phases are random.
type host struct {
	Planner
	every   time.Duration
	seats   []Seat
	own     []time.Duration
	offsets []time.Duration
}

func newHost(rooms int, every time.Duration) *host {
	h := &host{every: every, seats: make([]Seat, rooms), offsets: make([]time.Duration, rooms)}
	r := rand.New(rand.NewPCG(1, 2))
	for range rooms {
		h.own = append(h.own, time.Duration(r.IntN(1000))*width)
	}
	return h
}

// settle places all rooms until none moves, and returns the work at each time at which any ticks.
func (h *host) settle(t *testing.T, cost func(room int) time.Duration) map[time.Duration]time.Duration {
	t.Helper()
	for range 10 {
		before, work := slices.Clone(h.offsets), map[time.Duration]time.Duration{}
		for i := range h.seats {
			h.offsets[i] = h.Place(&h.seats[i], time.Unix(0, 0).Add(h.own[i]), h.every, cost(i))
			if h.offsets[i].Abs() > h.every/2 {
				t.Fatalf("room %d deviates by %s", i, h.offsets[i])
			}
			work[(h.own[i]+h.offsets[i]+h.every)%h.every] += cost(i)
		}
		if slices.Equal(before, h.offsets) {
			return work
		}
	}
	t.Fatal("rooms keep moving")
	return nil
}

func each(cost time.Duration) func(int) time.Duration { return func(int) time.Duration { return cost } }

func TestCheapRoomsGather(t *testing.T) {
	for _, interval := range []time.Duration{every, time.Second / 30, time.Second / 60} {
		work := newHost(15, interval).settle(t, each(Budget/5))
		if len(work) > 4 {
			t.Errorf("every %s: 15 rooms, of which 5 fit together, have %d phases", interval, len(work))
		}
		for at, w := range work {
			if w > Limit {
				t.Errorf("every %s: %s of work at %s", interval, w, at)
			}
		}
	}
}

func TestVaryingCostsMoveFewRooms(t *testing.T) {
	h, r, moves := newHost(60, every), rand.New(rand.NewPCG(3, 4)), 0
	h.settle(t, each(Budget/10))
	for range 60 {
		for i := range h.seats {
			cost := time.Duration(float64(Budget/10) * (0.7 + 0.6*r.Float64()))
			if offset := h.Place(&h.seats[i], time.Time{}, every, cost); offset != h.offsets[i] {
				h.offsets[i] = offset
				moves++
			}
		}
	}
	if moves > 0 {
		t.Errorf("rooms moved %d times, although no phase could be saved", moves)
	}
}

func TestRoomsGatherAgainWhenTheyGetCheaper(t *testing.T) {
	h := newHost(60, every)
	h.settle(t, each(Budget/10))
	if work := h.settle(t, each(Budget/20)); len(work) != 3 {
		t.Errorf("60 rooms, of which 20 fit together, have %d phases", len(work))
	}
}

func TestBusyHostKeepsItsRoomsSpread(t *testing.T) {
	for rooms, cost := range map[int]time.Duration{10: Limit + 1, 2000: 50 * time.Microsecond} {
		h := newHost(rooms, every)
		h.settle(t, each(cost/100))
		h.settle(t, each(cost))
		for i, offset := range h.offsets {
			if offset != 0 && rooms == 10 && h.seats[i].ring.loads[h.seats[i].at] > cost {
				t.Errorf("expensive room %d shares a phase that is not its own", i)
			}
		}
		loads := h.rings[every].loads
		if most := slices.Max(loads); rooms == 2000 && most > 3*time.Duration(rooms)*cost/time.Duration(2*len(loads)) {
			t.Errorf("the work of the phases is uneven: %v", loads)
		}
	}
}

func TestCheapRoomsDoNotWaitForAnExpensiveOne(t *testing.T) {
	h := newHost(8, every)
	h.settle(t, each(Budget/10))
	work := h.settle(t, func(room int) time.Duration {
		if room == 3 {
			return 2 * Limit
		}
		return Budget / 10
	})
	for at, w := range work {
		if w > Budget && w != 2*Limit {
			t.Errorf("%s of work at %s", w, at)
		}
	}
}

func TestPlannerForgetsRooms(t *testing.T) {
	h := newHost(5, every)
	h.settle(t, each(Budget/10))
	for i := range h.seats {
		h.Leave(&h.seats[i])
		h.Leave(&h.seats[i])
	}
	if len(h.rings) > 0 {
		t.Errorf("%d intervals are left", len(h.rings))
	}
}

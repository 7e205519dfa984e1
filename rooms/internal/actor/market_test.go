package actor

import (
	"fmt"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// market is a handler whose members see different things: all, each its own, a team the same, and what lies near. Each
// call raises its clock, and what it says is the clock.
type market struct {
	w     *fair
	state struct {
		Clock   int
		Pile    []int
		Hands   map[rooms.MemberID]int
		Eyes    map[rooms.MemberID]int
		Crabs   map[int]int // where they are
		Secrets []int
	}
	view marketView
}

type marketView struct {
	Clock int
	Pile  []int
	Hand  rooms.Own[int]
	Fog   rooms.Own[*marketFog]
	Crabs rooms.Near[int, marketCrab]
	Steps map[rooms.MemberID]marketStep
}

type (
	marketFog  struct{ Seen int }
	marketCrab struct{ X float64 }
	marketStep struct{ Step rooms.Applied }
)

func (c marketCrab) At() (x, y float64) { return c.X, 0 }

// marketReach is such that no crab lies between it and a tenth more, where what a member sees depends on what it saw.
const marketReach = 5

func (h *market) State() any { return &h.state }

func (h *market) Start(_ rooms.Room, why rooms.Start) {
	if s := &h.state; s.Hands == nil {
		s.Hands, s.Eyes, s.Crabs = map[rooms.MemberID]int{}, map[rooms.MemberID]int{}, map[int]int{}
	}
}

func (h *market) Shared() rooms.View {
	s, v := &h.state, marketView{Hand: rooms.Own[int]{}, Fog: rooms.Own[*marketFog]{}, Crabs: rooms.Near[int, marketCrab]{}}
	v.Clock, v.Pile, v.Steps = s.Clock, s.Pile, map[rooms.MemberID]marketStep{}
	teams := [2]*marketFog{{s.Clock / 7}, {s.Clock / 5}}
	for id, card := range s.Hands {
		v.Hand[id], v.Fog[id], v.Steps[id] = card, teams[id%2], marketStep{}
	}
	for k, x := range s.Crabs {
		v.Crabs[k] = marketCrab{float64(x)}
	}
	h.view = v
	if h.w != nil {
		h.w.sees = h.shows()
	}
	return &h.view
}

func (h *market) Eye(m rooms.Member) (x, y, reach float64) {
	if h.state.Hands[m.ID()] == 0 {
		panic("asked for one who is gone")
	}
	return float64(h.state.Eyes[m.ID()]), 0, marketReach
}

// shows returns what each member sees now, as a client's tree.
func (h *market) shows() map[rooms.MemberID]string {
	all := map[rooms.MemberID]string{}
	steps := map[string]any{}
	for id := range h.view.Steps {
		steps[strconv.Itoa(int(id))] = map[string]any{"step": float64(h.w.room.sharing.Applied(uint64(id)))}
	}
	pile := []any{}
	for _, card := range h.view.Pile {
		pile = append(pile, float64(card))
	}
	for id, card := range h.view.Hand {
		crabs := map[string]any{}
		for k, c := range h.view.Crabs {
			if d := c.X - float64(h.state.Eyes[id]); d*d <= marketReach*marketReach {
				crabs[strconv.Itoa(k)] = map[string]any{"x": c.X}
			}
		}
		all[id] = fmt.Sprint(map[string]any{
			"clock": float64(h.view.Clock), "pile": pile, "steps": steps, "hand": float64(card), "crabs": crabs,
			"fog": map[string]any{"seen": float64(h.view.Fog[id].Seen)},
		})
	}
	return all
}

func (h *market) say(a rooms.Audience) { a.Send(strconv.AppendInt(nil, int64(h.state.Clock), 10)) }

func (h *market) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	h.state.Clock++
	h.state.Hands[m.ID()], h.state.Eyes[m.ID()] = h.state.Clock, int(m.ID())%20
	if h.state.Clock%3 == 0 {
		h.say(r.All())
	}
	return nil
}

func (h *market) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) {
	h.state.Clock++
	delete(h.state.Hands, m.ID())
	delete(h.state.Eyes, m.ID())
	if h.state.Clock%2 == 0 {
		h.say(r.All())
	}
}

func (h *market) Sync(_ rooms.Room, m rooms.Member) { h.say(m) }

func (h *market) Input(r rooms.Room, m rooms.Member, data []byte) error {
	s, n := &h.state, int(data[1])
	s.Clock++
	s.Secrets = append(s.Secrets[max(0, len(s.Secrets)-9):], n)
	switch data[0] % 9 {
	case 0:
		s.Pile = append(s.Pile[max(0, len(s.Pile)-5):], s.Hands[m.ID()]) // the card lies in one place, never in two
		s.Hands[m.ID()] = s.Clock
	case 1:
		s.Crabs[n%9] = n / 9
	case 2:
		delete(s.Crabs, n%9)
	case 3:
		s.Eyes[m.ID()] = n / 9
	case 4:
		h.say(r.All())
	case 5:
		s.Hands[m.ID()] = s.Clock
		h.say(m)
	case 6:
		h.say(r.AllBut(m))
		s.Clock++
	case 7:
		if n < 20 {
			h.say(m)
			r.Kick(m, "out")
		}
	}
	return nil
}

// crier is a market with ticks.
type crier struct{ *market }

func (h crier) Tick(r rooms.Room, _ time.Duration) {
	h.state.Clock++
	for k := range h.state.Crabs {
		h.state.Crabs[k] = (h.state.Crabs[k] + k) % 28
	}
	if h.state.Clock%5 == 0 {
		h.say(r.All())
	}
}

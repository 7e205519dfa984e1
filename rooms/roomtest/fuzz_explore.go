package roomtest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// actions lists what random scripts do. Each script omits some of the optional ones, which finds more than one fixed mix.
var actions = []struct {
	name     string
	weight   int
	optional bool
}{
	{"join", 12, false}, {"send", 70, false}, {"wait", 16, false}, {"seek", 6, false}, {"back", 4, false},
	{"leave", 3, true}, {"drop", 2, true}, {"tab", 3, true}, {"visit", 1, true}, {"spectate", 1, true}, {"bot", 4, true},
	{"crowd", 1, true}, {"flood", 3, true}, {"latency", 2, true}, {"checkpoint", 4, true}, {"crash", 3, true}, {"restart", 3, true},
}

// upsets lists what scripts prefer to do right after a change of phase.
var upsets = []string{"leave", "leave", "tab", "tab", "drop", "join", "visit", "send", "crash", "restart", "seek", "seek"}

var users = []string{"ann", "bob", "cyd", "dee"}

const (
	maxCrowd    = 24
	maxBots     = 3
	longestSeek = 70 * time.Second
)

// explorer chooses the steps of a random script.
type explorer struct {
	*run
	rng      *rand.Rand
	weights  []int // of actions
	users    []string
	waits    []time.Duration
	oddEvery int // one of so many values is odd
}

// explore plays the script that a seed determines.
func (g *fuzzer) explore(seed uint64) *run {
	x := &explorer{run: &run{mode: mode{seeks: true}, openings: map[probeID][]opening{}}, rng: rand.New(rand.NewPCG(seed, 1))}
	for _, a := range actions {
		factor := x.rng.IntN(3)
		if !a.optional {
			factor = max(factor, 1)
		}
		x.weights = append(x.weights, a.weight*factor)
	}
	x.oddEvery = pick(x.rng, []int{3, 10, 30})
	x.users = users[:2+x.rng.IntN(len(users)-1)]
	x.waits = []time.Duration{10, 10, 50, 50, 50, 200, 200, 1000, 1000, 4000, 4000, 15_000, 70_000}[:pick(x.rng, []int{7, 10, 10, 12, 13})]
	steps := pick(x.rng, []int{scriptSteps / 5, scriptSteps / 2, scriptSteps}) // a short script is quick to shrink
	return g.play(x.run, func() (step, bool) { return x.choose(), len(x.script) < steps && x.work < scriptWork })
}

func pick[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

func (x *explorer) choose() step {
	if s, ok := x.absence(); ok {
		return s
	}
	action, total := "", 0
	for i, a := range actions {
		if total += x.weights[i]; x.weights[i] > 0 && x.rng.IntN(total) < x.weights[i] {
			action = a.name
		}
	}
	if x.inNewPhase() && x.rng.IntN(4) > 0 {
		action = pick(x.rng, upsets)
	}
	s := step{action: action, user: pick(x.rng, x.users)}
	switch action {
	case "seek":
		limit := min(x.waits[len(x.waits)-1]*20*time.Millisecond, longestSeek, x.longestWait()/2)
		return step{action: "wait", wait: limit, limit: limit}
	case "wait":
		return step{action: action, wait: min(pick(x.rng, x.waits)*time.Millisecond, x.longestWait())}
	case "latency":
		return step{action: action, wait: pick(x.rng, []time.Duration{0, 5, 60}) * time.Millisecond}
	case "checkpoint", "crash", "restart":
		if action == "crash" && x.rng.IntN(3) == 0 {
			return step{action: "down", wait: pick(x.rng, []time.Duration{1, 10, 100}) * time.Second}
		}
		return step{action: action, room: x.anyRoom()}
	case "crowd":
		if x.crowded == 0 {
			room := x.entrance()
			return step{action: action, room: room, size: 1 + x.rng.IntN(min(x.w.kinds[kindOf(room)].MaxMembers+1, maxCrowd))}
		}
	case "spectate":
		if s.room = x.anyRoom(); x.w.kinds[kindOf(s.room)].MaxSpectators > 0 {
			return s
		}
	case "bot":
		if len(x.Bots) > 0 && len(x.w.bots) < maxBots {
			s.room = pick(x.rng, slices.Sorted(maps.Keys(x.Bots)))
			return s
		}
	case "flood":
		if len(x.accepted) > 0 && x.rng.IntN(4) > 0 {
			s = x.accepted[pick(x.rng, slices.Sorted(maps.Keys(x.accepted)))]
			s.action = "flood-" + s.action
			return s
		}
	case "visit":
		return x.joinStep(s.user, "join", x.anyRoom())
	case "join":
		return x.enterStep(s.user)
	}
	return x.ofMember(s)
}

// inNewPhase reports whether one of the last two steps has waited for a change of phase.
func (x *explorer) inNewPhase() bool {
	return slices.ContainsFunc(x.script[max(0, len(x.script)-2):], func(s step) bool { return s.limit > 0 })
}

// longestWait returns the time in which the rooms' ticks would use up a script's work.
func (x *explorer) longestWait() time.Duration {
	perSecond := 1
	for _, rt := range x.w.rooms {
		if _, ticks := rt.Handler().(rooms.Ticker); ticks && rt.running() {
			perSecond += x.checks.secondCost(rt)
		}
	}
	return max(1, scriptWork/time.Duration(perSecond)) * time.Second
}

// ofMember completes a step for a random membership of its user, who joins if it has none.
func (x *explorer) ofMember(s step) step {
	var joined []string
	interrupts := s.action == "tab" || x.inNewPhase() || x.rng.IntN(30) == 0
	for m, p := range x.players {
		if b := x.controls[p]; m.user == s.user && x.member(step{user: m.user, room: m.room}) != nil && (b == nil || b.ended || interrupts) {
			joined = append(joined, m.room)
		}
	}
	if len(joined) == 0 {
		return x.enterStep(s.user)
	}
	slices.Sort(joined)
	switch s.room = pick(x.rng, joined); s.action {
	case "tab":
		if x.rng.IntN(2) == 0 { // where it has been transferred
			s.room = x.nameOf(x.member(s).rt)
		}
		return x.joinStep(s.user, s.action, s.room)
	case "leave", "away", "drop":
		return s
	case "back":
		if !x.member(s).Connected() {
			return s
		}
	}
	return x.sendStep(s)
}

// entrance returns something that users join.
func (x *explorer) entrance() string {
	if len(x.Join) == 0 {
		return x.anyRoom()
	}
	return pick(x.rng, x.Join)
}

// anyRoom returns the name of a room that exists, or of the first that may. Each kind is as likely as the others, but
// rooms with members are preferred.
func (x *explorer) anyRoom() string {
	if used := slices.DeleteFunc(slices.Clone(x.w.rooms), func(rt *Room) bool { return rt.Len() == 0 }); len(used) > 0 && x.rng.IntN(2) == 0 {
		return x.nameOf(pick(x.rng, used))
	}
	kind := pick(x.rng, x.Kinds).Name
	return fmt.Sprint(kind, "#", 1+x.rng.IntN(max(1, min(len(x.w.Rooms(kind)), len(users)))))
}

func (r *run) nameOf(rt *Room) string {
	return fmt.Sprint(rt.kind.Name, "#", 1+slices.Index(r.w.Rooms(rt.kind.Name), rt))
}

func (x *explorer) joinStep(user, action, room string) step {
	s := step{user: user, action: action, room: room}
	to, typed := route.First(x.w.kinds[kindOf(room)].Routes, route.Join)
	if in, _ := to.Types(); typed && !to.Raw() && in.Size() > 0 && x.rng.IntN(8) > 0 {
		x.invent(&s, x.newValue(in), nil, false)
	} else if (!typed || to.Raw()) && len(x.Words) > 0 && x.rng.IntN(8) == 0 {
		s.data = pick(x.rng, x.Words)
	}
	return s
}

// sendStep completes an input or a request of a type that the player's room declares.
func (x *explorer) sendStep(s step) step {
	type choice struct {
		role  route.Role
		value func() fresh // nil for bytes
	}
	var choices, unreached []choice
	rt := x.member(s).rt
	for _, r := range rt.kind.Routes {
		r := route.Route(r)
		if in, _ := r.Types(); r.Role() != route.Input && r.Role() != route.Request {
			continue
		} else if r.Raw() {
			choices = append(choices, choice{r.Role(), nil})
		} else {
			choices = append(choices, choice{r.Role(), func() fresh { return x.newValue(in).withType() }})
			if !x.reached[routeID{rt.kind.Name, r.Role(), r.Name()}].accepted {
				unreached = append(unreached, choices[len(choices)-1])
			}
		}
	}
	if len(choices) == 0 || x.rng.IntN(50) == 0 {
		choices = []choice{{route.Input, nil}, {route.Input, nil}, {route.Request, nil}}
	}
	if len(unreached) > 0 && x.rng.IntN(3) == 0 {
		choices = unreached
	}
	c, floods := pick(x.rng, choices), s.action == "flood"
	if s.action = string(c.role); floods {
		s.action = "flood-" + s.action
	}
	if c.value == nil {
		s.data = pick(x.rng, slices.Concat(x.Words, x.Words, x.Words, []string{"", "{}", "null", "hello"}))
	} else {
		x.invent(&s, c.value(), rt, floods)
	}
	return s
}

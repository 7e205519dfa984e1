package roomtest

import "time"

// State updates, and the checks that read a whole state, cost far more than most events. Fuzz only samples them
//
//   - in a room that starts with a large state, such as a map, and
//   - after the step hurry, which also omits the checks of refusals, restarts and replays.

const (
	largeState  = 16 << 10               // bytes
	sampleEvery = 500 * time.Millisecond // between the state updates of a sampled room

	// A game is slow if its steps take more than slowStep of work on average, or if it has a large state. Its routes
	// have had their chance only after enoughSteps.
	slowStep    = 1000
	enoughSteps = 3000
)

func (s step) hurries() bool { return s.action == "hurry" }

// hurry carries out the step of that name.
func (r *run) hurry() {
	r.hurries = true
	for _, rt := range r.w.rooms {
		r.checks.sample(rt)
	}
}

// sample decides whether a room is sampled. Its state must have been measured.
func (c *checks) sample(rt *Room) {
	if s := c.sizes[rt]; s != nil && s.first > largeState {
		c.run.large[rt.kind.Name], rt.updates.sampled, rt.size.bytes = s.first, true, s.last
	}
	if c.run.hurries {
		rt.updates.sampled = true
	}
}

// cost estimates the work of an event in a room.
func (c *checks) cost(rt *Room) int {
	if rt.updates.sampled {
		return 1 + rt.Len()/32
	}
	return 1 + rt.Len()/3 + c.readCost(rt)*(1+rt.Len()/4)
}

// readCost estimates the work of reading a room's whole state.
func (c *checks) readCost(rt *Room) int {
	if s := c.sizes[rt]; s != nil {
		return s.last >> 8
	}
	return 0
}

// read accounts for reading a room's state n times, unless the cost of its events includes that.
func (c *checks) read(rt *Room, n int) {
	if rt.updates.sampled {
		c.run.work += n * c.readCost(rt)
	}
}

func (c *checks) updated(rt *Room) {
	if rt.updates.sampled {
		c.run.work += c.updateCost(rt)
	}
}

// updateCost estimates the work of a sampled room's state update.
func (c *checks) updateCost(rt *Room) int { return c.readCost(rt)/2 + 4*rt.Len() }

// secondCost estimates the work of a second of a room's ticks.
func (c *checks) secondCost(rt *Room) int {
	work := rt.kind.TickRate * c.cost(rt)
	if rt.updates.sampled {
		work += int(time.Second/sampleEvery) * c.updateCost(rt)
	}
	return work
}

// lacksTime reports whether a game is so slow that the random scripts so far say nothing about what can be reached.
func (g *fuzzer) lacksTime(steps, work int) bool {
	slow := len(g.large) > 0 || work > slowStep*steps
	return slow && steps < enoughSteps
}

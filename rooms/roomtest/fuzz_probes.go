package roomtest

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// A probe is a variation of a random script that has passed: at one of its moments, a room crashes, or a player keeps
// sending. Probes do not affect which random scripts are played.

// opening is a moment of a script at which a probe can begin.
type opening struct {
	steps  int           // that precede it
	waited time.Duration // since then
	room   string
	timers []time.Duration // until each of the room's timers expires
	input  script          // that the room has accepted then, if any
	next   int             // the first step after it
}

// probeID identifies a sort of probe. The route of an opening without an input has only a kind.
type probeID struct {
	route  routeID
	action string
}

func (a probeID) compare(b probeID) int {
	return cmp.Or(cmp.Compare(a.action, b.action), cmp.Compare(a.route.kind, b.route.kind),
		cmp.Compare(a.route.role, b.route.role), cmp.Compare(a.route.typ, b.route.typ))
}

// maxOpenings limits those of one sort in a script.
const maxOpenings = 64

// noteInput records the opening before an input that was accepted, from the current step or from a bot.
func (r *run) noteInput(rt *Room, p *Player, id routeID, data []byte) {
	if r.openings == nil || r.resting || len(r.script) == 0 {
		return
	}
	for m, player := range r.players {
		if player == p {
			o := opening{steps: len(r.script) - 1, waited: r.w.now.Sub(r.stepBegan), timers: r.checks.handling.timers}
			o.input = script{{user: m.user, action: string(id.role), room: m.room, data: string(data)}}
			r.noteOpening(rt, id, o)
		}
	}
}

// noteStep records the openings after a step.
func (r *run) noteStep() {
	for _, rt := range r.w.rooms {
		if r.openings != nil && rt.running() && rt.Len() > 0 {
			r.noteOpening(rt, routeID{kind: rt.kind.Name}, opening{steps: len(r.script), timers: rt.timeLeft()})
		}
	}
}

func (r *run) noteOpening(rt *Room, id routeID, o opening) {
	o.room, o.next = r.nameOf(rt), len(r.script)
	add := func(action string) {
		if key := (probeID{id, action}); len(r.openings[key]) < maxOpenings {
			r.openings[key] = append(r.openings[key], o)
		}
	}
	if rt.kind.Durability.Interval() == 0 {
		return
	}
	add("failover")
	if len(o.timers) > 0 {
		add("outage")
	}
	if o.input != nil {
		add("stream")
	}
}

// timeLeft returns the time until each of the room's timers expires, in ascending order.
func (rt *Room) timeLeft() (all []time.Duration) {
	for _, due := range rt.actor.Timers().Each {
		all = append(all, due.Sub(rt.w.now))
	}
	return all
}

// playProbe plays a probe for a run that has openings, of the sort that has had the least work.
func (g *fuzzer) playProbe(r *run, rng *rand.Rand) *run {
	sorts := slices.SortedFunc(maps.Keys(r.openings), probeID.compare)
	rng.Shuffle(len(sorts), func(i, j int) { sorts[i], sorts[j] = sorts[j], sorts[i] })
	sort := slices.MinFunc(sorts, func(a, b probeID) int { return g.probed[a] - g.probed[b] })
	probe := g.playAs(mode{}, r.newProbe(sort, rng))
	g.probed[sort] += probe.work
	if sort.action == "stream" {
		g.probed[sort] *= 2 // its result seldom depends on the moment
	}
	return probe
}

func (r *run) newProbe(sort probeID, rng *rand.Rand) script {
	o := pick(rng, r.openings[sort])
	s := r.scriptBefore(o)
	crash := script{{action: sort.action, room: o.room}}
	switch sort.action {
	case "stream":
		stream := o.input[0]
		stream.action = "stream-" + stream.action
		return append(s, stream)
	case "outage":
		if i := rng.IntN(len(o.timers)); i > 0 && o.timers[i-1] < longestSeek {
			s = append(s, step{action: "wait", wait: o.timers[i-1]})
		}
		return slices.Concat(s, crash, o.input)
	}
	return slices.Concat(s, crash, o.input, r.script[o.next:].calm())
}

// scriptBefore returns a calm script that leads to an opening.
func (r *run) scriptBefore(o opening) script {
	s := r.script[:o.steps].calm()
	if o.waited > 2*stepTime {
		s = append(s, step{action: "wait", wait: o.waited - 2*stepTime})
	}
	return s
}

// calm returns a script without crashes, restarts and floods, whose waits have fixed lengths.
func (s script) calm() (calm script) {
	for _, x := range s {
		if !slices.Contains([]string{"checkpoint", "crash", "down", "restart", "flood-input", "flood-request"}, x.action) {
			x.limit = 0
			calm = append(calm, x)
		}
	}
	return calm
}

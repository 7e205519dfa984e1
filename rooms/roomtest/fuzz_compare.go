package roomtest

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// confirmations is how often a comparison must give the same result. A game without a journal may depend on the order of
// a map, which repeats with a probability of up to 7/8: the chance that both runs repeat so often is below 1 in 10^6.
const confirmations = 52

// compare plays a script that has a failover or an outage, with and without the crash. It returns the run without it,
// which has the findings of both.
func (g *fuzzer) compare(m mode, s script) *run {
	r, difference := g.compareOnce(m, s)
	if difference == nil {
		return r
	}
	for i := 0; i < confirmations && !m.adapts; i++ { // the shrinker confirms only its result
		again, repeated := g.compareOnce(m, s)
		if r.work += again.work; repeated == nil || repeated.text != difference.text {
			return r
		}
	}
	r.found(difference.name, "%s", difference.text)
	return r
}

func (g *fuzzer) compareOnce(m mode, s script) (_ *run, difference *failure) {
	r := g.play(&run{mode: mode{adapts: m.adapts, skipsRest: true, probes: true}}, s.steps())
	if r.failure != nil || r.trial.rt == nil {
		return r, nil
	}
	// viewsOf returns nil unless the run reaches the step in the same state.
	viewsOf := func(v variant) []view {
		other := g.play(&run{mode: mode{skipsRest: true, probes: true}, trial: trial{variant: v}}, r.script.steps())
		r.work, r.failure = r.work+other.work, other.failure
		if other.failure != nil || other.trial.rt == nil || len(r.trial.views[0].changesTo(other.trial.views[0])) > 0 {
			return nil
		}
		return other.trial.views
	}
	with, rt := viewsOf(crashed), r.trial.rt
	var changes []change
	advice := "Keep everything that the rules depend on in State, or rebuild it in Start, which must not start the game again. " +
		`Tag a field cbor:"-" if it may be lost.`
	switch {
	case with == nil:
	case r.trial.due.IsZero():
		changes = afterFailover(rt, r.trial.views, with)
	case len(r.trial.views[1].changesTo(with[1])) > 0:
		if early := viewsOf(crashedEarly); early != nil {
			changes = afterOutage(rt, r.trial.views[1], with[1], early[1])
			advice = "The host was down as a timer expired. The players kept their connections, and any input was sent in time."
		}
	}
	for _, c := range changes {
		if name := checkCrash.in(rt.kind.Name, c.field); !r.ignores(name) {
			return r, &failure{name: name, text: fmt.Sprintf("a crash alone changes the outcome in %s: %s is %s with the crash, and %s without it\n%s",
				rt.ID(), c.path, show(c.to), show(c.from), advice)}
		}
	}
	return r, nil
}

// afterFailover returns the first changes that a crash has caused, unless the game has reacted to it on purpose.
func afterFailover(rt *Room, without, with []view) []change {
	direct := without[1].changesTo(with[1])
	_, recovers := rt.Handler().(rooms.Recoverer)
	switch {
	case len(direct) == 0:
	case recovers:
		return nil
	case rt.actor.Ticks().On: // Start may stop what moves
		return slices.DeleteFunc(direct, func(c change) bool { return !c.decides() })
	default:
		return slices.DeleteFunc(direct, func(c change) bool { return !c.decides() && !c.overwrites() })
	}
	for i := 2; i < min(len(without), len(with)); i++ {
		if changes := without[i].changesTo(with[i]); len(changes) > 0 {
			return changes
		}
	}
	return nil
}

// afterOutage returns the changes that a crash causes only if a timer expires during it.
func afterOutage(rt *Room, without, with, early view) []change {
	byAnyCrash := without.changesTo(early)
	return slices.DeleteFunc(without.changesTo(with), func(c change) bool {
		related := func(other change) bool { return within(c.field, other.field) || within(other.field, c.field) }
		byTickTimes := rt.actor.Ticks().On && !c.decides() && c.from.Kind() != reflect.Bool
		return byTickTimes || c.isTime() || c.isRounding() || slices.ContainsFunc(byAnyCrash, related)
	})
}

func (v view) changesTo(other view) []change {
	changes := v.state.changesTo(other.state)
	add := func(path, field string, from, to any) {
		if from != to {
			changes = append(changes, change{path, field, reflect.ValueOf(from), reflect.ValueOf(to)})
		}
	}
	verdicts := map[bool]string{false: "accepted", true: "refused"}
	add("the input", "input", verdicts[v.refused], verdicts[other.refused])
	add("the number of members", "members", v.members, other.members)
	add("Closed", "closed", v.closed, other.closed)
	names := maps.Clone(v.timers)
	maps.Copy(names, other.timers)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		add(fmt.Sprintf("the timer %q", name), "timers", v.timer(name), other.timer(name))
	}
	return changes
}

// timer returns the time of a timer, or nil.
func (v view) timer(name string) any {
	if due, set := v.timers[name]; set {
		return due
	}
	return nil
}

var timeType = reflect.TypeFor[time.Time]()

// replaces reports whether both sides have a value of one type.
func (c change) replaces() bool {
	return c.from.IsValid() && c.to.IsValid() && c.from.Type() == c.to.Type()
}

// decides reports whether the change ends the game or a membership, or names another member, such as a winner.
func (c change) decides() bool {
	names := c.replaces() && c.to.Type() == reflect.TypeFor[rooms.MemberID]() && !c.to.IsZero()
	return names || c.field == "closed" || c.field == "members"
}

// overwrites reports whether the change replaces data. Counting a restart, adding a notice, clearing a flag and
// moving a deadline do not.
func (c change) overwrites() bool {
	bothSet := c.replaces() && !c.from.IsZero() && !c.to.IsZero()
	if !bothSet || c.isTime() {
		return false
	}
	countsStarts := numberOf(c.from) == 1 && numberOf(c.to) == 2
	return !countsStarts
}

// minTimestamp is the number from which a value counts as a Unix time, or a duration in nanoseconds.
const minTimestamp = 1e9

func (c change) isTime() bool {
	if !c.replaces() {
		return false
	}
	n := numberOf(c.from)
	return c.from.Type() == timeType || c.from.Type() == reflect.TypeFor[time.Duration]() || n >= minTimestamp
}

// isRounding reports whether a microsecond can explain the change of a float.
func (c change) isRounding() bool {
	return c.replaces() && c.from.CanFloat() && math.Abs(c.from.Float()-c.to.Float()) < 0.01
}

// numberOf returns 0 for a value that is not a number.
func numberOf(v reflect.Value) float64 {
	switch {
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	case v.CanFloat():
		return v.Float()
	}
	return 0
}

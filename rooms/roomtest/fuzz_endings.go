package roomtest

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Ticks use up the work of a random script within seconds, long before a match ends. An ending is a script that repeats
// the beginning of a random one, hurries (fuzz_sampling.go), waits, and lets the players act once more. Fuzz plays one for each
// timer that has never fired, or only after a far shorter time, and then a long one for each kind that ticks, whose match may have rounds or end in Tick.

const (
	// endingsWork is the limit for all endings. It pays for about 20 minutes of a small room with 60 ticks a second.
	endingsWork = 6 * fixedWork
	// A kind's long ending lasts this many times as long as its longest timer.
	maxRounds = 10
	// Without a timer, it has these limits.
	untimedWork = fixedWork
	untimedWait = 10 * time.Minute

	maxNamedTimers = 10
)

// timerName identifies the timers of a kind whose names differ only in numbers and users.
type timerName struct{ kind, name string }

// timerID tells apart the uses of a name by their lengths, because a game may time all its phases with one timer.
type timerID struct {
	timerName
	scale int // the bits of the length in seconds
}

// pendingTimer is a timer of a room in a run.
type pendingTimer struct {
	rt   *Room
	name string
	due  int64 // in Unix nanoseconds
}

func (id timerName) finding() finding { return checkUnreached.in(id.kind, "timer", id.name) }

var variableWord = regexp.MustCompile(`\b(` + strings.Join(users, "|") + `)\b|[0-9].*`)

func timerOf(rt *Room, name string) timerName {
	return timerName{rt.kind.Name, variableWord.ReplaceAllString(name, "*")}
}

// ending is the plan for such a script.
type ending struct {
	steps   script
	wait    time.Duration
	length  time.Duration // of the timer, from when the script first saw it
	members int           // of the room
	work    int           // estimated
}

// endings is what Fuzz knows about a game's timers.
type endings struct {
	fired   map[timerName]time.Duration // the greatest length
	timed   map[timerID]ending          // the cheapest for each timer
	untimed map[string]ending           // by kind
}

func newEndings() endings {
	return endings{fired: map[timerName]time.Duration{}, timed: map[timerID]ending{}, untimed: map[string]ending{}}
}

func (c *checks) waking(rt *Room) {
	for name, due := range rt.actor.Timers().Each {
		if due.After(rt.w.now) {
			return
		}
		fired, id := c.run.endings.fired, timerOf(rt, name)
		fired[id] = max(fired[id], c.run.timerLengths[pendingTimer{rt, name, due.UnixNano()}])
	}
}

// tested reports whether a timer of that name has fired after about as long a time, or a longer one.
func (e endings) tested(id timerID) bool {
	length, fired := e.fired[id.timerName]
	return fired && e.timed[id].length <= 2*length+time.Second
}

// lengthOf returns how far away a timer was when the run first saw it.
func (r *run) lengthOf(t pendingTimer) time.Duration {
	if r.timerLengths == nil {
		r.timerLengths = map[pendingTimer]time.Duration{}
	}
	r.timerLengths[t] = max(r.timerLengths[t], time.Unix(0, t.due).Sub(r.w.now))
	return r.timerLengths[t]
}

// noteEndings records the endings that could follow the last step. Those with players in the room are preferred, up to two.
func (r *run) noteEndings() {
	if r.probes || r.adapts {
		return
	}
	perSecond := r.secondCost()
	for _, rt := range r.w.rooms {
		if !rt.running() {
			continue
		}
		e := ending{steps: slices.Clip(r.script), members: min(rt.Len(), 2)}
		for name, due := range rt.actor.Timers().Each {
			e.wait, e.length = max(0, due.Sub(r.w.now)), r.lengthOf(pendingTimer{rt, name, due.UnixNano()})
			id := timerID{timerOf(rt, name), bits.Len64(uint64(e.length / time.Second))}
			e.work = r.work + int(e.wait.Seconds()*float64(perSecond))
			if known, ok := r.endings.timed[id]; !ok || cmp.Or(known.members-e.members, e.work-known.work) < 0 {
				r.endings.timed[id] = e
			}
		}
		// After more steps, a match is more likely to have begun.
		known := r.endings.untimed[rt.kind.Name]
		if rt.actor.Ticks().On && !r.hurries && cmp.Or(known.members-e.members, len(known.steps)-len(e.steps)) < 0 {
			r.endings.untimed[rt.kind.Name] = ending{steps: e.steps, members: e.members, wait: untimedWait}
		}
	}
}

// secondCost returns the least work of a second in a script that hurries.
func (r *run) secondCost() (work int) {
	for _, rt := range r.w.rooms {
		if rt.running() && rt.actor.Ticks().On {
			work += rt.kind.TickRate + int(time.Second/sampleEvery)*r.checks.updateCost(rt)
		}
	}
	return work
}

// unfired returns the timers that were set but are not tested, the cheapest first.
func (g *fuzzer) unfired() []timerID {
	timed := g.endings.timed
	all := slices.SortedFunc(maps.Keys(timed), func(a, b timerID) int {
		return cmp.Or(timed[a].work-timed[b].work, cmp.Compare(a.finding(), b.finding()), a.scale-b.scale)
	})
	return slices.DeleteFunc(all, func(id timerID) bool { return g.endings.tested(id) || g.ignores(id.finding()) })
}

// playEndings plays endings within a limit of work. An ending may set further timers. It returns false if Fuzz must end.
func (g *fuzzer) playEndings(limit int) bool {
	g.t.Helper()
	play := func(e ending, most int) bool {
		g.t.Helper()
		r := g.playEnding(e, most)
		if limit -= r.work; r.failure != nil {
			g.failWith(r.script, r.failure)
			return false
		}
		return true
	}
	tried, longest := map[timerID]bool{}, map[string]ending{}
	for {
		left := slices.DeleteFunc(g.unfired(), func(id timerID) bool { return tried[id] || g.endings.timed[id].work >= limit })
		if len(left) == 0 {
			break
		}
		id, e := left[0], g.endings.timed[left[0]]
		if tried[id] = true; !play(e, limit) {
			return false
		}
		if e.length > longest[id.kind].length {
			longest[id.kind] = e
		}
	}
	ticking := maps.Clone(g.endings.untimed)
	share := limit / max(1, len(ticking))
	for _, kind := range slices.Sorted(maps.Keys(ticking)) {
		e, most := ticking[kind], min(share, untimedWork/len(ticking))
		if round, ok := longest[kind]; ok {
			e, most = round, share
			e.wait = maxRounds * e.length
		}
		if most > 0 && !play(e, most) {
			return false
		}
	}
	return true
}

// aftermath is what players do at the end of an ending.
var aftermath = append(slices.Repeat([]string{"send"}, 16), "leave", "send", "leave", "send")

// playEnding waits a second longer than planned, for the messages that a timer sends.
func (g *fuzzer) playEnding(e ending, maxWork int) *run {
	s := slices.Clone(e.steps)
	if !slices.ContainsFunc(s, step.hurries) {
		s = append(s, step{action: "hurry"})
	}
	s = append(s, step{action: "wait", wait: e.wait.Round(time.Millisecond) + time.Second})
	x := &explorer{run: &run{mode: mode{maxWork: maxWork}}, rng: rand.New(rand.NewPCG(uint64(e.wait), 4)), users: users, oddEvery: 30}
	return g.play(x.run, func() (step, bool) {
		switch n := len(x.script); {
		case n < len(s):
			return s[n], true
		case n < len(s)+len(aftermath):
			return x.ofMember(step{action: aftermath[n-len(s)], user: pick(x.rng, users)}), true
		}
		return step{}, false
	})
}

// isLibrary reports whether a kind's handler belongs to one of Limpet's own packages.
func (g *fuzzer) isLibrary(kind string) bool {
	return slices.ContainsFunc(g.Kinds, func(k rooms.Kind) bool {
		return k.Name == kind && runtimeFunction.MatchString(reflect.Indirect(reflect.ValueOf(k.New())).Type().PkgPath()+".")
	})
}

// warnOfTimers names the game's timers that have never fired. It fails no test, because a game may always stop a timer in time.
func (g *fuzzer) warnOfTimers() {
	g.t.Helper()
	named := map[timerName]bool{}
	unfired := slices.DeleteFunc(g.unfired(), func(id timerID) (repeated bool) {
		repeated, named[id.timerName] = named[id.timerName], true
		return repeated || g.isLibrary(id.kind)
	})
	if len(unfired) == 0 {
		return
	}
	var lines strings.Builder
	for _, id := range unfired[:min(len(unfired), maxNamedTimers)] {
		fmt.Fprintf(&lines, "\t%q: it was %v away\n", id.finding(), g.endings.timed[id].wait.Round(time.Second))
	}
	if more := len(unfired) - maxNamedTimers; more > 0 {
		fmt.Fprintf(&lines, "\tand %d more\n", more)
	}
	warn(g.t, fmt.Sprintf("these timers never fired, so what they do is untested:\n\n%s\nGive Fuzz more time with %s=1m, wait for them in a script in %s, "+
		"or add them to Game.Ignore, with the reason.", &lines, fuzzVariable, scriptDir(g.t)))
}

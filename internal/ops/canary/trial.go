package canary

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/callstats"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// Limits of the time between two readings.
const (
	MinPeriod = time.Second
	MaxPeriod = 5 * time.Second
)

// MinDuration is the duration of the shortest trial that can find a regression.
const MinDuration = badPeriods * MinPeriod

// Period returns the time between the readings of a trial that lasts d.
func Period(d time.Duration) time.Duration { return min(max(d/6, MinPeriod), MaxPeriod) }

// A kind regresses if it is slow in badPeriods of its last lastPeriods periods. It is slow if a figure exceeds the reference
// both by a factor and by a margin, so that neither a game that always lags a little nor one that never does is rejected
// for a change that players do not feel.
const (
	badPeriods, lastPeriods = 3, 5

	skipFactor, skipMargin = 2, 0.05
	lagFactor, lagMargin   = 3, 25 * time.Millisecond
)

// assumedPace is the reference for a kind without one: it is new, or hosts of an older release ran it.
var assumedPace = pace{skipped: 0.1, lag: 75 * time.Millisecond}

// Trial compares one host with its own past and with other hosts. It is not safe for concurrent use.
type Trial struct {
	past []span // with the previous build: shortly before the rollout, and since its start

	last    reading
	slow    map[string]uint64 // by kind, a bit for each period with a figure; the lowest is the latest
	periods int
	busy    int // periods in which the machine explained a slow kind
}

// reading holds the vitals of the canary and, by name, of hosts with the previous build.
type reading struct {
	own    *api.Vitals
	others map[string]*api.Vitals
}

// NewTrial returns a trial of a host.
func NewTrial(b api.Baseline) *Trial {
	return &Trial{past: []span{between(b.Earlier, b.Later), between(&api.Vitals{}, b.Later)}, slow: map[string]uint64{}}
}

// Add adds simultaneous readings of the canary and of other hosts. Call it once per [Period]. It returns the kinds that
// are slow.
func (t *Trial) Add(own *api.Vitals, others map[string]*api.Vitals) []judge.Finding {
	last := t.last
	t.last = reading{own, others}
	if own == nil || last.own == nil {
		return nil
	}
	var peers []span
	for name, v := range others {
		peers = append(peers, between(last.others[name], v))
	}
	return t.checkPace(between(last.own, own), peers)
}

// Busy reports whether the trial is inconclusive, because the machine was short of CPU while rooms were slow.
func (t *Trial) Busy() bool { return t.busy*3 > t.periods }

func (t *Trial) checkPace(now span, peers []span) (found []judge.Finding) {
	t.periods++
	excused := false
	for _, kind := range slices.Sorted(maps.Keys(now.kinds)) {
		is := now.kinds[kind]
		if is == unknownPace {
			continue
		}
		past, others := worse(t.past[0].paceOf(kind), t.past[1].paceOf(kind)), medianPace(peers, kind)
		symptom := slower(is, past, others)
		if symptom != "" && t.starved(now, is) {
			excused = true
			continue
		}
		t.slow[kind] <<= 1
		if symptom == "" {
			continue
		}
		if t.slow[kind]++; bits.OnesCount64(t.slow[kind]&(1<<lastPeriods-1)) >= badPeriods {
			slowest := callstats.Slowest(nil, t.last.own.Calls, kind)
			found = append(found, judge.New(api.Slow, kind, fmt.Sprintf("rooms of kind %s %s%s", kind, symptom, slowest)))
		}
	}
	if excused {
		t.busy++
	}
	return found
}

// slower describes how a pace is worse than both references, or returns "".
func slower(is, past, others pace) string {
	usual := worse(past, others)
	if usual.skipped < 0 {
		usual.skipped = assumedPace.skipped
	}
	if usual.lag < 0 {
		usual.lag = assumedPace.lag
	}
	switch {
	case is.skipped > usual.skipped*skipFactor+skipMargin:
		percent := func(f float64) string { return fmt.Sprintf("%.0f%%", 100*f) }
		return "skip " + percent(is.skipped) + " of their ticks" + references(past.skipped, others.skipped, percent)
	case is.lag > usual.lag*lagFactor+lagMargin:
		ms := func(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }
		return "lag by " + ms(is.lag) + references(past.lag, others.lag, ms)
	}
	return ""
}

// references formats the figures that are known.
func references[T float64 | time.Duration](past, others T, format func(T) string) string {
	var known []string
	if past >= 0 {
		known = append(known, "before: "+format(past))
	}
	if others >= 0 {
		known = append(known, "other hosts: "+format(others))
	}
	if known == nil {
		return ""
	}
	return " (" + strings.Join(known, "; ") + ")"
}

// medianPace returns the lower median of each figure, so that one overloaded host does not hide a regression.
func medianPace(peers []span, kind string) pace {
	var skipped []float64
	var lags []time.Duration
	for _, s := range peers {
		p := s.paceOf(kind)
		skipped, lags = append(skipped, p.skipped), append(lags, p.lag)
	}
	return pace{median(skipped), median(lags)}
}

// median returns the lower median of the values that are not negative, or -1.
func median[T float64 | time.Duration](all []T) T {
	if all = slices.DeleteFunc(all, func(v T) bool { return v < 0 }); len(all) == 0 {
		return -1
	}
	slices.Sort(all)
	return all[(len(all)-1)/2]
}

// starved reports whether a shortage of CPU explains a slow pace, and the build has not caused that shortage. Noise that
// begins with the rollout, on the canary's machine alone, shows in neither reference.
func (t *Trial) starved(now span, is pace) bool {
	const (
		minStalled = 0.05 // of the time
		minUsed    = 0.15 // of a core; a process that uses less waits no longer than its timer probe
		costlier   = 3    // times the previous CPU time per tick
	)
	used := now.cpu >= minUsed*now.seconds
	stalled := now.stalled >= max(minStalled, is.skipped/2)*now.seconds
	if !stalled && (!used || now.waited < now.cpu/4) {
		return false
	}
	var was float64
	for _, s := range t.past {
		if s.work >= minEvents {
			was = max(was, s.cpu/float64(s.work))
		}
	}
	return !used || was == 0 || now.cpu <= costlier*was*float64(now.work)
}

package canary

import (
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// span is what a host did between two readings.
type span struct {
	seconds, cpu, waited, stalled float64
	work                          int64 // ticks, or wake-ups of rooms that do not tick
	kinds                         map[string]pace
}

// pace is how well the rooms of a kind kept their schedule. A figure is negative if there were too few events for it.
type pace struct {
	skipped float64 // the fraction of ticks
	lag     time.Duration
}

var unknownPace = pace{-1, -1}

// minEvents is the number of ticks or wake-ups from which a figure counts.
const minEvents = 10

// between returns the span between two readings, which is empty unless both are of one program.
func between(from, to *api.Vitals) span {
	if from == nil || to == nil || to.Seconds <= from.Seconds {
		return span{}
	}
	s := span{seconds: to.Seconds - from.Seconds, cpu: to.CPUSeconds - from.CPUSeconds, waited: to.WaitedSeconds - from.WaitedSeconds,
		stalled: to.StalledSeconds - from.StalledSeconds, kinds: map[string]pace{}}
	was := map[string]api.KindVitals{}
	for _, k := range from.Kinds {
		was[k.Kind] = k
	}
	for _, k := range to.Kinds {
		w, p := was[k.Kind], unknownPace
		ticks, skipped, wakeups := k.Ticks-w.Ticks, k.Skipped-w.Skipped, k.Wakeups-w.Wakeups
		if min(ticks, skipped, wakeups) < 0 { // an isolated kind's process has restarted
			continue
		}
		if ticks+skipped >= minEvents {
			p.skipped = float64(skipped) / float64(ticks+skipped)
		}
		if wakeups >= minEvents {
			p.lag = time.Duration((k.LateSeconds - w.LateSeconds) / float64(wakeups) * float64(time.Second))
		}
		s.kinds[k.Kind], s.work = p, s.work+max(ticks, wakeups)
	}
	return s
}

func (s span) paceOf(kind string) pace {
	if p, ok := s.kinds[kind]; ok {
		return p
	}
	return unknownPace
}

// worse returns the worse of each figure.
func worse(a, b pace) pace { return pace{max(a.skipped, b.skipped), max(a.lag, b.lag)} }

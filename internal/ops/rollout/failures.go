package rollout

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// failing returns an error if the rooms of a host whose state is s fail clearly more often than with the previous build.
func (r *run) failing(name string, s api.RestartState) error {
	f, tolerated := s.Failures, int64(r.Tolerate)
	if s.Vitals != nil {
		// Rare events vary by the square root of their number, and the rarest may happen at once.
		usual := r.usualFailures(name) * max(1, s.Vitals.Seconds)
		tolerated += int64(math.Ceil(2*usual+3*math.Sqrt(usual))) + r.lonePanics(s.Vitals)
	}
	// Earlier panics do not excuse rooms that no longer load.
	failedToLoad := func(n api.NodeReport) bool { return r.plans[n.Name].Failures.Loads > 0 }
	stoppedLoading := f.Loads > int64(r.Tolerate) && !slices.ContainsFunc(r.cluster.Hosts, failedToLoad)
	if f.Total() <= tolerated && !stoppedLoading {
		return nil
	}
	var causes []string
	for _, c := range judge.NewTable(cmp.Or(s.Vitals, new(api.Vitals)).Counts).Sorted() {
		if c.Event == callstats.RoomFailed {
			causes = append(causes, fmt.Sprintf("%s of kind %s %s: %q", counted(int(c.Events), "room"), c.Kind, c.Of, c.Text))
		}
	}
	if causes != nil {
		return fmt.Errorf("build %s is failing: %s", s.Build, strings.Join(causes, "; "))
	}
	return fmt.Errorf("build %s is failing: %d rooms did not load or start, %d failed in room code, %d callbacks "+
		"hung, %d rooms could not be saved", s.Build, f.Loads, f.Panics, f.Stuck, f.Refused)
}

// lonePanics counts the panics that say nothing about a build: those in the actions of one or two players, who may have
// found an old bug. That is no excuse if the handler used to work, and has not worked once with the new build.
func (r *run) lonePanics(v *api.Vitals) (n int64) {
	othersHadTime := v.Age() >= min(settleTime, r.Canary)
	for _, c := range v.Counts {
		if c.Event != callstats.Panicked || c.Events-c.Repeats >= judge.SeveralPlayers {
			continue
		}
		calls := callstats.Topic{Kind: c.Kind, Event: callstats.Errors, Of: c.Of}
		stoppedWorking := othersHadTime && judge.NewTable(v.Counts)[calls].Others == 0 && r.usedToWork(calls)
		if !stoppedWorking {
			n += c.Events
		}
	}
	return n
}

// usedToWork reports whether any host has had a successful call of a handler before the rollout.
func (r *run) usedToWork(calls callstats.Topic) bool {
	for _, plan := range r.plans {
		if v := plan.Vitals; v != nil && judge.NewTable(v.Counts, v.Inherited)[calls].Others > 0 {
			return true
		}
	}
	return false
}

// usualFailures returns the failures per second with the previous build: on a host, or on the average one if that is more.
func (r *run) usualFailures(name string) float64 {
	var own, failures, seconds float64
	for _, n := range r.cluster.Hosts {
		if plan := r.plans[n.Name]; changes(plan) {
			count, up := float64(plan.Failures.Total()), max(1, float64(n.UpMS)/1000)
			if failures, seconds = failures+count, seconds+up; n.Name == name {
				own = count / up
			}
		}
	}
	return max(own, failures/max(1, seconds))
}

package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/canary"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

const (
	maxUndecided  = 3 // trials without a verdict, per rollout
	maxPeers      = 3 // hosts with which a canary is compared
	maxCandidates = 8 // hosts that are asked for their rooms, to find a canary or its peers
	canaryPoll    = canary.MinPeriod
	canaryWarmUp  = time.Second // at least; rooms catch up after a handover
)

// canaries runs the trials of a rollout. The host with the fullest room is the first canary. A later host is one too if it
// runs other kinds, or much fuller rooms of a kind. A nil *canaries runs none.
type canaries struct {
	*run
	before    map[string]*api.Vitals // by host, one period after its plan
	waiting   []string               // hosts that are on trial, and have not restarted yet
	outside   []string               // some hosts with the previous build that are not part of the rollout
	upgraded  []string               // hosts that have got a new build, and are no canaries
	passed    []*watched
	undecided int
	problems  []api.Problem // before the rollout

	trialFor  time.Duration
	compared  map[string]int          // by kind, the members of the fullest room that a canary has had
	restarted []*watched              // the hosts that have got a new build
	peerPast  map[string]*judge.Watch // by host, what has happened meanwhile with the previous build
}

// newCanaries returns nil if no trial is possible or wanted. Otherwise it measures how the hosts do with their current
// builds, and moves the best canary to the front.
func (r *run) newCanaries(ctx context.Context, hosts []api.NodeReport) (*canaries, error) {
	c := &canaries{run: r, before: map[string]*api.Vitals{}, trialFor: r.trialTime(), compared: map[string]int{}, peerPast: map[string]*judge.Watch{}}
	first, most := 0, []int{-1}
	for i, n := range hosts {
		plan := r.plans[n.Name]
		if !onTrial(plan) {
			continue
		}
		c.waiting = append(c.waiting, n.Name)
		doubt := 0
		if halt := haltOf(plan); halt != nil { // its players already have a build in doubt
			doubt = 1 + min(1, len(halt.Reason))
		}
		rank := []int{doubt, r.cluster.Fullest(n.Name, ""), len(plan.Vitals.LiveKinds()), min(1, n.RoomCount)}
		if slices.Compare(rank, most) > 0 {
			first, most = i, rank
		}
	}
	if r.Canary < canary.MinDuration || len(c.waiting) == 0 {
		return nil, nil
	}
	if !slices.ContainsFunc(r.cluster.Hosts, func(n api.NodeReport) bool { return n.RoomCount > 0 }) {
		r.report("no rooms are running, so there is no canary")
		return nil, nil
	}
	best := hosts[first]
	copy(hosts[1:], hosts[:first])
	hosts[0] = best
	if err := wait(ctx, canary.Period(r.Canary)); err != nil {
		return nil, err
	}
	for _, n := range namedNodes(r.cluster.Hosts, nil) {
		if _, planned := r.plans[n.Name]; !planned && n.Build == goodBuild(r.plans[best.Name]) && len(c.outside) < maxCandidates {
			c.outside = append(c.outside, n.Name)
		}
	}
	c.before = c.vitals(ctx, slices.Concat(c.waiting, c.outside))
	h, _ := admin.GetHealth.Call(ctx, r.client, admin.Nothing{}) // without it, no problem is excused
	c.problems = h.Problems
	return c, nil
}

// fewPlayers is the number of connections below which a cluster is quiet.
const fewPlayers = 10

// trialTime returns how long a canary holds up the other hosts. The wait spares their players a bad build, so in a quiet cluster
// it ends as soon as all of the judge's rules have applied. awaitVerdict makes up for the rest.
func (r *run) trialTime() time.Duration {
	players := 0
	for _, g := range r.cluster.Gateways {
		players += g.Connections
	}
	if r.ShortWhenQuiet && players < fewPlayers {
		return min(r.Canary, judge.SettleTime)
	}
	return r.Canary
}

// changes reports whether a plan has another build.
func changes(plan api.RestartState) bool { return plan.Next != nil && plan.Next.Build != plan.Build }

// vitals returns the vitals of those hosts that respond.
func (c *canaries) vitals(ctx context.Context, hosts []string) map[string]*api.Vitals {
	all := map[string]*api.Vitals{}
	for _, name := range hosts {
		ask, cancel := context.WithTimeout(ctx, canary.MinPeriod)
		if s, err := c.state(ask, name); err == nil {
			all[name] = s.Vitals
		}
		cancel()
	}
	return all
}

// rollHost upgrades a host and monitors it. If that halts the rollout, it returns the name of the host at fault.
func (r *run) rollHost(ctx context.Context, c *canaries, name string) (string, error) {
	if c == nil {
		_, err := r.rollInPlace(ctx, name, "")
		return name, err
	}
	s, err := r.upgrade(ctx, name)
	if err != nil {
		return name, err
	}
	if i := slices.Index(c.waiting, name); i >= 0 {
		c.waiting, c.upgraded = slices.Delete(c.waiting, i, i+1), append(c.upgraded, name)
		c.watchHost(name, s)
	}
	if _, err = r.watch(ctx, name, s, "", min(max(r.WatchFor, canaryWarmUp), DefaultWatch)); err != nil {
		return name, err
	}
	rest := time.Now().Add(r.WatchFor - DefaultWatch)
	if at, err := c.follow(ctx); err != nil {
		return at, err
	}
	if r.WatchFor > DefaultWatch {
		if s, err = r.nextState(ctx, name, s); err == nil {
			_, err = r.watch(ctx, name, s, "", time.Until(rest))
		}
	}
	return name, err
}

// checkAll judges some hosts, and returns the name of the first that fails.
func (c *canaries) checkAll(ctx context.Context, hosts []*watched) (at string, err error) {
	for _, w := range hosts {
		if s, err := c.state(ctx, w.name); err == nil {
			if err := c.judgeHost(w, s); err != nil {
				return w.name, err
			}
		}
	}
	return "", nil
}

// monitored returns the hosts that are judged while the rollout goes on: the canaries, and the last ones to restart.
func (c *canaries) monitored() []*watched {
	latest := c.restarted[max(0, len(c.restarted)-maxCandidates):]
	earlier := slices.DeleteFunc(slices.Clone(c.passed), func(w *watched) bool { return slices.Contains(latest, w) })
	return append(earlier, latest...)
}

// follow checks the earlier hosts after a host's upgrade, and runs a trial if one is due.
func (c *canaries) follow(ctx context.Context) (at string, err error) {
	c.readPeers(ctx, c.peers(nil))
	if at, err := c.checkAll(ctx, c.monitored()); err != nil {
		return at, err
	}
	// The rooms of isolated kinds leave a host that restarts, and so reach the new build on an earlier one.
	for i := len(c.upgraded) - 1; i >= max(0, len(c.upgraded)-maxCandidates) && c.undecided < maxUndecided; i-- {
		host := c.upgraded[i]
		s, err := c.state(ctx, host)
		if err == nil && slices.ContainsFunc(s.Vitals.LiveKinds(), func(kind string) bool { return c.isUntried(host, kind) }) {
			c.upgraded = slices.Delete(c.upgraded, i, i+1)
			if at, err := c.try(ctx, host, s); err != nil {
				return at, err
			}
			break
		}
	}
	return c.checkHealth(ctx)
}

// isUntried reports whether no canary has had rooms of a kind that are about as full as a host's.
func (c *canaries) isUntried(host, kind string) bool {
	members, ok := c.compared[kind]
	return !ok || c.cluster.Fullest(host, kind) > 2*members+2
}

// try runs the trial of a host whose state is s. If that halts the rollout, it returns the name of the host at fault.
func (c *canaries) try(ctx context.Context, name string, s api.RestartState) (at string, err error) {
	w, began := c.watchedHost(name), time.Now()
	kinds := s.Vitals.LiveKinds()
	peers := c.peers(kinds)
	with := "its own past"
	if len(peers) > 0 && c.baseline(name) == (api.Baseline{}) {
		with = strings.Join(peers, ", ")
	} else if len(peers) > 0 {
		with += " and with " + strings.Join(peers, ", ")
	}
	trialFor := c.trialFor
	if c.ShortWhenQuiet && len(c.passed) > 0 { // the first canary shows the faults that need time
		trialFor = min(trialFor, judge.SettleTime)
	}
	c.report.linef("%s is the canary: comparing it with %s for %s", name, with, trialFor)
	trial := canary.NewTrial(c.baseline(name))
	period, end := canary.Period(trialFor), began.Add(trialFor)
	for due, seen := began, began; !due.After(end); {
		var err error
		s, err = c.state(ctx, name)
		switch now := time.Now(); {
		case err != nil && now.Sub(seen) > clusterTimeout:
			return name, fmt.Errorf("%s is unreachable: %w", name, err)
		case err == nil:
			seen = now
			if err := c.checkFailures(w, s); err != nil {
				return name, err
			}
			if now.Before(due) {
				break
			}
			if due = due.Add(period); due.Before(now) { // after a silence
				due = now.Add(period)
			}
			if err := c.judgeHost(w, s, trial.Add(s.Vitals, c.readPeers(ctx, peers))...); err != nil {
				return name, err
			}
			if at, err := c.checkAll(ctx, c.monitored()); err != nil {
				return at, err
			}
			if at, err := c.checkHealth(ctx); err != nil {
				return at, err
			}
		}
		pause := canaryPoll
		if err == nil {
			pause = min(pause, time.Until(due))
		}
		if err := wait(ctx, pause); err != nil {
			return name, err
		}
	}
	c.passed = append(c.passed, w)
	if trial.Busy() {
		c.undecided++
		c.report.linef("no verdict on %s: its rooms lagged, but its machine was short of CPU", name)
		return "", nil
	}
	for _, kind := range kinds {
		c.compared[kind] = max(c.compared[kind], c.cluster.Fullest(name, kind))
	}
	c.report.linef("%s shows no regression in rooms of kind %s", name, strings.Join(kinds, ", "))
	return "", nil
}

// peers returns some hosts that still have the previous build, and run one of the kinds, if any are given.
func (c *canaries) peers(kinds []string) (names []string) {
	for _, name := range slices.Concat(c.waiting, c.outside) {
		shared := kinds == nil || slices.ContainsFunc(c.before[name].LiveKinds(), func(kind string) bool { return slices.Contains(kinds, kind) })
		if shared && haltOf(c.plans[name]) == nil && len(names) < maxPeers {
			names = append(names, name)
		}
	}
	return names
}

// checkFailures returns an error if a canary has crashed, or if its rooms fail more often than with the previous build.
func (c *canaries) checkFailures(w *watched, s api.RestartState) error {
	if s.Node != w.node {
		return errCrashed(w.name)
	}
	return cmp.Or(c.failing(w.name, s), c.losing(w.before, s))
}

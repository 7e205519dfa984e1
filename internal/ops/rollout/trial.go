package rollout

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

const (
	// settleTime is how long a host's health checks may need to report what its build does.
	settleTime = 30 * time.Second
	// confirmTime is how much later than the canary another host may report a problem that has a common cause.
	confirmTime = 10 * time.Second
	trialPoll   = time.Second
	fewPlayers  = 10 // connections below which a cluster is quiet
	maxWatched  = 8  // hosts that are polled besides the canary, until the trial's last check
)

// A trial watches the hosts that have got the new build. It fails if one crashes, if its rooms fail or lose data, or if the
// cluster's health verdict gets a problem that only those hosts have.
type trial struct {
	*run
	length   time.Duration // 0 if only each host's own restart is watched
	excused  []api.Problem // those that the previous build has had too
	upgraded []upgradedHost
}

type upgradedHost struct {
	name, node string
	since      time.Time
}

// newTrial moves the best canary to the front of hosts. That is one which an interrupted rollout has left on trial, or else the
// host with the fullest room.
func (r *run) newTrial(ctx context.Context, hosts []api.NodeReport) *trial {
	t := &trial{run: r}
	if r.Canary == 0 || !slices.ContainsFunc(hosts, func(n api.NodeReport) bool { return isUntried(r.plans[n.Name]) }) {
		return t
	}
	now, err := admin.GetCluster.Call(ctx, r.client, api.ClusterRequest{Rooms: 1}) // a rehearsal may have taken minutes
	if err != nil || len(now.Missing) > 0 {
		now = r.cluster
	}
	if countRooms(now.Hosts) == 0 {
		r.report("no rooms are running, so there is no canary")
		return t
	}
	rank := func(n api.NodeReport) int {
		switch plan := r.plans[n.Name]; {
		case changes(plan):
			return now.Fullest(n.Name, "") + min(1, countRooms(namedNodes(now.Hosts, []string{n.Name})))
		case isUntried(plan):
			return math.MaxInt
		}
		return -1
	}
	slices.SortStableFunc(hosts, func(a, b api.NodeReport) int { return cmp.Compare(rank(b), rank(a)) })
	h, _ := admin.GetHealth.Call(ctx, r.client, admin.Nothing{}) // without it, no problem is excused
	t.length, t.excused = r.Canary, slices.DeleteFunc(h.Problems, func(p api.Problem) bool {
		return !slices.ContainsFunc(p.Nodes, t.hasPreviousBuild)
	})
	return t
}

// isUntried reports whether a plan's build is new to its node, or still on trial there.
func isUntried(plan api.RestartState) bool { return changes(plan) || isResumed(plan) }

// isResumed reports whether a node already has the build of its plan, from a rollout that was interrupted before its verdict.
func isResumed(plan api.RestartState) bool {
	return plan.Next != nil && !changes(plan) && plan.Change != nil && plan.Change.OnTrial
}

// changes reports whether a plan has another build.
func changes(plan api.RestartState) bool {
	return plan.Next != nil && (plan.Next.Build != plan.Build || plan.Rebuilt)
}

// rollHost upgrades a host and watches it. If that halts the rollout, it returns the name of the host at fault.
func (t *trial) rollHost(ctx context.Context, name string) (at string, err error) {
	s, err := t.rollInPlace(ctx, name, "")
	if err != nil || t.length == 0 {
		return name, err
	}
	t.upgraded = append(t.upgraded, upgradedHost{name, s.Node, time.Now().Add(-t.WatchFor)})
	if len(t.upgraded) > 1 {
		return t.check(ctx, t.watched())
	}
	alone := t.canaryTime()
	t.report.linef("%s is the canary for %s", name, alone)
	return t.monitor(ctx, t.upgraded[0].since.Add(alone))
}

// canaryTime returns how long the canary holds up the other hosts. That spares their players a bad build, so it is short in a
// quiet cluster.
func (t *trial) canaryTime() time.Duration {
	players := 0
	for _, g := range t.cluster.Gateways {
		players += g.Connections
	}
	if t.ShortWhenQuiet && players < fewPlayers {
		return min(t.length, settleTime)
	}
	return t.length
}

// finish watches until the canary has run for the trial's length, and the last host for long enough to tell.
func (t *trial) finish(ctx context.Context) (at string, err error) {
	if t.length == 0 {
		return "", nil
	}
	first, last := t.upgraded[0], t.upgraded[len(t.upgraded)-1]
	left := max(time.Until(first.since.Add(t.length)), time.Until(last.since.Add(min(t.length, settleTime))))
	if left >= time.Second {
		t.report.linef("monitoring the cluster's health for %s", left.Round(time.Second))
	}
	if at, err := t.monitor(ctx, time.Now().Add(left)); err != nil {
		return at, err
	}
	return t.check(ctx, t.upgraded)
}

func (t *trial) monitor(ctx context.Context, until time.Time) (at string, err error) {
	for {
		if at, err := t.check(ctx, t.watched()); err != nil || !time.Now().Before(until) {
			return at, err
		}
		if err := wait(ctx, min(trialPoll, time.Until(until))); err != nil {
			return t.upgraded[0].name, err
		}
	}
}

// watched returns the canary, and the last hosts to restart.
func (t *trial) watched() []upgradedHost {
	return slices.Concat(t.upgraded[:1], t.upgraded[max(1, len(t.upgraded)-maxWatched):])
}

// check returns an error, and the host at fault, if some hosts or the cluster's health speak against the build.
func (t *trial) check(ctx context.Context, hosts []upgradedHost) (at string, err error) {
	for _, h := range hosts {
		s, err := t.nextState(ctx, h.name, h.node)
		if err == nil {
			err = cmp.Or(t.failing(h.name, s), t.losing(t.plans[h.name], s))
		}
		if err != nil {
			return h.name, err
		}
	}
	if at, err = t.checkHealth(ctx); err == nil {
		return "", nil
	}
	if err := wait(ctx, confirmTime); err != nil {
		return at, err
	}
	return t.checkHealth(ctx)
}

func (t *trial) checkHealth(ctx context.Context) (at string, err error) {
	h, _ := admin.GetHealth.Call(ctx, t.client, admin.Nothing{}) // reportHealth reports an error that lasts
	for _, p := range h.Problems {
		// A host is listed for a single undecodable input, so that excuses nothing for long.
		if slices.ContainsFunc(p.Nodes, t.hasPreviousBuild) && p.Code != health.InputsUndecodable.Code {
			t.excused = append(t.excused, p)
		}
	}
	for _, p := range h.Problems {
		if err := t.checkFindings(t.findingsOf(p)); err != nil {
			return hostOf(p.Nodes[0]), err
		}
	}
	return "", nil
}

// findingsOf returns the findings for a problem, if it is one that halts a rollout and the new build has brought it.
func (t *trial) findingsOf(p api.Problem) (found []judge.Finding) {
	event, halts := eventOf(p)
	if !halts || len(p.Nodes) == 0 || slices.ContainsFunc(p.Nodes, t.hasPreviousBuild) {
		return nil
	}
	kinds := p.Kinds
	if len(kinds) == 0 { // HTTP routes
		kinds = []string{""}
	}
	for _, kind := range kinds {
		hadIt := func(was api.Problem) bool {
			return was.Code == p.Code && (kind == "" || slices.Contains(was.Kinds, kind))
		}
		if !slices.ContainsFunc(t.excused, hadIt) {
			found = append(found, judge.New(event, kind, describeProblem(p)))
		}
	}
	return found
}

// eventOf returns the event of a problem that can halt a rollout. Lag counts only if the rooms' own work makes them unplayable,
// because a busy machine says nothing about a build.
func eventOf(p api.Problem) (_ callstats.EventType, halts bool) {
	switch p.Code {
	case health.HandlersFail.Code:
		return callstats.Errors, true
	case health.InputsUndecodable.Code:
		return callstats.Undecodable, true
	case health.CodeSlow.Code, health.StateLarge.Code:
		return api.Slow, p.Severity == api.Critical
	}
	return "", false
}

func (t *trial) hasPreviousBuild(node string) bool {
	name := hostOf(node)
	return !isResumed(t.plans[name]) && !slices.ContainsFunc(t.upgraded, func(h upgradedHost) bool { return h.name == name })
}

func describeProblem(p api.Problem) string {
	return p.Title + ": " + display.Printable(cmp.Or(p.Detail, strings.Join(p.Nodes, ", ")))
}

// reportHealth reports the problems that began with the new build without halting the rollout, and the verdict.
func (t *trial) reportHealth(ctx context.Context) {
	if t.length == 0 {
		return
	}
	h, err := admin.GetHealth.Call(ctx, t.client, admin.Nothing{})
	if err != nil {
		t.report.linef("warning: the cluster's health is unknown: %v", err)
		return
	}
	for _, p := range slices.Concat(h.Problems, h.Hints) {
		if p.After != nil {
			t.report.linef("warning: %s", describeProblem(p))
		}
	}
	t.report.linef("health: %s", h.Summary)
}

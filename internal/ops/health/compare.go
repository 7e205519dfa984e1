package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file finds the problems that only a comparison of several nodes reveals.

const viewSettleTime = 30 * time.Second // how long a view must be stable before a difference counts

// compareViews finds nodes that see a different number of hosts than the majority.
func (j *verdict) compareViews() {
	seen := map[int]int{}
	steady := func(n reportingNode) bool { return n.health.SteadyMS >= viewSettleTime.Milliseconds() }
	for _, n := range j.reporting {
		if steady(n) {
			seen[n.health.Hosts]++
		}
	}
	most := 0
	for _, hosts := range slices.Sorted(maps.Keys(seen)) {
		if seen[hosts] >= seen[most] {
			most = hosts
		}
	}
	for _, n := range j.reporting {
		if steady(n) && n.health.Hosts != most {
			j.add(ViewsDiffer.On(n.ID.Name(), fmt.Sprintf("sees %s, while most see %d", plural(n.health.Hosts, "host"), most)))
		}
	}
}

// compareSecrets finds nodes that do not accept another node's active secret.
func (j *verdict) compareSecrets() {
	used := map[string]bool{}
	for _, n := range j.reporting {
		for _, id := range n.report.Secrets[:min(1, len(n.report.Secrets))] {
			used[id] = true
		}
	}
	for _, n := range j.reporting {
		for _, id := range slices.Sorted(maps.Keys(used)) {
			if len(n.report.Secrets) > 0 && !slices.Contains(n.report.Secrets, id) {
				j.add(SecretsDiffer.On(n.ID.Name(), "does not accept "+id))
			}
		}
	}
}

// awaitsBuild reports whether the node is a host that takes no rooms because its build is not accepted.
func (n reportingNode) awaitsBuild() bool {
	isHeld := hasCode(n.health.Problems, BuildRefused.Code) || hasCode(n.health.Hints, BuildRehearsing.Code)
	return isHeld && n.report.Draining
}

// checkCapacity checks that there is a gateway, and a host that accepts new rooms of each kind. It forbids draining a
// host whose rooms no other host accepts.
func (j *verdict) checkCapacity() {
	there := map[directory.Role]bool{}
	takers := map[string][]directory.NodeID{} // by kind
	othersRun := slices.ContainsFunc(j.reporting, func(n reportingNode) bool { return n.Role == directory.RoleHost && !n.awaitsBuild() })
	for _, n := range j.reporting {
		there[n.Role] = true
		if othersRun && n.awaitsBuild() { // nobody uses the kinds that only its build has
			continue
		}
		for _, kind := range n.Kinds {
			some := takers[kind]
			if !n.report.Draining && !n.Load.Full {
				some = append(some, n.ID)
			}
			takers[kind] = some // record the kind even if no host accepts it
		}
	}
	for _, g := range j.gone {
		for _, kind := range g.Kinds {
			takers[kind] = slices.Clip(takers[kind])
		}
	}
	if !there[directory.RoleGateway] {
		j.add(NoGateway.On("", ""))
	}
	if !there[directory.RoleHost] {
		j.add(NoHost.On("", ""))
		return
	}
	var closed []string
	for _, kind := range slices.Sorted(maps.Keys(takers)) {
		if len(takers[kind]) == 0 {
			closed = append(closed, kind)
		}
	}
	if len(closed) > 0 {
		j.add(KindWithoutHost.On("", "kinds: "+strings.Join(closed, ", ")))
	}
	for _, n := range j.reporting {
		elsewhere := slices.ContainsFunc(n.Kinds, func(kind string) bool {
			return slices.ContainsFunc(takers[kind], func(id directory.NodeID) bool { return id != n.ID })
		})
		if n.Role == directory.RoleHost && n.report.RoomCount > 0 && !elsewhere {
			j.Forbids = append(j.Forbids, api.Forbidden{Action: "drain", Node: n.ID.Name(),
				Why: reason.TextNoPlace + ": no other host accepts any of their kinds"})
		}
	}
}

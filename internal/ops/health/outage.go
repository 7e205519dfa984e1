package health

import (
	"slices"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file answers what alerts and uptime monitors ask of a verdict.

// AlertsFail is the problem that no alert can report.
var AlertsFail = condition(byAll, api.Warning, "alerts_fail", Condition{
	Title: "Alerts or heartbeats cannot be delivered",
	Do:    "Check the URL, and that the node can reach it, with limpet test-alert. The node retries by itself."})

// Aftermath is how long a symptom can stay in the verdict after its cause, because it counts recent events.
const Aftermath = eventWindow

// Playable reports whether players can play: a gateway and a host work, and most players are not held up. It does not judge the
// game's own errors, and ignores LoginsRefused and JoinsFail, which any client can cause with a bad token or an unknown kind.
func Playable(verdict *api.Health) bool {
	useless := map[string]bool{} // nodes, by name
	for _, p := range verdict.Problems {
		disables := false
		switch conditionOf(p.Code) {
		case NoHost, NoGateway, KindWithoutHost:
			return false
		case PlayersWithoutRoom, RoomsLate:
			if p.Severity == api.Critical && 2*p.Count > p.Of {
				return false
			}
		case StoreFull, StoreRefuses, StoreSilent, ClaimsRejected, NoLease, NodeSilent, NodeLost, NodeDied, KeysMissing, ShortOfResources:
			disables = true
		}
		for _, name := range p.Nodes {
			useless[name] = useless[name] || disables
		}
	}
	works := func(role directory.Role) bool {
		return slices.ContainsFunc(verdict.Nodes, func(n api.NodeState) bool { return n.Role == role.String() && !useless[n.Name] })
	}
	return works(directory.RoleGateway) && works(directory.RoleHost)
}

// MayHide reports whether a problem could be missing from a verdict although it persists, because a worse one takes its place,
// or no node that could find it responds.
func MayHide(verdict *api.Health, code string) bool {
	listed := func(c *Condition) bool { return hasCode(verdict.Problems, c.Code) }
	switch c := conditionOf(code); {
	case c == nil:
		return false
	case slices.ContainsFunc(c.causes, listed):
		return true
	case c == StoreSlow && listed(StoreSilent):
		return true
	case c == NodeSilent:
		return listed(NodeLost)
	case c.by == byHosts, c == KindWithoutHost:
		return listed(NoHost)
	case c.by == byGateways:
		return listed(NoGateway)
	}
	return false
}

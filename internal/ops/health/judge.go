package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
)

// Judge computes the cluster's health from the reports of all nodes in a view, and from problems that are already
// known.
func Judge(reports []dispatch.Result[api.NodeReport], known []api.Problem) api.Health {
	j := verdict{Health: api.Health{Asked: len(reports), Problems: []api.Problem{},
		Forbids: []api.Forbidden{}, Nodes: []api.NodeState{}},
		details: map[string][]nodeDetail{}}
	for i := range reports {
		j.addReport(&reports[i])
	}
	for _, p := range known {
		j.add(p)
	}
	j.addGoneNodes(reports)
	j.compareViews()
	j.checkRollout()
	j.compareSecrets()
	j.checkCapacity()
	j.checkBackupsAreMade()
	j.conclude()
	return j.Health
}

// verdict accumulates the result of Judge.
type verdict struct {
	api.Health
	reporting []reportingNode
	gone      []api.GoneNode
	details   map[string][]nodeDetail // by problem code
}

// reportingNode is a node that responded.
type reportingNode struct {
	*directory.Node
	report *api.NodeReport
	health api.NodeHealth
}

// nodeDetail is one node's detail text for a problem.
type nodeDetail struct{ node, text string }

func (j *verdict) addReport(a *dispatch.Result[api.NodeReport]) {
	status := NodeSilent.Status
	if a.Err != nil {
		j.add(NodeSilent.On(a.Node.ID.Name(), dispatch.Reason(a.Err)))
	} else {
		n := reportingNode{a.Node, &a.Value, healthOf(&a.Value)}
		status = n.health.Status
		j.Answered++
		j.reporting = append(j.reporting, n)
		j.Forbids = append(j.Forbids, n.health.Forbids...)
		for _, p := range slices.Concat(n.health.Problems, n.health.Hints) {
			j.add(p)
		}
		j.addNewlyBroken(n)
	}
	j.Nodes = append(j.Nodes, stateOf(a.Node.ID, a.Node.Role.String(), status))
}

// addNewlyBroken adds the rooms that broke after a host's last check, so that the verdict agrees with its report.
func (j *verdict) addNewlyBroken(n reportingNode) {
	p := RoomsBroken.On(n.ID.Name(), "")
	for _, b := range n.report.Broken {
		if time.Since(b.Since).Abs() < 2*sampleInterval {
			p.Count, p.Since = p.Count+1, b.Since
		}
	}
	if p.Count > 0 && !hasCode(n.health.Problems, p.Code) {
		j.add(p)
	}
}

func stateOf(id directory.NodeID, role, status string) api.NodeState {
	return api.NodeState{Node: string(id), Name: id.Name(), Role: role, Status: status}
}

// healthOf returns a node's own assessment.
func healthOf(r *api.NodeReport) api.NodeHealth {
	h := *cmp.Or(r.Health, &api.NodeHealth{Status: api.StatusOK})
	if h.Status == api.StatusOK && r.Draining { // its last check predates the drain
		h.Status = api.StatusDraining
	}
	return h
}

// Warned converts a report's warnings to problems, for a caller that has got no verdict.
func Warned(r *api.NodeReport) (all []api.Problem) {
	known := map[string]*Condition{"clock": ClockOff, "other stores": StoresDiffer}
	for _, about := range slices.Sorted(maps.Keys(r.Warnings)) {
		all = append(all, cmp.Or(known[about], Other).On(r.Name, r.Warnings[about]))
	}
	return all
}

// addGoneNodes adds the nodes that others report as gone, unless a process with the same name has replaced them.
func (j *verdict) addGoneNodes(reports []dispatch.Result[api.NodeReport]) {
	names := map[string]bool{}
	for _, a := range reports {
		names[a.Node.ID.Name()] = true
	}
	for _, n := range j.reporting {
		for _, g := range n.health.Gone {
			id := directory.NodeID(g.Node)
			if names[id.Name()] {
				continue
			}
			names[id.Name()] = true
			j.gone = append(j.gone, g)
			c := NodeLost
			if g.Died {
				c = NodeDied
			}
			p := c.On(id.Name(), "")
			p.Since = g.Since
			j.add(p)
			j.Nodes = append(j.Nodes, stateOf(id, g.Role, c.Status))
		}
	}
}

// add adds a problem, and merges it with the same problem of other nodes.
func (j *verdict) add(p api.Problem) {
	node := strings.Join(p.Nodes, "")
	if p.Detail != "" {
		j.details[p.Code] = append(j.details[p.Code], nodeDetail{node, p.Detail})
	}
	at := slices.IndexFunc(j.Problems, func(o api.Problem) bool { return o.Code == p.Code })
	if at < 0 {
		p.Nodes = slices.Clone(p.Nodes) // the report may share it with a Watcher
		j.Problems = append(j.Problems, p)
		return
	}
	o := &j.Problems[at]
	if node != "" && !slices.Contains(o.Nodes, node) {
		o.Nodes = append(o.Nodes, node)
	}
	o.Count, o.Of = o.Count+p.Count, o.Of+p.Of
	if urgency(p.Severity) < urgency(o.Severity) {
		o.Severity = p.Severity
	}
	for _, kind := range p.Kinds {
		o.Kinds = withName(o.Kinds, kind)
	}
	for _, room := range p.Rooms {
		o.Rooms = withName(o.Rooms, room)
	}
	if o.After == nil || p.After != nil && p.After.Since.Before(o.After.Since) {
		o.After = p.After
	}
	if o.Since.IsZero() || !p.Since.IsZero() && p.Since.Before(o.Since) {
		o.Since = p.Since
	}
}

// conclude sorts the problems by severity, and sets the state and the summary.
func (j *verdict) conclude() {
	j.linkCauses()
	slices.SortFunc(j.Problems, func(a, b api.Problem) int {
		return cmp.Or(cmp.Compare(urgency(a.Severity), urgency(b.Severity)), cmp.Compare(rankOf(a.Code), rankOf(b.Code)),
			cmp.Compare(a.Code, b.Code))
	})
	for i := range j.Problems {
		p := &j.Problems[i]
		slices.Sort(p.Nodes)
		p.Detail = detail(j.details[p.Code])
		j.blameBuild(p)
		if p.Counts == "players" && p.Count > 0 { // the total must include nodes that do not report the problem
			p.Of = max(p.Count, j.players())
		}
	}
	isHint := func(p api.Problem) bool { return p.Severity == api.Hint }
	for _, p := range j.Problems {
		if isHint(p) {
			j.Hints = append(j.Hints, p)
		}
	}
	j.Problems = slices.DeleteFunc(j.Problems, isHint)
	slices.SortFunc(j.Nodes, func(a, b api.NodeState) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node))
	})
	j.State, j.Summary = api.StateOK, j.healthySummary()
	if len(j.Problems) > 0 {
		j.State, j.Summary = api.StateDegraded, summary(j.Problems)
		if j.Problems[0].Severity == api.Critical {
			j.State = api.StateCritical
		}
	}
}

const maxDetails = 5 // per line

// detail joins the nodes' details of a problem into one line. If all are the same, it returns that text once.
func detail(all []nodeDetail) string {
	var lines []string
	same := true
	for i, s := range all {
		same = same && s.text == all[0].text
		if line := strings.TrimPrefix(s.node+": "+s.text, ": "); i < maxDetails {
			lines = append(lines, line)
		}
	}
	switch {
	case len(all) > 0 && same:
		return all[0].text
	case len(all) > maxDetails:
		lines = append(lines, fmt.Sprintf("and %d more", len(all)-maxDetails))
	}
	return strings.Join(lines, "; ")
}

func summary(all []api.Problem) string {
	if len(all) == 1 {
		return all[0].Title
	}
	var titles []string
	for _, p := range all {
		titles = append(titles, p.Title)
	}
	return fmt.Sprintf("%d problems: %s", len(all), strings.Join(titles, "; "))
}

// healthySummary returns the summary of a cluster without problems.
func (j *verdict) healthySummary() string {
	hosts := 0
	for _, n := range j.reporting {
		if n.Role == directory.RoleHost {
			hosts++
		}
	}
	return fmt.Sprintf("All is well: %s and %s serve %s", plural(hosts, "host"), plural(len(j.reporting)-hosts, "gateway"),
		plural(j.players(), "player"))
}

// players returns the number of people on all gateways.
func (j *verdict) players() (n int) {
	for _, h := range j.reporting {
		n += *cmp.Or(h.report.Players, &h.report.Connections)
	}
	return n
}

func plural(n int, of string) string {
	if n == 1 {
		return "1 " + of
	}
	return fmt.Sprintf("%d %ss", n, of)
}

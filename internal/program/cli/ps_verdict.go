package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// verdict is the cluster's health report, or the error from requesting it.
type verdict struct {
	api.Health
	err error
}

func (o *psFlags) verdict(ctx context.Context) (v verdict) {
	v.Health, v.err = admin.GetHealth.Call(ctx, &o.Client, admin.Nothing{})
	return v
}

// learn derives the node states from the overview, if the request for the health report has failed.
func (v *verdict) learn(o *api.Overview) {
	for _, r := range slices.Concat(o.Gateways, o.Hosts) {
		status := api.StatusOK
		if r.Draining {
			status = api.StatusDraining
		}
		v.Problems = append(v.Problems, health.Warned(&r)...)
		v.Nodes = append(v.Nodes, api.NodeState{Node: r.Node, Name: r.Name, Role: r.Role, Status: status})
	}
	for _, m := range o.Missing {
		v.Problems = append(v.Problems, health.NodeSilent.On(nameOf(m.Node), m.Error))
		v.Nodes = append(v.Nodes, api.NodeState{Node: m.Node, Name: nameOf(m.Node), Role: m.Role, Status: health.NodeSilent.Status})
	}
	for _, l := range o.Lost {
		v.Problems = append(v.Problems, health.NodeLost.On(nameOf(l.Node), ""))
		v.Nodes = append(v.Nodes, api.NodeState{Node: l.Node, Name: nameOf(l.Node), Role: l.Role, Status: health.NodeLost.Status})
	}
}

// status returns the exit status.
func (v *verdict) status() int {
	if len(v.Problems) > 0 {
		return exitWrong
	}
	return 0
}

// exitWrong is the exit status when the cluster has problems.
const exitWrong = 3

func (v *verdict) print(out io.Writer) {
	width := widthOf(out)
	if v.err != nil {
		put(out, width, "", fmt.Sprintf("No health report: %v", v.err))
	} else if len(v.Problems) == 0 {
		put(out, width, "", v.Summary)
	}
	for i, p := range slices.Concat(v.Problems, v.Hints) {
		if i > 0 || len(v.Problems) == 0 {
			fmt.Fprintln(out)
		}
		put(out, width, strings.ToUpper(string(p.Severity))+"  ", p.Title)
		about := concerns(&p)
		if p.Detail != "" {
			about = strings.TrimPrefix(about+": "+p.Detail, ": ")
		}
		if about != "" {
			put(out, width, "  ", about)
		}
		put(out, width, "  > ", p.Do)
		if p.Runbook != "" {
			put(out, width, "  > ", "runbook: "+p.Runbook)
		}
	}
	if len(v.Problems) > 0 {
		v.printForbidden(out, width)
	}
}

// printForbidden prints one line per blocked action and reason, with the affected nodes.
func (v *verdict) printForbidden(out io.Writer, width int) {
	var refusals []api.Forbidden
	nodes := map[api.Forbidden][]string{}
	for _, f := range v.Forbids {
		same := api.Forbidden{Action: f.Action, Why: f.Why}
		if nodes[same] == nil {
			refusals = append(refusals, same)
		}
		nodes[same] = append(nodes[same], f.Node)
	}
	for i, r := range refusals {
		if i == 0 {
			fmt.Fprintln(out)
		}
		put(out, width, "BLOCKED   ", fmt.Sprintf("%s %s: %s", r.Action, list(nodes[r]), r.Why))
	}
}

// concerns describes a problem's extent: how many are affected, on which nodes, and since when.
func concerns(p *api.Problem) string {
	var all []string
	switch {
	case p.Count > 0 && p.Of > 0:
		all = append(all, fmt.Sprintf("%d of %d %s", p.Count, p.Of, p.Counts))
	case p.Count > 0:
		all = append(all, fmt.Sprintf("%d %s", p.Count, p.Counts))
	}
	if len(p.Nodes) > 0 {
		all = append(all, list(p.Nodes))
	}
	if !p.Since.IsZero() {
		all = append(all, "since "+p.Since.Local().Format("15:04:05"))
	}
	return strings.Join(all, ", ")
}

const maxNodes = 8 // per line

func list(nodes []string) string {
	if more := len(nodes) - maxNodes; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(nodes[:maxNodes], ", "), more)
	}
	return strings.Join(nodes, ", ")
}

// put prints text wrapped to width, with head before the first line.
func put(out io.Writer, width int, head, text string) {
	for _, line := range flags.Wrap(text, width-len(head)) {
		fmt.Fprintf(out, "%s%s\n", head, display.Printable(line))
		head = strings.Repeat(" ", len(head))
	}
}

// widthOf returns the terminal's width, clamped to a readable range.
func widthOf(out io.Writer) int {
	if file, ok := unescaped(out).(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil {
			return min(max(width, 40), 100)
		}
	}
	return 100
}

package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/sys/display"
)

// A canary shows only what happens in its own rooms. The cluster's health verdict covers those of all hosts.

// verdictDelay is how long a host's health checks may need to report slow code or failing handlers.
const verdictDelay = 30 * time.Second

// awaitVerdict monitors the cluster until the last host has run the new build for long enough to tell. If that halts the
// rollout, it returns the name of the host at fault.
func (c *canaries) awaitVerdict(ctx context.Context) (at string, err error) {
	if c == nil || c.continues || len(c.restarted) == 0 {
		return "", nil
	}
	last := c.restarted[len(c.restarted)-1]
	end := last.since.Add(min(c.canary, verdictDelay))
	if left := time.Until(end); left >= time.Second {
		fmt.Fprintf(c.out, "monitoring the cluster's health for %s\n", left.Round(time.Second))
		if c.onCanary != nil {
			c.onCanary()
		}
	}
	for {
		if at, err := c.checkHealth(ctx); err != nil {
			return at, err
		}
		if !time.Now().Before(end) {
			return c.checkAll(ctx, c.restarted)
		}
		if err := wait(ctx, min(2*canaryPoll, time.Until(end))); err != nil {
			return last.name, err
		}
	}
}

// checkHealth returns an error, and the host at fault, if the new build has brought a problem that halts a rollout.
func (c *canaries) checkHealth(ctx context.Context) (at string, err error) {
	h, _ := admin.GetHealth.Call(ctx, &c.Client, admin.Nothing{}) // finish reports an error that lasts
	for _, p := range h.Problems {
		if health.HaltsRollout(p) && c.isNew(p) && !c.hadBefore(p) {
			return hostOf(p.Nodes[0]), fmt.Errorf("%s: %s\nto accept that, use --canary 0", p.Title, c.detail(p))
		}
	}
	return "", nil
}

// isNew reports whether a problem began with a build of this rollout.
func (c *canaries) isNew(p api.Problem) bool {
	return p.After != nil && len(p.Nodes) > 0 && slices.ContainsFunc(slices.Collect(maps.Values(c.plans)), func(plan api.RestartState) bool {
		return onTrial(plan) && plan.Next != nil && plan.Next.Build == p.After.Build
	})
}

// hadBefore reports whether the cluster had a problem with its last good build too.
func (c *canaries) hadBefore(p api.Problem) bool {
	return slices.ContainsFunc(c.problems, func(was api.Problem) bool {
		halted := slices.ContainsFunc(was.Nodes, func(node string) bool { return haltOf(c.plans[hostOf(node)]) != nil })
		otherKinds := slices.ContainsFunc(p.Kinds, func(kind string) bool { return !slices.Contains(was.Kinds, kind) })
		return was.Code == p.Code && !otherKinds && !c.isNew(was) && (was.After == nil || !halted)
	})
}

func (c *canaries) detail(p api.Problem) string {
	return display.Printable(cmp.Or(c.program.reword(p.Detail), strings.Join(p.Nodes, ", ")))
}

// finish reports what the trials could not tell, the problems that began with the new build without halting the rollout,
// and the verdict.
func (c *canaries) finish(ctx context.Context) {
	if c == nil || c.continues {
		return
	}
	var untried []string
	for _, n := range c.cluster.Hosts {
		for _, kind := range n.Kinds {
			if _, ok := c.compared[kind]; !ok && !slices.Contains(untried, kind) {
				untried = append(untried, kind)
			}
		}
	}
	if len(c.passed)+len(c.compared) == 0 {
		fmt.Fprintln(c.out, "no upgraded host had rooms to compare, so there was no canary")
	} else if len(untried) > 0 {
		fmt.Fprintf(c.out, "no canary has compared rooms of kind %s\n", strings.Join(untried, ", "))
	}
	h, err := admin.GetHealth.Call(ctx, &c.Client, admin.Nothing{})
	if err != nil {
		fmt.Fprintf(c.out, "warning: the cluster's health is unknown: %v\n", err)
		return
	}
	for _, p := range slices.Concat(h.Problems, h.Hints) {
		if c.isNew(p) {
			fmt.Fprintf(c.out, "warning: %s: %s\n", p.Title, c.detail(p))
		}
	}
	fmt.Fprintf(c.out, "health: %s\n", h.Summary)
}

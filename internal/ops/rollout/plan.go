package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// plan reports what each host would run, and rejects an unsafe upgrade with all the reasons that the rehearsal has not given.
func (r *run) plan(ctx context.Context, hosts []api.NodeReport) error {
	var refused, oneWay []string
	var retired []judge.Finding
	for _, n := range hosts {
		s, err := r.planNode(ctx, n.Name)
		if err != nil && r.undo { // the bad build may have crashed the node, which must not keep the others on it
			if _, silent := r.awaitServing(ctx, n.Name); silent != nil {
				r.report.linef("%s does not respond, so it has no plan", n.Name)
				continue
			}
			s, err = r.planNode(ctx, n.Name)
		}
		if err != nil {
			return fmt.Errorf("plan for %s: %w", n.Name, err)
		}
		r.report.Restart(n.Name, s)
		for _, c := range s.Changes {
			r.report.linef("  %s", c)
		}
		breaks := slices.Clone(s.ClientChanges)
		for _, c := range s.SharedChanges {
			breaks = append(breaks, c.String())
		}
		for _, line := range breaks {
			if r.isNews(line) { // the same on most hosts
				r.report.linef("  %s", line)
			}
		}
		if err := r.rehearseAt(ctx, n.Name, s); err != nil {
			return err
		}
		for _, f := range r.retired(s) {
			rehearsed := slices.Contains(judge.Names(r.refusal), judge.Name(f.Topic))
			if !rehearsed && !slices.Contains(retired, f) {
				retired = append(retired, f)
			}
		}
		if s.Older {
			refused = append(refused, n.Name)
		}
		for _, k := range s.OneWay {
			if !slices.Contains(oneWay, k) {
				oneWay = append(oneWay, k)
			}
		}
	}
	if r.Force && !r.halted {
		return nil
	}
	var reasons []error
	switch {
	case len(refused) > 0 && r.undo:
		reasons = append(reasons, fmt.Errorf("the previous build cannot take over all rooms of %s: roll out a build with a fix, or use --force to "+
			"leave those rooms out of service", strings.Join(refused, ", ")))
	case len(refused) > 0:
		reasons = append(reasons, fmt.Errorf("the new build cannot take over all rooms of %s (use --force to leave them out of service)",
			strings.Join(refused, ", ")))
	}
	if r.halted {
		return errors.Join(reasons...)
	}
	if len(oneWay) > 0 && !r.undo {
		reasons = append(reasons, fmt.Errorf("rollback would be impossible for kind %s, which neither writes its previous state version nor is "+
			"marked as one-way: implement Downgrade, or add OneWay: true to the kind", strings.Join(oneWay, ", ")))
	}
	return errors.Join(append(reasons, r.checkFindings(slices.Concat(retired, r.rejections(ctx, hosts))))...)
}

// retired returns a finding for each kind that a plan drops. A rollback may drop those without live rooms if its rehearsal has
// looked for stored ones.
func (r *run) retired(plan api.RestartState) (found []judge.Finding) {
	spareUnused := r.undo && (r.rehearsed || plan.Rehearsal != nil)
	for _, kind := range plan.Gone {
		if !spareUnused || plan.Vitals.Kind(kind).Rooms > 0 {
			found = append(found, judge.New(api.Retired, kind,
				fmt.Sprintf("build %s does not serve kind %s, whose rooms would be saved and left out of service", plan.Next.Build, kind)))
		}
	}
	return found
}

// forces reports whether a node must be forced to restart. The kinds that it drops have passed the checks of plan.
func (r *run) forces(name string) bool { return r.Force || r.halted || len(r.plans[name].Gone) > 0 }

// planNode asks a node what a restart would change.
func (r *run) planNode(ctx context.Context, name string) (api.RestartState, error) {
	s, err := r.fleet.planNode(ctx, r, name)
	if isResumed(s) { // they are the new build's own, and excuse nothing
		s.Failures = api.Failures{}
	}
	r.plans[name] = s
	return s, err
}

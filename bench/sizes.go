//go:build linux

package main

import (
	"context"
	"fmt"
)

// tenth returns the plan with a tenth of its clients.
func (p plan) tenth() plan {
	p.Clients = max(1, p.Clients/10)
	return p
}

// inTurns plays a large and a small plan with Limpet, each once in a round. Results are named by their members.
func (r *runner) inTurns(ctx context.Context, large, small plan, rounds int) ([]result, error) {
	plans := []plan{large, small}
	var all []result
	for round := range rounds {
		for i := range plans {
			res, err := r.undisturbed(ctx, "limpet", plans[(i+round)%len(plans)])
			if err != nil {
				return all, err
			}
			res.System = fmt.Sprintf("%d members", res.Plan.members())
			r.progress.line("round %d of %d, %s: %s", round+1, rounds, res.System, res.brief())
			all = append(all, res)
		}
	}
	return all, nil
}

// bySizes computes a figure for each whole round of inTurns.
func bySizes(all []result, name string, of func(large, small result) float64) figureRange {
	f := figureRange{name: name}
	for ; len(all) >= 2; all = all[2:] {
		large, small := all[0], all[1]
		if large.Plan.members() < small.Plan.members() {
			large, small = small, large
		}
		f.rounds = append(f.rounds, of(large, small))
	}
	return f
}

//go:build linux

package main

import (
	"context"
	"fmt"
)

// memoryCommand separates the memory that each member adds from the fixed amount that the first members cause, such as
// the collector's tables and the first buffers.
func memoryCommand(r *runner, f *flags) action {
	return r.scenarioFlags(f, f.peek("scenario", "idle"), nil, func(ctx context.Context, o scenarioOptions) error {
		large, small, err := r.twoSizes(ctx, o.plan, false)
		r.figures = memoryFigures(large, small, r.runs)
		return err
	})
}

// twoSizes interleaves a plan with the same plan for 10% of its clients, and returns the labels of their runs.
func (r *runner) twoSizes(ctx context.Context, p plan, oneRoom bool) (large, small string, err error) {
	if p.Clients < 2 {
		return "", "", fmt.Errorf("-clients %d: want at least 2 (%w)", p.Clients, errUsage)
	}
	var sizes []variant
	for _, p.Clients = range []int{p.Clients, max(1, p.Clients/10)} {
		if oneRoom {
			p.PerRoom = p.members()
		}
		sizes = append(sizes, variant{fmt.Sprint(p.members(), " members"), "limpet", p})
	}
	return sizes[0].label, sizes[1].label, r.interleave(ctx, sizes...)
}

func memoryFigures(large, small string, runs []result) (all figures) {
	for l, s := range paired(large, small, runs) {
		marginal := (l.AnonKiB*float64(l.Members) - s.AnonKiB*float64(s.Members)) / float64(l.Members-s.Members)
		all.add("KiB per member", l.AnonKiB)
		all.add("marginal KiB per member", marginal)
		all.add("fixed MiB", (l.AnonKiB-marginal)*float64(l.Members)/1024)
	}
	return all
}

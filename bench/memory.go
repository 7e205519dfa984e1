//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// playMemory tells what a member adds to the processes' memory from what they take once, with their first members: the
// collector's tables, the first buffers.
func (r *runner) playMemory(ctx context.Context, o options, p plan, w io.Writer) error {
	if p.Clients < 2 {
		return fmt.Errorf("-clients %d: want at least 2 (%w)", p.Clients, errUsage)
	}
	all, err := r.inTurns(ctx, p, p.tenth(), o.rounds)
	if len(all) < 2 {
		return err
	}
	fmt.Fprintf(w, "\n%s, %d members beside %d, round by round\n", p.Scenario, p.members(), p.tenth().members())
	rangeGrid(memoryRanges(all)).write(w)
	return errors.Join(err, write(o, p, nil, all))
}

func memoryRanges(all []result) []figureRange {
	further := func(large, small result) float64 {
		grown := large.AnonKiB*float64(large.Members) - small.AnonKiB*float64(small.Members)
		return grown / float64(large.Members-small.Members)
	}
	return []figureRange{
		bySizes(all, "KiB a member, all in all", func(large, _ result) float64 { return large.AnonKiB }),
		bySizes(all, "KiB for each further one", further),
		bySizes(all, "MiB taken once", func(large, small result) float64 {
			return (large.AnonKiB - further(large, small)) * float64(large.Members) / 1024
		}),
	}
}

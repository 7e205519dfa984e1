package rehearser

import (
	"context"
	"slices"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/internal/sys/retry"
)

// This file is for clusters that still have hosts of release 0.12.0.

// isOfRelease012 relies on those hosts not announcing their release.
func isOfRelease012(n *directory.Node) bool { return n.Release == 0 }

// callReadsStored is package builds' question whether a host reads all of a stored room.
const callReadsStored uint8 = 0x7c

// askRelease012 is like baseline.ask. Such a host does not say what it would lose, so any fault is taken for the same as in r.
func (b *baseline) askRelease012(ctx context.Context, n *directory.Node, r rehearsal.Room) (rehearsal.Room, error) {
	var response struct {
		Reads bool `json:"reads"`
	}
	err := b.call(ctx, n, callReadsStored, r.Room, &response)
	if response.Reads {
		return rehearsal.Room{Room: r.Room, OK: true}, nil
	}
	return r, err
}

// AfterRelease012 makes up for the rehearsal that a host of 0.12.0 omits before it restarts in place. The first host of the new
// build rehearses while it serves, and returns the number of stored rooms that would lose data. Reported as failures, they halt a
// rollout of either release while the other hosts still have the previous build.
func (r *Rehearser) AfterRelease012(ctx context.Context) (lost int) {
	for r.cfg.Joined() != nil {
		if !retry.Sleep(ctx, joinPoll) {
			return 0
		}
	}
	peers := r.cfg.Peers()
	hasOwnBuild := func(n *directory.Node) bool { return n.ID != r.cfg.Node && n.Build == r.cfg.Build.Name }
	if !slices.ContainsFunc(peers, isOfRelease012) || slices.ContainsFunc(peers, hasOwnBuild) {
		return 0
	}
	findings, err := r.rehearseOwn(ctx, func() {})
	if err != nil {
		if ctx.Err() == nil {
			r.cfg.Log.Warn().Err(err).Msg("cannot rehearse this build: run limpet rehearse")
		}
		return 0
	}
	if err := findings.Check(r.cfg.Build.Name, rehearsal.Policy{}, func(line string) { r.cfg.Log.Info().Msg(line) }); err != nil {
		r.cfg.Log.Error().Err(err).Msg("this build has failed its rehearsal")
	}
	return findings.Lossy()
}

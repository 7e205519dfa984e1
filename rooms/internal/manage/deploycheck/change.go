package deploycheck

import (
	"context"
	"slices"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
)

// This file decides whether to run a build is a change that needs a rehearsal.

// callAccepted asks a host whether its gate is open: nothing -> nothing, or errNotAccepted.
const callAccepted uint8 = 0x7e

// A change is the step from the build that has run last to another.
type change struct {
	copies.Past
	key      string // tells it from all other changes
	id       string // by which the operator accepts it
	accepted bool   // it needs no rehearsal
}

// changeTo looks up what it would mean to run a program now.
func (r *Rehearser) changeTo(ctx context.Context, p Program) (c change, err error) {
	if c.Past, err = copies.PastOf(ctx, r.cfg.Store, p.Build, p.Kinds); err != nil {
		return c, err
	}
	c.key, c.id = p.Build.ID()+c.Latest, p.Build.ID()
	if c.IsRollback() {
		c.id = rehearsal.RollbackID(c.id, c.Latest)
	}
	c.accepted = c.Current || slices.Contains(r.cfg.Accepted, c.id)
	return c, nil
}

// ownChange is changeTo for this process. A build that still runs on other hosts is no change, so that a host can restart in the
// middle of a rollout.
func (r *Rehearser) ownChange(ctx context.Context) (change, error) {
	c, err := r.changeTo(ctx, r.own())
	if err == nil && !c.accepted && c.IsRollback() {
		c.accepted = slices.ContainsFunc(r.cfg.Peers(), func(n *directory.Node) bool { return r.servesOwnBuild(ctx, n) })
	}
	return c, err
}

func (r *Rehearser) servesOwnBuild(ctx context.Context, n *directory.Node) bool {
	if n.ID.Name() == r.cfg.Node.Name() || !n.Identity().SameSources(r.cfg.Build) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, maxPoll)
	defer cancel()
	_, err := r.cfg.Mesh.Call(ctx, string(n.ID), n.Link, callAccepted, nil)
	return err == nil
}

func (r *Rehearser) handleAccepted(context.Context, *link.Link, []byte) ([]byte, error) {
	if r.Gate.Check() != nil {
		return nil, errNotAccepted
	}
	return nil, nil
}

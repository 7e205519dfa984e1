package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// byHand is the way back for nodes without a previous build.
const byHand = "install the previous build and run limpet rollout; in containers, go back to the previous image, as with " +
	"kubectl rollout undo or helm rollback"

// changedNode is a node and its last change of build, which may be nil.
type changedNode struct {
	api.NodeReport
	change *api.BuildChange
}

// undo returns the nodes of the last rollout to the builds that they have kept.
func (c *Cluster) undo(ctx context.Context, r *run) error {
	names := c.Nodes
	all, err := admin.GetCluster.Call(ctx, r.client, api.ClusterRequest{Rooms: 1})
	if err != nil {
		return err
	}
	named := slices.Concat(namedNodes(all.Hosts, names), namedNodes(all.Gateways, names))
	if len(names) > 0 && len(named) != len(names) {
		return noSuchNodes(names, all)
	}
	var nodes []changedNode
	var silent []string
	if len(names) == 0 {
		silent = absentNodes(all)
	}
	for _, n := range named {
		s, err := r.state(ctx, n.Name)
		if err != nil && n.Role != "gateway" { // some gateways cannot restart in place
			silent = append(silent, n.Name)
			continue
		}
		nodes = append(nodes, changedNode{n, s.Change})
	}
	back, stuck, last := lastRollout(nodes)
	switch {
	case r.halted && (last == nil || (last.Rollout != r.id && !last.OnTrial)): // an earlier rollout stays if it has passed
		return leftBehind(r.changedNodes(nodes), silent)
	case last == nil:
		return errors.Join(errors.New("no node has kept a previous build: "+byHand), leftBehind(nil, silent))
	}
	if err := r.checkEarlyStarts(ctx, nodes, last); err != nil {
		return err
	}
	if len(back) == 0 {
		if len(stuck) == 0 && !r.halted {
			r.report.linef("nothing to undo: the rollout of build %s has been undone", last.To)
		}
		return leftBehind(stuck, silent)
	}
	if err := r.checkLatest(ctx, back, silent); err != nil {
		return err
	}
	planErr := r.plan(ctx, back)
	if err := errors.Join(r.refusal, planErr); err != nil || r.DryRun {
		return errors.Join(err, leftBehind(stuck, silent))
	}
	failed := r.returnAll(ctx, back)
	if errors.As(failed, new(unreadableError)) || ctx.Err() != nil {
		return failed
	}
	r.returned = slices.ContainsFunc(back, func(n api.NodeReport) bool { return n.Role != "gateway" })
	r.report.linef("where build %s is still installed, only a rollout or a restart in place runs it", last.To)
	if err := errors.Join(failed, leftBehind(stuck, silent)); err != nil {
		return err
	}
	r.report.linef("rolled back: %s", nodeNames(back))
	return nil
}

// changedNodes returns the nodes that run another build than before the rollout.
func (r *run) changedNodes(nodes []changedNode) (changed []api.NodeReport) {
	for _, n := range nodes {
		if plan := r.plans[n.Name]; changes(plan) && !plan.Rebuilt && n.Build == plan.Next.Build {
			changed = append(changed, n.NodeReport)
		}
	}
	return changed
}

// checkLatest returns an error if a later rollout than that of the nodes in back may have reached only silent nodes, as when
// it has crashed its canary. An undo would then take the others away from the good build.
func (r *run) checkLatest(ctx context.Context, back []api.NodeReport, silent []string) error {
	if len(silent) == 0 || r.Force || r.halted {
		return nil
	}
	for _, n := range back {
		plan, err := r.order(ctx, n.Name, api.RestartOrder{DryRun: true})
		if err != nil || plan.Change == nil {
			continue
		}
		if changes(plan) && plan.Next.Build != plan.Change.From {
			return fmt.Errorf("%w\nnothing was undone, because the last rollout may be that of build %s, which has not reached %s; "+
				"to undo build %s all the same, name the nodes", leftBehind(nil, silent), plan.Next.Build, n.Name, plan.Build)
		}
	}
	return nil
}

// checkEarlyStarts returns an error if a node has started with a build that is installed on its peers, but that no rollout
// has brought to any, as when it crashes before its turn. The last recorded change is then not the one to undo.
func (r *run) checkEarlyStarts(ctx context.Context, nodes []changedNode, last *api.BuildChange) error {
	if r.Force || r.halted {
		return nil
	}
	for _, peer := range nodes {
		early := unrecordedPeers(peer, nodes)
		if len(early) == 0 {
			continue
		}
		plan, err := r.order(ctx, peer.Name, api.RestartOrder{DryRun: true})
		if err != nil || !changes(plan) { // a broken installation must not prevent a rollback
			continue
		}
		if early = slices.DeleteFunc(early, func(n api.NodeReport) bool { return n.Build != plan.Next.Build }); len(early) > 0 {
			return fmt.Errorf("%w\nnothing was undone; to undo build %s all the same, name the nodes", leftBehind(early, nil), last.To)
		}
	}
	return nil
}

// unrecordedPeers returns the nodes of a node's role that run another build, which no node's last change mentions.
func unrecordedPeers(of changedNode, nodes []changedNode) (peers []api.NodeReport) {
	recorded := map[string]bool{}
	for _, n := range nodes {
		if c := n.change; c != nil {
			recorded[c.From], recorded[c.To] = true, true
		}
	}
	for _, n := range nodes {
		if n.Role == of.Role && n.Build != of.Build && !recorded[n.Build] {
			peers = append(peers, n.NodeReport)
		}
	}
	return peers
}

// lastRollout finds the most recent change of build. It returns the nodes that still run a build of that rollout: those
// that can go back, and those that have not kept their previous build.
func lastRollout(nodes []changedNode) (back, stuck []api.NodeReport, last *api.BuildChange) {
	for _, n := range nodes {
		if c := n.change; c != nil && (last == nil || c.AgoMS < last.AgoMS) {
			last = c
		}
	}
	if last == nil {
		return nil, nil, nil
	}
	// Hosts and gateways may run different programs, and a rollout that halted may have been continued by another command.
	rollouts, builds := map[string]bool{}, map[string]bool{}
	for _, n := range nodes {
		if c := n.change; c != nil && c.To == last.To {
			rollouts[c.Rollout] = c.Rollout != ""
		}
	}
	for _, n := range nodes {
		if c := n.change; c != nil && (c.To == last.To || rollouts[c.Rollout]) {
			builds[c.To] = builds[c.To] || c.From != c.To // otherwise the name does not tell who runs it
		}
	}
	for _, n := range nodes {
		switch telling, brought := builds[n.Build]; {
		case n.change == nil && telling:
			stuck = append(stuck, n.NodeReport)
		case n.change != nil && !n.change.Undone && brought:
			back = append(back, n.NodeReport)
		}
	}
	return back, stuck, last
}

// absentNodes returns the names of the nodes that do not respond, or have crashed and not returned.
func absentNodes(all api.Overview) (names []string) {
	for _, m := range all.Missing {
		names = append(names, nameOf(m.Node))
	}
	present := slices.Concat(all.Hosts, all.Gateways)
	for _, n := range present {
		if n.Health != nil {
			for _, g := range n.Health.Gone {
				names = append(names, nameOf(g.Node))
			}
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return isIsolated(name) || slices.ContainsFunc(present, func(n api.NodeReport) bool { return n.Name == name })
	})
}

// leftBehind describes the nodes that an undo cannot reach.
func leftBehind(stuck []api.NodeReport, silent []string) (err error) {
	if len(stuck) > 0 {
		err = fmt.Errorf("no previous build is kept on %s, which did not get build %s through a rollout or could not make a copy: %s",
			nodeNames(stuck), stuck[0].Build, byHand)
	}
	if len(silent) > 0 {
		err = errors.Join(err, fmt.Errorf("no response from %s: repeat this command when it is up, or install the previous build there",
			strings.Join(silent, ", ")))
	}
	return err
}

// unreadableError means that the previous build fails on what the undone one has saved.
type unreadableError struct{ error }

// returnAll restarts nodes with their previous builds. A node that fails does not keep the others on a bad build, unless
// the previous build turns out not to load the rooms.
func (r *run) returnAll(ctx context.Context, nodes []api.NodeReport) (failed error) {
	for i, n := range nodes {
		s, err := r.returnNode(ctx, n.Name)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s is not rolled back: %w", n.Name, err))
			continue
		}
		r.reportReturn(n.Name, s)
		if s.Failures.Loads > int64(r.Tolerate) && !r.Force && !r.halted {
			return errors.Join(failed, unreadableError{fmt.Errorf("halted at %s, after %d of %d nodes: build %s cannot load %d rooms "+
				"that the newer build has saved\nroll out a build with a fix, or continue with --tolerate or --force",
				n.Name, i+1, len(nodes), s.Build, s.Failures.Loads)})
		}
		if len(n.Isolated) > 0 { // their rooms have moved to the next hosts, which must be able to return them
			r.awaitReady(ctx, n.Name, s)
		}
	}
	return failed
}

// returnNode restarts a node with its previous build. If the node crashes on the way, it starts with either build, so it
// may need a second order.
func (r *run) returnNode(ctx context.Context, name string) (s api.RestartState, err error) {
	order := api.RestartOrder{Undo: true, Force: r.forces(name), Accept: r.Accept, AcceptBuild: r.acceptedBuild(name)}
	for range 2 {
		if s, err = r.restart(ctx, name, order); err != nil {
			var silent error
			if s, silent = r.awaitServing(ctx, name); silent != nil {
				return s, err
			}
		}
		if s.Change != nil && s.Change.Undone {
			return s, nil
		}
	}
	return s, cmp.Or(err, fmt.Errorf("it has restarted with build %s", s.Build))
}

// awaitReady waits until a node is ready, for at most --within.
func (r *run) awaitReady(ctx context.Context, name string, s api.RestartState) {
	ctx, cancel := context.WithTimeout(ctx, r.Within)
	defer cancel()
	var err error
	for (err != nil || s.NotReady != "") && wait(ctx, restartPoll) == nil {
		s, err = r.state(ctx, name)
	}
}

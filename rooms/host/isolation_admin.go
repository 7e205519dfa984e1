package host

import (
	"cmp"
	"context"
	"fmt"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
)

// isolatedCommands executes commands on a host with isolated kinds, whose processes drain with it. Other commands apply
// only to the host's own process.
type isolatedCommands struct {
	api.Host
	*isolation
}

// admin extends a host's commands to its isolated kinds.
func (i *isolation) admin(own api.Host) api.Host {
	if i == nil {
		return own
	}
	return isolatedCommands{own, i}
}

// Drain starts with the children. If one rejects the drain, the others are cancelled; a dry run starts nothing. A child
// that exits during the drain is not restarted, because it would accept rooms.
func (i isolatedCommands) Drain(ctx context.Context, order api.DrainOrder) (a api.DrainAnswer, err error) {
	if order.DryRun {
		return i.drainAll(ctx, order, func(*directory.Node) {})
	}
	var begun []*directory.Node
	if err = i.settle(ctx); err == nil {
		a, err = i.drainAll(ctx, order, func(n *directory.Node) { begun = append(begun, n) })
	}
	if err == nil {
		return a, nil
	}
	if own, failed := i.Host.DrainStatus(ctx); failed == nil && (own.State == api.DrainNone ||
		own.State == api.DrainCancelled) {
		for _, n := range begun {
			_, _ = admin.HostCancelDrain.Ask(ctx, i.cluster, n, nil)
		}
		i.wake()
	}
	return api.DrainAnswer{}, err
}

// drainAll drains all children, and then the host. It calls began for each child that accepts.
func (i isolatedCommands) drainAll(ctx context.Context, order api.DrainOrder,
	began func(*directory.Node)) (all api.DrainAnswer, err error) {
	all.Plan.Fits = true
	add := func(a api.DrainAnswer) {
		all.Plan.Rooms += a.Plan.Rooms
		all.Plan.Members += a.Plan.Members
		all.Plan.Fits = all.Plan.Fits && a.Plan.Fits
		all.Plan.Targets = append(all.Plan.Targets, a.Plan.Targets...)
		all.Plan.Unplaced = append(all.Plan.Unplaced, a.Plan.Unplaced...)
		all.Drain = merged(all.Drain, a.Drain)
	}
	err = i.eachChild(func(node *directory.Node) error {
		a, err := admin.HostDrain.Ask(ctx, i.cluster, node, order)
		if err != nil {
			return err
		}
		began(node)
		add(a)
		return nil
	})
	if err != nil {
		return all, err
	}
	own, err := i.Host.Drain(ctx, order)
	if err != nil {
		return all, err
	}
	add(own)
	all.Plan.Host = own.Plan.Host
	if all.Drain != nil {
		all.Drain.Host = own.Drain.Host
	}
	return all, nil
}

// settle prevents children from restarting, and stops those that are still starting and so cannot be drained.
func (i *isolation) settle(ctx context.Context) error {
	for _, child := range i.children {
		child.Rest(true)
		s := child.State()
		if s.Node != "" && i.cluster.Members.View().Node(directory.NodeID(s.Node)) != nil {
			continue
		}
		if err := child.Hold(ctx); err != nil {
			return err
		}
	}
	return nil
}

// wake undoes settle.
func (i *isolation) wake() {
	for _, child := range i.children {
		child.Rest(false)
		child.Release()
	}
}

func (i isolatedCommands) CancelDrain(ctx context.Context) (api.DrainStatus, error) {
	defer i.wake()
	all, err := i.Host.CancelDrain(ctx)
	if err != nil {
		return all, err
	}
	err = i.eachChild(func(node *directory.Node) error {
		// otherwise it started after the drain
		if s, err := admin.HostCancelDrain.Ask(ctx, i.cluster, node, nil); err == nil {
			all = withChild(all, s)
		}
		return nil
	})
	return all, err
}

func (i isolatedCommands) DrainStatus(ctx context.Context) (api.DrainStatus, error) {
	all, err := i.Host.DrainStatus(ctx)
	if err != nil {
		return all, err
	}
	err = i.eachChild(func(node *directory.Node) error {
		s, err := admin.HostDrainStatus.Ask(ctx, i.cluster, node, nil)
		if err != nil { // either it is crashing and its rooms fail over, or it responds soon
			s = api.DrainStatus{State: api.DrainRunning, ETA: -1, Waits: fmt.Sprintf("%s did not respond: %v",
				node.ID.Name(), err)}
		}
		all = withChild(all, s)
		return nil
	})
	return all, err
}

// RestartState includes the children's failures and vitals. A crashed child's counts are lost, so each crash counts as
// one panic.
func (i isolatedCommands) RestartState(ctx context.Context) (api.RestartState, error) {
	all, err := i.Host.RestartState(ctx)
	if err != nil {
		return all, err
	}
	err = i.eachChild(func(node *directory.Node) error {
		s, err := admin.NodeRestartState.Ask(ctx, i.cluster, node, nil)
		all.Failures.Add(s.Failures)
		all.Vitals = all.Vitals.With(s.Vitals)
		return err
	})
	if err != nil && all.NotReady == "" { // it may be crashing
		all.NotReady = err.Error()
	}
	for _, s := range i.states() {
		all.Failures.Add(api.Failures{Panics: int64(s.Deaths)})
		if s.Deaths > 0 {
			crashes := callstats.Count{Topic: callstats.Topic{Kind: s.Kind, Event: callstats.RoomFailed, Of: "crashed the process"}, Events: int64(s.Deaths), Text: s.Last}
			all.Vitals = all.Vitals.With(&api.Vitals{Counts: []callstats.Count{crashes}})
		}
	}
	return all, nil
}

func (i *isolation) eachChild(do func(*directory.Node) error) error {
	for _, s := range i.states() {
		node := i.cluster.Members.View().Node(directory.NodeID(s.Node))
		if node == nil {
			continue // it has no rooms now
		}
		if err := do(node); err != nil {
			return fmt.Errorf("process of kind %s: %w", s.Kind, err)
		}
	}
	return nil
}

// worse ranks the states of drains. The worst one represents all.
var worse = map[string]int{api.DrainDone: 0, api.DrainCancelled: 1, api.DrainNone: 2, api.DrainRunning: 3,
	api.DrainFailed: 4}

// withChild adds a child's drain to its host's.
func withChild(host, child api.DrainStatus) api.DrainStatus {
	all := *merged(&host, &child)
	all.Host = host.Host
	return all
}

// merged combines two drain statuses, either of which may be nil.
func merged(a, b *api.DrainStatus) *api.DrainStatus {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	s := *a
	if worse[b.State] > worse[a.State] {
		s.State, s.Error = b.State, b.Error
	}
	s.Total, s.Left, s.Moved, s.Failures = a.Total+b.Total, a.Left+b.Left, a.Moved+b.Moved, a.Failures+b.Failures
	s.Elapsed, s.Deadline, s.Rate = max(a.Elapsed, b.Elapsed), max(a.Deadline, b.Deadline), a.Rate+b.Rate
	s.ETA, s.Waits = max(a.ETA, b.ETA), cmp.Or(a.Waits, b.Waits)
	s.Pause = api.Pauses{P50: max(a.Pause.P50, b.Pause.P50), P99: max(a.Pause.P99, b.Pause.P99),
		Max: max(a.Pause.Max, b.Pause.Max)}
	s.Blockers = append(append([]api.Blocker{}, a.Blockers...), b.Blockers...)
	s.Blockers = s.Blockers[:min(len(s.Blockers), drain.MaxBlockers)]
	return &s
}

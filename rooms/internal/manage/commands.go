package manage

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine/balance"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
	"github.com/limpet-games/limpet/wire"
)

// This file has operators' commands for the host as a whole.

// Move implements api.Host.
func (h *Host) Move(ctx context.Context, q api.MoveOrder) (a api.MoveResult, err error) {
	if directory.NodeID(q.Node) != h.cfg.Node { // which Move refuses
		h.Engine.AwaitTasksOf(ctx, wire.RoomID(q.Room))
	}
	if err := ctx.Err(); err != nil {
		return a, err
	}
	m, err := h.Engine.Move(ctx, wire.RoomID(q.Room), directory.NodeID(q.Node), q.Addr, 0)
	var e *wire.Error
	switch {
	case err == nil:
	case errors.As(err, &e):
		text := err.Error()
		if err == error(e) { // otherwise the code would appear twice
			text = e.Text
		}
		return a, &wire.Error{Code: e.Code, RetryMS: e.RetryMS, Text: text}
	default:
		return a, wire.Refuse(wire.CodeUnavailable, err.Error())
	}
	return api.MoveResult{Room: q.Room, From: h.cfg.Node.Name(), To: m.Node.Name(), Epoch: uint64(m.Epoch),
		Pause: float64(m.Pause.Microseconds()) / 1000}, nil
}

// Drain implements api.Host.
func (h *Host) Drain(ctx context.Context, q api.DrainOrder) (a api.DrainAnswer, err error) {
	if q.Deadline < 0 || q.Patience < 0 || q.Rate < 0 || q.AtOnce < 0 || q.Pause < 0 || q.Deadline > 86400 || q.Pause > 60 || q.AtOnce > 64 {
		return a, wire.Refuse(wire.CodeBadRequest, "invalid drain options: the maximum deadline is a day, the maximum "+
			"pause a minute and the maximum concurrency 64, and no value may be negative")
	}
	if q.DryRun {
		plan, err := h.Engine.Drainer.Plan(ctx)
		return api.DrainAnswer{Plan: h.describePlan(plan)}, err
	}
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	plan, err := h.Engine.Drainer.Start(ctx, drain.Options{
		Deadline: seconds(q.Deadline), Patience: seconds(q.Patience), Rate: q.Rate, AtOnce: q.AtOnce, Pause: seconds(q.Pause),
	})
	if err != nil {
		return a, err
	}
	return api.DrainAnswer{Plan: h.describePlan(plan), Drain: new(h.describeDrain())}, nil
}

// DrainStatus implements api.Host.
func (h *Host) DrainStatus(context.Context) (api.DrainStatus, error) { return h.describeDrain(), nil }

// CancelDrain implements api.Host.
func (h *Host) CancelDrain(context.Context) (api.DrainStatus, error) {
	err := h.Engine.Drainer.Cancel()
	return h.describeDrain(), err
}

func (h *Host) describePlan(p drain.Plan) api.Plan {
	d := api.Plan{Host: string(h.cfg.Node), Rooms: p.Rooms, Members: p.Members, Fits: p.Fits, Targets: []api.PlanTarget{}, Unplaced: p.Unplaced}
	for _, t := range p.Targets {
		d.Targets = append(d.Targets, api.PlanTarget(t))
	}
	return d
}

var drainStates = map[drain.State]string{
	drain.None: api.DrainNone, drain.Running: api.DrainRunning, drain.Done: api.DrainDone,
	drain.Cancelled: api.DrainCancelled, drain.Failed: api.DrainFailed,
}

func (h *Host) describeDrain() api.DrainStatus {
	s := h.Engine.Drainer.Status()
	d := api.DrainStatus{
		Host: string(h.cfg.Node), State: drainStates[s.State], Error: s.Error, Total: s.Total, Left: s.Left, Moved: s.Moved, Failures: s.Failures,
		Elapsed: s.Elapsed, Deadline: s.Deadline, Rate: s.Rate, ETA: s.ETA, Pause: api.Pauses(s.Pause), Waits: s.Waits, Blockers: []api.Blocker{},
	}
	for _, b := range s.Blockers {
		d.Blockers = append(d.Blockers, api.Blocker(b))
	}
	return d
}

// Rebalance implements api.Host.
func (h *Host) Rebalance(_ context.Context, q api.BalanceOrder) (api.BalanceStatus, error) {
	b := h.Engine.Balancer
	switch {
	case q.DryRun:
		return h.describeBalance(b.Status()), nil
	case q.Stop:
		return h.describeBalance(b.Stop()), nil
	}
	s, err := b.Start(balance.Options{Rate: q.Rate, Recent: q.Recent})
	if err != nil {
		return api.BalanceStatus{}, err
	}
	return h.describeBalance(s), nil
}

func (h *Host) describeBalance(s balance.Status) api.BalanceStatus {
	d := api.BalanceStatus{
		Host: string(h.cfg.Node), State: api.BalanceIdle, Policy: h.cfg.Rebalance, Load: s.Load, Mean: s.Mean, Hosts: s.Hosts,
		Moved: s.Moved, Failures: s.Failures, Pause: api.Pauses(s.Pause), Ended: s.Ended, Moves: []api.PlannedMove{}, MovesAll: s.MovesAll,
	}
	if s.Running {
		d.State = api.BalanceRunning
	}
	for _, m := range s.Moves {
		d.Moves = append(d.Moves, api.PlannedMove(m))
	}
	return d
}

// Confirm implements api.Host.
func (h *Host) Confirm(ctx context.Context) (api.Confirmed, error) {
	if err := h.Engine.CheckGate(); err != nil {
		return api.Confirmed{}, err
	}
	kinds, err := h.Engine.Versions.Confirm(ctx)
	return api.Confirmed{Confirmed: append([]string{}, kinds...)}, err
}

// Forget implements api.Host.
func (h *Host) Forget(_ context.Context, q api.RoomOrder) (bool, error) {
	return h.Engine.Supervisor.Forget(wire.RoomID(q.Room)), nil
}

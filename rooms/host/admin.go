package host

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/engine/balance"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// commands executes the admin API's commands on this host.
type commands struct{ *restarter }

var _ api.Host = commands{}

func (o commands) Move(ctx context.Context, q api.MoveOrder) (a api.MoveResult, err error) {
	if directory.NodeID(q.Node) != o.cluster.ID { // which Move refuses
		o.host.AwaitTasksOf(ctx, wire.RoomID(q.Room))
	}
	if err := ctx.Err(); err != nil {
		return a, err
	}
	m, err := o.host.Move(ctx, wire.RoomID(q.Room), directory.NodeID(q.Node), q.Addr, 0)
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
	return api.MoveResult{Room: q.Room, From: o.cluster.ID.Name(), To: m.Node.Name(), Epoch: uint64(m.Epoch),
		Pause: float64(m.Pause.Microseconds()) / 1000}, nil
}

func (o commands) Drain(ctx context.Context, q api.DrainOrder) (a api.DrainAnswer, err error) {
	if q.Deadline < 0 || q.Patience < 0 || q.Rate < 0 || q.AtOnce < 0 || q.Pause < 0 || q.Deadline > 86400 ||
		q.Pause > 60 || q.AtOnce > 64 {
		return a, wire.Refuse(wire.CodeBadRequest, "invalid drain options: the maximum deadline is a day, the maximum "+
			"pause a minute and the maximum concurrency 64, and no value may be negative")
	}
	if q.DryRun {
		plan, err := o.host.Drainer.Plan(ctx)
		return api.DrainAnswer{Plan: plan}, err
	}
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	plan, err := o.host.Drainer.Start(ctx, drain.Options{
		Deadline: seconds(q.Deadline), Patience: seconds(q.Patience), Rate: q.Rate, AtOnce: q.AtOnce,
		Pause: seconds(q.Pause),
	})
	if err != nil {
		return a, err
	}
	s := o.host.Drainer.Status()
	return api.DrainAnswer{Plan: plan, Drain: &s}, nil
}

func (o commands) DrainStatus(context.Context) (api.DrainStatus, error) {
	return o.host.Drainer.Status(), nil
}

func (o commands) CancelDrain(context.Context) (api.DrainStatus, error) {
	err := o.host.Drainer.Cancel()
	return o.host.Drainer.Status(), err
}

func (o commands) Rebalance(_ context.Context, q api.BalanceOrder) (api.BalanceStatus, error) {
	switch {
	case q.DryRun:
		return o.host.Balancer.Status(), nil
	case q.Stop:
		return o.host.Balancer.Stop(), nil
	}
	return o.host.Balancer.Start(balance.Options{Rate: q.Rate, Recent: q.Recent})
}

func (o commands) Restart(ctx context.Context, q api.RestartOrder) (api.RestartState, error) {
	return o.request(ctx, q)
}

func (o commands) RestartState(context.Context) (api.RestartState, error) {
	return o.state(), nil
}

func (o commands) Confirm(ctx context.Context) (api.Confirmed, error) {
	kinds, err := o.host.Versions.Confirm(ctx)
	return api.Confirmed{Confirmed: append([]string{}, kinds...)}, err
}

func (o commands) AcceptLoss(ctx context.Context) (api.LossAccepted, error) {
	return o.losses.accept(ctx)
}

func (o commands) Loss(ctx context.Context) (api.Loss, error) { return o.losses.describe(ctx) }

func (o commands) Room(ctx context.Context, q api.RoomOrder) (api.RoomDetail, error) {
	return o.host.Commands.Detail(ctx, wire.RoomID(q.Room))
}

func (o commands) ShownState(ctx context.Context, q api.RoomOrder) (api.ShownState, error) {
	return o.host.Commands.ShownState(ctx, wire.RoomID(q.Room), wire.MemberID(q.Member))
}

func (o commands) Close(ctx context.Context, q api.RoomOrder) error {
	return o.host.Commands.CloseRoom(ctx, wire.RoomID(q.Room), q.Reason)
}

func (o commands) Stop(ctx context.Context, q api.RoomOrder) error {
	return o.host.Commands.StopRoom(ctx, wire.RoomID(q.Room))
}

func (o commands) TicketIssued(ctx context.Context, q api.RoomOrder) error {
	return o.host.Commands.TicketIssued(ctx, wire.RoomID(q.Room))
}

func (o commands) Kick(ctx context.Context, q api.RoomOrder) error {
	return o.host.Commands.Kick(ctx, wire.RoomID(q.Room), wire.MemberID(q.Member), q.Reason)
}

func (o commands) FailedCalls(ctx context.Context, q api.CallsOrder) (api.FailedCalls, error) {
	return o.host.Commands.FailedCalls(ctx, q, engine.ListCalls)
}

func (o commands) RetryCalls(ctx context.Context, q api.CallsOrder) (api.FailedCalls, error) {
	return o.host.Commands.FailedCalls(ctx, q, engine.RetryCalls)
}

func (o commands) ForceCalls(ctx context.Context, q api.CallsOrder) (api.FailedCalls, error) {
	return o.host.Commands.FailedCalls(ctx, q, engine.ForceCalls)
}

func (o commands) DiscardCalls(ctx context.Context, q api.CallsOrder) (api.FailedCalls, error) {
	return o.host.Commands.FailedCalls(ctx, q, engine.DiscardCalls)
}

func (o commands) Expel(ctx context.Context, reasons map[string]string) ([]wire.RoomID, error) {
	return o.host.Commands.Expel(ctx, reasons)
}

func (o commands) History(_ context.Context, q api.RoomOrder) ([]api.Activation, error) {
	return o.host.History(wire.RoomID(q.Room)), nil
}

func (o commands) Rooms(ctx context.Context, q api.ListOrder) (api.RoomList, error) {
	return o.host.ListDurable(ctx, q), nil
}

func commandOf(q api.CommandOrder) (actor.Command, error) {
	c := actor.Command{Keyed: q.Keyed, Data: q.Data}
	if copy(c.ID[:], q.ID) != len(c.ID) {
		return c, wire.Refuse(wire.CodeBadRequest, "command has no ID")
	}
	return c, nil
}

func (o commands) Command(ctx context.Context, q api.CommandOrder) ([]byte, error) {
	c, err := commandOf(q)
	if err != nil {
		return nil, err
	}
	return o.host.Commands.Send(ctx, wire.RoomID(q.Room), c)
}

func (o commands) Recall(ctx context.Context, q api.CommandOrder) (api.Recalled, error) {
	c, err := commandOf(q)
	if err != nil {
		return api.Recalled{}, err
	}
	a, found, err := o.host.Commands.Recall(ctx, wire.RoomID(q.Room), c)
	r := api.Recalled{Found: found, Data: a.Data}
	if a.Err != nil {
		r.Code, r.Text = a.Err.Code, a.Err.Text
	}
	return r, err
}

func (o commands) MadeBy(ctx context.Context, q api.MadeByOrder) (bool, error) {
	var request wire.Instance
	copy(request[:], q.Request)
	if q.Compare {
		return o.host.Commands.MadeWith(ctx, wire.RoomID(q.Room), request, q.Settings)
	}
	return o.host.Commands.MadeBy(ctx, wire.RoomID(q.Room), request)
}

func (o commands) Query(ctx context.Context, q *query.Query) (*query.Partial, error) {
	return o.host.Scan(ctx, q)
}

func (o commands) CloseStored(ctx context.Context, q api.RoomOrder) error {
	return o.host.Stored.CloseWithoutCopy(ctx, wire.RoomID(q.Room), q.Reason)
}

func (o commands) SetAside(ctx context.Context, q api.RoomOrder) (api.Aside, error) {
	as, err := o.host.Stored.SetAside(ctx, wire.RoomID(q.Room), q.Reason)
	return api.Aside{Room: q.Room, As: string(as)}, err
}

func (o commands) PutBack(ctx context.Context, q api.RoomOrder) (api.Aside, error) {
	room, err := o.host.Stored.PutBack(ctx, wire.RoomID(q.Room))
	return api.Aside{Room: string(room), As: q.Room}, err
}

func (o commands) Asides(ctx context.Context) ([]snapshot.Kept, error) {
	return o.host.Stored.Asides(ctx)
}

func (o commands) Saved(ctx context.Context, q api.SavedQuery) (api.SavedPage, error) {
	return o.host.Stored.List(ctx, q)
}

func (o commands) SavedRoom(ctx context.Context, q api.RoomOrder) (api.SavedDetail, error) {
	return o.host.Stored.Get(ctx, wire.RoomID(q.Room))
}

func (o commands) LastIncarnation(ctx context.Context, q api.RoomOrder) (api.Incarnation, error) {
	return o.host.Stored.LastIncarnation(ctx, wire.RoomID(q.Room))
}

func (o commands) RemoveSaved(ctx context.Context, q api.SavedRemoval) (api.SavedRemoved, error) {
	return o.host.Stored.Remove(ctx, q)
}

func (o commands) Forget(_ context.Context, q api.RoomOrder) (bool, error) {
	return o.host.Supervisor.Forget(wire.RoomID(q.Room)), nil
}

package live

import (
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine"
)

// FailedCalls implements api.Host.
func (cs *Commands) FailedCalls(ctx context.Context, o api.CallsOrder) (api.FailedCalls, error) {
	return cs.onFailedCalls(ctx, o, func(time.Time, *actor.Room) (engine.Await, error) { return engine.Await{}, nil })
}

// RetryCalls implements api.Host. It does not wait for the store, because a retry may fail the room.
func (cs *Commands) RetryCalls(ctx context.Context, o api.CallsOrder) (api.FailedCalls, error) {
	return cs.onFailedCalls(ctx, o, func(now time.Time, a *actor.Room) (engine.Await, error) {
		a.ResolveFailed(now, o.Call, false)
		return engine.Await{}, nil
	})
}

// ForceCalls implements api.Host.
func (cs *Commands) ForceCalls(ctx context.Context, o api.CallsOrder) (api.FailedCalls, error) {
	return cs.onFailedCalls(ctx, o, func(now time.Time, a *actor.Room) (engine.Await, error) {
		return engine.Await{}, a.ForceFailed(now, o.Call)
	})
}

// DiscardCalls implements api.Host.
func (cs *Commands) DiscardCalls(ctx context.Context, o api.CallsOrder) (api.FailedCalls, error) {
	return cs.onFailedCalls(ctx, o, func(now time.Time, a *actor.Room) (engine.Await, error) {
		return engine.Durable(a.ResolveFailed(now, o.Call, true)), nil
	})
}

// onFailedCalls applies an action to the failed calls that an order selects, and returns them as they were.
func (cs *Commands) onFailedCalls(ctx context.Context, o api.CallsOrder, act func(time.Time, *actor.Room) (engine.Await, error)) (api.FailedCalls, error) {
	return ask(ctx, cs, o.Room, func(now time.Time, l engine.Loop, list *api.FailedCalls) (engine.Await, error) {
		list.Calls = slices.DeleteFunc(failedCalls(l.Actor()), func(x api.FailedCall) bool { return o.Call != 0 && x.ID != o.Call })
		if o.Call != 0 && len(list.Calls) == 0 {
			return engine.Await{}, badRequest("the room has no such failed call")
		}
		return act(now, l.Actor())
	})
}

// failedCalls lists a room's failed calls, oldest first. The result is not nil.
func failedCalls(a *actor.Room) []api.FailedCall {
	list := []api.FailedCall{}
	if s := a.Retry().Calls(); s != nil {
		for _, x := range s.Calls {
			list = append(list, api.FailedCall{ID: x.ID, Method: x.Method, Name: x.Name, Failures: x.Failures,
				Since: time.Unix(0, x.Since).UTC(), Retry: s.DueAt(x).UTC(), Unreadable: x.Unreadable, Outcome: x.Outcome})
		}
	}
	return list
}

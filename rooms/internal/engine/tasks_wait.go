package engine

import (
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine/move"
	"github.com/limpet-games/limpet/rooms/internal/engine/tasks"
	"github.com/limpet-games/limpet/wire"
)

// taskWaitPoll is the time between two looks at the tasks for which a planned move waits.
const taskWaitPoll = 20 * time.Millisecond

// AwaitTasksOf lets a room's running tasks finish before it is migrated. It leaves enough of ctx's time for the migration.
func (h *Host) AwaitTasksOf(ctx context.Context, id wire.RoomID) {
	limit := tasks.MaxWait
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)-move.SendTimeout-move.BeginTimeout)
	}
	h.awaitTasks(ctx, limit, func() []*room {
		if r := h.table.find(id); r != nil {
			return []*room{r}
		}
		return nil
	})
}

// AwaitTasks lets the running tasks of all rooms finish before a handover, and reports whether it had to wait.
func (h *Host) AwaitTasks(ctx context.Context) (waited bool) {
	return h.awaitTasks(ctx, tasks.MaxWait, h.table.all)
}

// awaitTasks returns once none of the rooms delays its move, after limit, or when ctx is done. It also returns in a store
// outage, in which the move is refused.
func (h *Host) awaitTasks(ctx context.Context, limit time.Duration, leaving func() []*room) (waited bool) {
	end := time.Now().Add(limit)
	for ; ctx.Err() == nil && !h.Health.Unavailable(); waited = true {
		now := time.Now()
		busy := slices.DeleteFunc(leaving(), func(r *room) bool { return r.hasEnded() || !r.tasks.DelaysMove(now) })
		switch {
		case len(busy) == 0:
			return waited
		case !now.Before(end):
			h.log.Warn().Int("rooms", len(busy)).Str("such_as", string(busy[0].id)).Msg("tasks are still running: they start again after the move")
			return waited
		case !waited:
			h.log.Info().Int("rooms", len(busy)).Str("such_as", string(busy[0].id)).Msg("waiting for running tasks before a move")
		}
		retry.Sleep(ctx, taskWaitPoll)
	}
	return waited
}

package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/wire"
)

// A room that leaves its process cancels its running tasks, and its next instance starts them again. So a planned move
// waits for a moment at which that costs little. The room plays on meanwhile, and also starts new tasks: holding one
// back would delay it as much as cancelling it. The move waits for
//
//   - the attempts that were running when it first asked, and
//   - later ones once they have run for cheapToRepeat, so that a room that is never without a task can still leave,
//
// but not for the attempts of a task that is overdue already, as when its service is down.
const (
	maxTaskWait   = taskTimeout // enough for all attempts that were running at first
	cheapToRepeat = 500 * time.Millisecond
	taskWaitPoll  = 20 * time.Millisecond
)

// awaitedTasks holds the running attempts for which a planned move may wait. An attempt stays until the room has handled
// its outcome. The methods are safe for concurrent use.
type awaitedTasks struct {
	mu       sync.Mutex
	attempts []awaitedAttempt // oldest first; at most one for each task of the room
	askedAt  time.Time        // when the current move first asked
}

type awaitedAttempt struct {
	task  uint64
	began time.Time
}

func (w *awaitedTasks) begin(now time.Time, a task.Attempt) {
	if overdue := a.Task.Again && a.Task.Age > taskTimeout; overdue {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.attempts = append(w.attempts, awaitedAttempt{a.N, now})
}

func (w *awaitedTasks) end(o task.Outcome) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.attempts = slices.DeleteFunc(w.attempts, func(a awaitedAttempt) bool { return a.task == o.N })
}

// delayMove reports whether a planned move should wait. Calls within maxTaskWait count as those of one move.
func (w *awaitedTasks) delayMove(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.askedAt) > maxTaskWait {
		w.askedAt = now
	}
	if len(w.attempts) == 0 {
		return false
	}
	oldest := w.attempts[0].began
	return !oldest.After(w.askedAt) || now.Sub(oldest) >= cheapToRepeat
}

// tasksDelayMove reports whether a planned move should wait for the room's tasks. It may be called on any goroutine.
func (r *room) tasksDelayMove(now time.Time) bool {
	return r.tasks != nil && !r.hasEnded() && r.tasks.awaited.delayMove(now)
}

// AwaitTasksOf lets a room's running tasks finish before it is migrated. It leaves enough of ctx's time for the migration.
func (h *Host) AwaitTasksOf(ctx context.Context, id wire.RoomID) {
	limit := maxTaskWait
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)-moveTimeout-beginTimeout)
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
	return h.awaitTasks(ctx, maxTaskWait, h.table.all)
}

// awaitTasks returns once none of the rooms delays its move, after limit, or when ctx is done. It also returns in a store
// outage, in which the move is refused.
func (h *Host) awaitTasks(ctx context.Context, limit time.Duration, leaving func() []*room) (waited bool) {
	end := time.Now().Add(limit)
	for ; ctx.Err() == nil && !h.Health.unavailable(); waited = true {
		now := time.Now()
		busy := slices.DeleteFunc(leaving(), func(r *room) bool { return !r.tasksDelayMove(now) })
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

package tasks

import (
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/task"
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
	// MaxWait is how long a move waits at most. It is enough for all attempts that were running at first.
	MaxWait       = Timeout
	cheapToRepeat = 500 * time.Millisecond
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
	if overdue := a.Task.Again && a.Task.Age > Timeout; overdue {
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

// delayMove reports whether a planned move should wait. Calls within MaxWait count as those of one move.
func (w *awaitedTasks) delayMove(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.askedAt) > MaxWait {
		w.askedAt = now
	}
	if len(w.attempts) == 0 {
		return false
	}
	oldest := w.attempts[0].began
	return !oldest.After(w.askedAt) || now.Sub(oldest) >= cheapToRepeat
}

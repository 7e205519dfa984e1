package deletion

import (
	"context"
	"maps"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// A rollback that spares a deletion's row leaves it finished with all its steps, or pending for any host. If it loses the
// row, only the host that accepted the deletion knows. That host may soon restart, so it checks often, and never waits for
// an attempt to do so.
const (
	watchInterval = time.Second
	safeAfter     = 40 * time.Second // no rollback loses a row of this age
)

// accepted is a deletion whose row this host has stored or found.
type accepted struct {
	user string
	at   time.Time
}

func (q *Queue) watch(names []string, user string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range names {
		q.watched[name] = accepted{user, time.Now()}
	}
}

func (q *Queue) watching() map[string]accepted {
	q.mu.Lock()
	defer q.mu.Unlock()
	return maps.Clone(q.watched)
}

// RunWatch records this host's recent deletions again if the store loses them, until ctx is done.
func (q *Queue) RunWatch(ctx context.Context) error {
	for retry.Sleep(ctx, watchInterval) {
		if err := q.recordLost(ctx); err != nil { // the host reports a store that fails
			q.cfg.Log.Debug().Err(err).Msg("failed to check the recent deletions")
		}
	}
	return nil
}

// recordLost replaces the watched rows that the table lacks, and stops watching those that are safe.
func (q *Queue) recordLost(ctx context.Context) error {
	watched, began := q.watching(), time.Now() // before the rows are read, so that they include these
	if len(watched) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	rows, _, err := q.read(ctx)
	if err != nil {
		return err
	}
	for name, d := range watched {
		if _, stored := rows[name]; !stored {
			q.cfg.Log.Warn().Str("user", d.user).Msg("store has lost a deletion: repeating it")
			if err := q.record(ctx, d.user); err != nil {
				return err
			}
		} else if began.Sub(d.at) < safeAfter {
			continue
		}
		q.mu.Lock()
		delete(q.watched, name)
		q.mu.Unlock()
	}
	return nil
}

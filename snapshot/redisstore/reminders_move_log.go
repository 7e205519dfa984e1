package redisstore

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

const (
	// movesKept is the longest rollback after which moves are repeated. Hosts keep their other writes as long.
	movesKept = 10 * time.Second
	// maxMoves is the number of polls whose moves are kept. Beyond it the oldest is forgotten.
	maxMoves = 1024
)

// moveLog keeps the reminders that this process has recently moved between layouts. A move writes to two shards, and if
// only its target rolls back, neither has the reminder. It is safe for concurrent use.
type moveLog struct {
	rollbacks atomic.Uint64 // counts those that heartbeats have revealed, on any shard

	mu    sync.Mutex
	moves []reminderMove // guarded by mu
}

// reminderMove is what one poll has moved. It is in doubt if a rollback has been revealed since it began.
type reminderMove struct {
	reminders []snapshot.Reminder
	rollbacks uint64 // the log's count before the write
	at        time.Time
}

func (l *moveLog) add(rs []snapshot.Reminder, rollbacks uint64) {
	if len(rs) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.moves) == maxMoves {
		l.moves = slices.Delete(l.moves, 0, 1)
	}
	l.moves = append(l.moves, reminderMove{rs, rollbacks, time.Now()})
}

func (l *moveLog) inDoubt(m reminderMove) bool { return m.rollbacks != l.rollbacks.Load() }

// expire forgets the moves that are safe, given that all shards have answered a heartbeat of the given time.
func (l *moveLog) expire(beat time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.moves = slices.DeleteFunc(l.moves, func(m reminderMove) bool { return !l.inDoubt(m) && beat.Sub(m.at) > movesKept })
}

// takeInDoubt removes a move that is in doubt, if there is one.
func (l *moveLog) takeInDoubt() (reminderMove, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.moves, l.inDoubt)
	if i < 0 {
		return reminderMove{}, false
	}
	m := l.moves[i]
	l.moves = slices.Delete(l.moves, i, i+1)
	return m, true
}

// repeatMoves writes the reminders of the moves in doubt again. A move that fails stays in doubt.
func (s *Store) repeatMoves(ctx context.Context) error {
	for {
		m, ok := s.moved.takeInDoubt()
		if !ok {
			return nil
		}
		rollbacks := s.moved.rollbacks.Load()
		if _, err := s.writeReminders(ctx, mergeReminderScript, s.reminders, m.reminders); err != nil {
			s.moved.add(m.reminders, m.rollbacks)
			return err
		}
		s.moved.add(m.reminders, rollbacks)
	}
}

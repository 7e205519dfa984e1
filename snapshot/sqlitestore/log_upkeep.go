package sqlitestore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

const (
	// A flush begins at any of these limits of the current file, which bound the time to read a log after a crash.
	flushAfter   = time.Minute
	flushRecords = 128 << 10
	flushBytes   = 32 << 20
	// A log takes no further writes at either of these limits for all its files, until a flush has succeeded.
	maxLogRecords = 3 * flushRecords
	maxLogBytes   = 3 * flushBytes
	// batchOverhead is about what a batch takes in the file beside the data of its records.
	batchOverhead = 384
	// A transaction of a flush ends at either limit.
	flushStepRooms = 32
	flushStepBytes = 1 << 20
	// flushSpread is the part of the way to the next flush over which one is spread. A busy core has no time for a burst.
	flushSpread = 0.25
	// abandonedAfter is the time without a commit of its process after which others retire a log.
	abandonedAfter = 5 * time.Minute
)

// caseFlushed is a case that the simulation should reach.
const caseFlushed = "sqlitestore: a flush frees a file of a log"

func init() { invariant.Declare(caseFlushed) }

// upkeep is the state of a store's background work. Only a write starts it, and hosts renew their leases all the time.
type upkeep struct {
	mu      sync.Mutex
	began   time.Time
	cancel  context.CancelFunc // nil unless it runs
	running sync.WaitGroup
}

// tendIfDue starts the upkeep if it is time, or if it is urgent.
func (s *Store) tendIfDue(urgent bool) {
	u := &s.upkeep
	u.mu.Lock()
	defer u.mu.Unlock()
	isDue := urgent || time.Since(u.began) >= fault.Interval(flushAfter)
	if !isDue || u.cancel != nil || s.hostLog.closing.Load() {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	u.began, u.cancel = time.Now(), cancel
	u.running.Go(func() {
		// What fails here also fails the writes of callers, who report it. The next upkeep tries again.
		_, _ = s.flush(ctx), s.tidy(ctx, false)
		cancel()
		u.mu.Lock()
		defer u.mu.Unlock()
		u.cancel = nil
	})
}

// PauseLog moves the rooms of this process's log, and of sealed ones, to the database. Writes go there until resume is called, even
// after an error. A process that is about to replace itself thus spares its successor that work, for which the rooms would wait.
func (s *Store) PauseLog(ctx context.Context) (resume func(), err error) {
	s.hostLog.paused.Store(true)
	if l := s.hostLog.own.Load(); l != nil {
		err = s.retire(ctx, l.id)
	}
	if err == nil {
		err = s.tidy(ctx, false)
	}
	return func() { s.hostLog.paused.Store(false) }, err
}

// closeLog ends the upkeep, and leaves all rooms of this process in their rows.
func (s *Store) closeLog() (err error) {
	s.upkeep.mu.Lock()
	wasClosing := s.hostLog.closing.Swap(true)
	if s.upkeep.cancel != nil {
		s.upkeep.cancel()
	}
	s.upkeep.mu.Unlock()
	s.upkeep.running.Wait()
	defer s.hostLog.close()
	if l := s.hostLog.own.Load(); l != nil && !wasClosing {
		if err = s.retire(context.Background(), l.id); err == nil {
			s.hostLog.close() // Windows removes no open file
			err = s.sweep(context.Background())
		}
	}
	return err
}

// flush begins a new file of this process's log, and writes the drafts to the rows, so that it can remove the earlier file.
// It releases the rooms that have been idle since the last flush.
func (s *Store) flush(ctx context.Context) error {
	h := s.hostLog
	l := h.own.Load()
	if l == nil || h.isShunned() {
		return nil
	}
	first, age, sizes := l.rotate()
	if first == nil {
		return nil
	}
	if err := first.await(ctx); err != nil {
		return err
	}
	steps := flushSteps(sizes)
	for i, rooms := range steps {
		pause := time.Duration(float64(min(age, flushAfter)) * flushSpread / float64(len(steps)))
		if i > 0 && !l.isFull() && !h.isShunned() {
			retry.Sleep(ctx, pause)
		}
		if err := s.eachRoom(ctx, "flush the log", rooms, func(tx *conn, room wire.RoomID) error { return h.flushRoom(tx, l, room) }); err != nil {
			return err
		}
	}
	err := s.change(ctx, func(tx *conn) error {
		if h.use() != l {
			return nil
		}
		invariant.Reached(caseFlushed)
		if err := tx.Exec("UPDATE _log SET first = ? WHERE id = ?", int64(first.number), l.id); err != nil {
			return err
		}
		return h.dropIfEmpty(tx, l.id)
	})
	if err == nil {
		err = s.sweep(ctx)
	}
	if err == nil {
		l.flushed()
	}
	return err
}

// flushSteps divides rooms into transactions, by their names, because neighbors share pages.
func flushSteps(sizes map[wire.RoomID]int) (steps [][]wire.RoomID) {
	for rooms := slices.Sorted(maps.Keys(sizes)); len(rooms) > 0; {
		n := 0
		for bytes := 0; n < min(len(rooms), flushStepRooms) && bytes < flushStepBytes; n++ {
			bytes += sizes[rooms[n]]
		}
		steps, rooms = append(steps, rooms[:n]), rooms[n:]
	}
	return steps
}

func (s *Store) eachRoom(ctx context.Context, what string, rooms []wire.RoomID, f func(*conn, wire.RoomID) error) error {
	_, err := s.each(ctx, what, len(rooms), func(i int) wire.RoomID { return rooms[i] },
		func(tx *conn, i int) (error, error) { return nil, f(tx, rooms[i]) })
	return err // the verdicts are damage, which each has recorded
}

func (h *hostLog) flushRoom(tx *conn, l *ownLog, room wire.RoomID) error {
	if h.use() != l {
		return nil
	}
	if d := l.takeChanges(room); d != nil {
		if written, err := writeOwn(tx, d); written || err != nil {
			return err
		}
	}
	_, err := h.releaseOwn(tx, room)
	return err
}

// dropIfEmpty ends a log that has no rooms.
func (h *hostLog) dropIfEmpty(tx *conn, log int64) error {
	lowest, highest := keysOf(log)
	var hasRooms bool
	err := tx.QueryRow("SELECT EXISTS (SELECT 1 FROM _logged WHERE key BETWEEN ? AND ?)", lowest, highest).Scan(&hasRooms)
	if err == nil && !hasRooms {
		if err = h.seal(tx, log); err == nil {
			err = tx.Exec("DELETE FROM _log WHERE id = ?", log)
		}
	}
	return err
}

// tidy retires the logs that are sealed or abandoned, or all, and removes the files that no room needs.
func (s *Store) tidy(ctx context.Context, all bool) error {
	h := s.hostLog
	var logs []int64
	err := s.change(ctx, func(tx *conn) (err error) {
		clear(h.writes)
		var own int64
		if l := h.use(); l != nil {
			own = l.id
		}
		logs, err = column[int64](tx, `SELECT id FROM _log WHERE seen < ? AND id != ? OR ?
			UNION SELECT key >> ?4 FROM _logged WHERE key >> ?4 NOT IN (SELECT id FROM _log)`,
			s.clock()-abandonedAfter.Milliseconds(), own, all, keyBits)
		if err != nil {
			return err
		}
		return s.applyAbandonedSpool(tx)
	})
	for _, log := range logs {
		err = errors.Join(err, s.retire(ctx, log))
	}
	return errors.Join(err, s.sweep(ctx))
}

// retire releases all rooms of a log, and drops it.
func (s *Store) retire(ctx context.Context, log int64) error {
	var rooms []wire.RoomID
	lowest, highest := keysOf(log)
	err := s.view(ctx, func(c *conn) (err error) {
		rooms, err = column[wire.RoomID](c, "SELECT name FROM _logged WHERE key BETWEEN ? AND ? ORDER BY name", lowest, highest)
		return err
	})
	if err != nil {
		return err
	}
	for step := range slices.Chunk(rooms, batch) {
		err := s.eachRoom(ctx, "empty the log", step, func(tx *conn, room wire.RoomID) error {
			var key int64 // the room may have entered another log since
			err := tx.QueryRow("SELECT coalesce((SELECT key FROM _logged WHERE name = ?), 0)", string(room)).Scan(&key)
			if err == nil && logOf(key) == log {
				_, err = s.hostLog.release(tx, room, toContinue)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return s.change(ctx, func(tx *conn) error { return s.hostLog.dropIfEmpty(tx, log) })
}

// sweep removes the files that no room needs. It looks under the write lock, because a transaction creates a log's files before its row.
func (s *Store) sweep(ctx context.Context) error {
	files, err := logfile.List(s.hostLog.prefix)
	if err != nil || len(files) == 0 {
		return err
	}
	var unneeded []logfile.Name
	err = s.change(ctx, func(tx *conn) error {
		unneeded = nil
		for _, f := range files {
			lowest, highest := keysOf(f.Log)
			var needed bool
			err := tx.QueryRow(`SELECT coalesce((SELECT ?2 = 0 OR ?2 >= first FROM _log WHERE id = ?1),
				EXISTS (SELECT 1 FROM _logged WHERE key BETWEEN ?3 AND ?4))`, f.Log, int64(f.First), lowest, highest).Scan(&needed)
			if err != nil {
				return err
			}
			if !needed {
				unneeded = append(unneeded, f)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	var stuck int64 // on Windows, a reader keeps a file until a later sweep
	for _, f := range unneeded {
		if f.Log != stuck && logfile.Remove(f) != nil {
			stuck = f.Log
		}
	}
	return nil
}

// Package merge puts a backup into a store, while hosts may be running on it. It compares both room by room, and the later state
// wins. So it needs to be told of no loss, and it changes nothing in a store that has lost nothing.
//
//   - A live room that its host has not saved again yet wins too, as after any rollback of the store.
//   - If a room's two histories have diverged, the state that loses is kept as an archive.
//   - Each room arrives whole, and after its alarms, receipts and copies.
//   - From the first write until the last, the [storeloss.Record] is open. So a merge that is interrupted can be repeated.
package merge

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

// Store is a store without its checkpoint keys.
type Store interface {
	storeloss.Store
	snapshot.Loader
	storedump.Target
}

// Backup is the store of a backup.
type Backup struct {
	storedump.Source
	Time  time.Time       // zero if it is unknown
	Stamp storeloss.Stamp // likewise
}

// Result says what a merge has done. It counts closed rooms too.
type Result struct {
	Restored int // rooms that have the backup's state now
	Kept     int // rooms of the backup that the store has in the same state, or in a later one
	// Expired counts the rooms that stay absent, because the backup is so old that they may have closed without a trace.
	Expired  int
	Diverged []Divergence
	// Loss is the store's record as the merge has found it. It is zero unless it was open or accepted.
	Loss storeloss.Record
	// Settled is set if the store was behind, or awaited a restore. Otherwise the merge has written nothing.
	Settled bool
}

// Divergence is a room that the store has started from a state other than the backup's.
type Divergence struct {
	Room      wire.RoomID
	HasBackup bool        // the room has the backup's state now
	Archive   wire.RoomID // has the other state
}

// Run gives a store what it lacks of a backup, and settles its loss. It calls progress after each batch.
func Run(ctx context.Context, store Store, backup Backup, progress func(Result)) (Result, error) {
	m := &merge{store: store, backup: backup, process: "restore-" + rand.Text(), progress: progress, tables: tables{}}
	if isBehind, err := m.survey(ctx); !isBehind || err != nil {
		return m.result, err
	}
	m.result = Result{Loss: m.result.Loss}
	if err := m.openLoss(ctx); err != nil {
		return m.result, err
	}
	for _, step := range []func(context.Context) error{
		func(ctx context.Context) error { return eachBatch(ctx, backup, m.add) },
		func(ctx context.Context) error {
			return m.tables.addTo(ctx, store, m.isOlder, func(string) bool { return true })
		},
		m.beat,
		func(ctx context.Context) error { return storeloss.RaiseStamp(ctx, store, 0, backup.Stamp) },
		m.settleLoss,
		m.beat,
	} {
		if err := step(ctx); err != nil {
			return m.result, fmt.Errorf("%w\nthe restore is incomplete, and the rooms wait until you run it again", err)
		}
	}
	m.result.Settled = true
	return m.result, nil
}

type merge struct {
	store    Store
	backup   Backup
	progress func(Result)
	judge
	tables tables
	result Result

	process string // of the heartbeats
	beats   uint64
	first   snapshot.Beat
}

func (m *merge) id() uint32 { return storeloss.ID(m.first.Mark) }

var errFound = errors.New("the backup has a later state of a room")

// survey finds out what is known of the store's history, and reports whether there is anything to do. It reads the rooms only if
// nothing else shows that.
func (m *merge) survey(ctx context.Context) (isBehind bool, err error) {
	if err := m.beat(ctx); err != nil {
		return false, err
	}
	loss, err := storeloss.Read(ctx, m.store)
	if err != nil {
		return false, err
	}
	stamp, err := storeloss.ReadStamp(ctx, m.store)
	if err != nil {
		return false, err
	}
	if loss.IsOpen(m.id()) || loss.IsAccepted(m.id()) {
		m.result.Loss = loss.Record
	}
	m.judge = newJudge(m.result.Loss, loss.Damaged, stamp, m.backup, m.first.Time)
	if m.result.Loss.Store != 0 || loss.Awaits(m.id()) || stamp < m.backup.Stamp {
		return true, nil
	}
	err = eachBatch(ctx, m.backup, func(ctx context.Context, b batch) error {
		stored, err := m.load(ctx, b.rooms)
		for i := range stored {
			v := m.compare(stored[i], b.rooms[i])
			if v.restores || v.diverged {
				return errFound
			}
			m.count(v)
		}
		m.progress(m.result)
		return err
	})
	if !errors.Is(err, errFound) {
		return false, err
	}
	if m.backup.Stamp == 0 { // so nothing shows that the store has ever had this backup's state
		m.mayHaveForked, m.isOlder = true, true
	}
	return true, nil
}

var errLostAgain = errors.New("the store has restarted, failed over or lost data")

// beat fails if the store may have lost what this merge has written.
func (m *merge) beat(ctx context.Context) error {
	got, err := m.store.Beat(ctx, m.process, m.beats+1)
	if err != nil {
		return err
	}
	if m.beats == 0 {
		m.first = got
	}
	if got.Mark != m.first.Mark || got.Server != m.first.Server || got.Last < m.beats {
		return errLostAgain
	}
	m.beats++
	return nil
}

// openLoss keeps rooms from starting before they are compared. It keeps what a repeated merge needs to know.
func (m *merge) openLoss(ctx context.Context) error {
	_, err := storeloss.Update(ctx, m.store, func(l *storeloss.Loss) error {
		if !l.IsOpen(m.id()) {
			l.Record = storeloss.Record{Store: m.id(), Since: m.first.Time, Lacks: m.first.Time, Older: m.isOlder, Cause: "a restore has not ended"}
		}
		return nil
	})
	return err
}

func (m *merge) settleLoss(ctx context.Context) error {
	_, err := storeloss.Update(ctx, m.store, func(l *storeloss.Loss) error {
		if m.result.Loss.Store == 0 && l.IsOpen(m.id()) && l.Watched { // the hosts have recorded it only after the survey
			m.result.Loss = l.Record
		}
		l.Settle(m.id(), m.first.Time)
		l.Restored = true
		return nil
	})
	return err
}

// Package refill puts a backup into a store that has lost data, while hosts may be running on it.
//
//   - A room that the store has in the backup's epoch or a later one stays as it is. So does every other record that it has.
//   - A live room that its host has not saved again yet wins too, as after any rollback of the store.
//   - Each room arrives whole, and after its alarms, receipts and copies. Hosts may start it at once.
//   - Until the last room is there, the [storeloss.Record] is open. So a refill that is interrupted can be repeated.
package refill

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/storedump"
	"github.com/limpet-games/limpet/internal/storeloss"
	"github.com/limpet-games/limpet/snapshot"
)

// A batch ends with the first room at which it has this many records or bytes of data.
const (
	batchRecords = 500
	batchBytes   = 4 << 20
)

// Store is a store without its checkpoint keys.
type Store interface {
	snapshot.Tables
	storedump.Target
	Beat(ctx context.Context, process string, n uint64) (snapshot.Beat, error)
}

// Result says what a refill has done.
type Result struct {
	Restored, Kept int // rooms, including closed ones
	// UnderHosts is set if hosts have run through the loss.
	UnderHosts bool
}

// IsAwaited reports whether a store is known to have lost data that nobody has restored or given up.
func IsAwaited(ctx context.Context, store Store) (bool, error) {
	beat, err := store.Beat(ctx, "restore", 0)
	if err != nil {
		return false, err
	}
	loss, _, err := storeloss.Read(ctx, store)
	return loss.IsOpen(storeloss.ID(beat.Mark)), err
}

// Run adds to a store what it lacks of a backup, and settles its loss. It calls progress after each batch.
func Run(ctx context.Context, store Store, backup storedump.Source, progress func(Result)) (Result, error) {
	r := &refill{store: store, process: "restore-" + rand.Text(), progress: progress, tables: tables{}}
	err := r.beat(ctx)
	if err == nil {
		err = r.recordLoss(ctx, false)
	}
	if err != nil {
		return Result{}, err
	}
	for _, step := range []func(context.Context) error{
		func(ctx context.Context) error { return r.addRooms(ctx, backup) },
		func(ctx context.Context) error { return r.tables.addTo(ctx, store, func(string) bool { return true }) },
		r.beat,
		func(ctx context.Context) error { return r.recordLoss(ctx, true) },
		r.beat,
	} {
		if err := step(ctx); err != nil {
			return r.result, fmt.Errorf("%w\nthe restore is incomplete, and the missing rooms wait until you run it again", err)
		}
	}
	return r.result, nil
}

type refill struct {
	store    Store
	progress func(Result)
	tables   tables
	result   Result

	process string // of the heartbeats
	beats   uint64
	first   snapshot.Beat
}

var errLostAgain = errors.New("the store has restarted, failed over or lost data")

// beat fails if the store may have lost what this refill has written.
func (r *refill) beat(ctx context.Context) error {
	got, err := r.store.Beat(ctx, r.process, r.beats+1)
	if err != nil {
		return err
	}
	if r.beats == 0 {
		r.first = got
	}
	if got.Mark != r.first.Mark || got.Server != r.first.Server || got.Last < r.beats {
		return errLostAgain
	}
	r.beats++
	return nil
}

// recordLoss opens or settles the record. Hosts write it too, when they notice the loss.
func (r *refill) recordLoss(ctx context.Context, settled bool) error {
	id := storeloss.ID(r.first.Mark)
	for {
		loss, revision, err := storeloss.Read(ctx, r.store)
		if err != nil {
			return err
		}
		if loss.Store != id {
			loss = storeloss.Record{Store: id, Since: r.first.Time}
		}
		loss.Settled, loss.Restored, r.result.UnderHosts = settled, settled, loss.Was != 0
		if err := loss.Write(ctx, r.store, revision); !errors.Is(err, snapshot.ErrTableChanged) {
			return err
		}
	}
}

// addRooms adds the rooms, and all that precedes them. It reads a batch while it writes the one before.
func (r *refill) addRooms(ctx context.Context, backup storedump.Source) error {
	group, ctx := errgroup.WithContext(ctx)
	batches := make(chan []storedump.Record)
	group.Go(func() error {
		defer close(batches)
		return split(ctx, backup, batches)
	})
	group.Go(func() error {
		for batch := range batches {
			if err := r.add(ctx, batch); err != nil {
				return err
			}
		}
		return nil
	})
	return group.Wait()
}

// split sends the records of a backup in batches, each with the rooms of its journal entries.
func split(ctx context.Context, backup storedump.Source, batches chan<- []storedump.Record) error {
	var batch []storedump.Record
	size := 0
	send := func() error {
		select {
		case batches <- batch:
			batch, size = nil, 0
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	err := backup.Each(ctx, func(record storedump.Record) error {
		batch, size = append(batch, record), size+storedump.Size(record)
		_, awaitsRoom := record.(storedump.Entry)
		if awaitsRoom || len(batch) < batchRecords && size < batchBytes {
			return nil
		}
		return send()
	})
	if err != nil {
		return err
	}
	return send()
}

func (r *refill) add(ctx context.Context, batch []storedump.Record) error {
	var records []storedump.Record
	rooms := 0
	for _, record := range batch {
		switch record := record.(type) {
		case storedump.Row:
			r.tables.collect(record)
		case storedump.Room:
			rooms, records = rooms+1, append(records, record)
		case storedump.Entry, storedump.Reminder, storedump.Receipts, storedump.Copy, storedump.Lease:
			records = append(records, record)
		}
	}
	if rooms > 0 { // all rows have come
		if err := r.tables.addTo(ctx, r.store, precedesRooms); err != nil {
			return err
		}
	}
	added, err := r.store.AddMissing(ctx, records)
	if err != nil {
		return err
	}
	r.result.Restored += added
	r.result.Kept += rooms - added
	r.progress(r.result)
	return nil
}

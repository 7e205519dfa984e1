package merge

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

const (
	// A batch ends with the first room at which it has this many records or bytes of data.
	batchRecords = 500
	batchBytes   = 4 << 20
	// batchTimeout is for one call of the store, which may cross a slow network.
	batchTimeout = time.Minute
)

// batch is consecutive records of a backup.
type batch struct {
	rows   []storedump.Row
	others []storedump.Record // for [storedump.Target.AddMissing]
	rooms  []room
}

// room is a room of the backup.
type room struct {
	storedump.Room
	entries [][]byte
}

// state returns the room as a store would load it.
func (r room) state() snapshot.LoadResult {
	return snapshot.LoadResult{
		Claim: r.Claim, Holder: r.Holder, Closed: !r.Closed.IsZero(), Data: r.Data, Note: r.Note,
		Journal: snapshot.Journal{Base: r.Base, Entries: r.entries},
	}
}

// eachBatch calls f with the records of a backup. It reads a batch while f has the one before.
func eachBatch(ctx context.Context, backup storedump.Source, f func(context.Context, batch) error) error {
	group, ctx := errgroup.WithContext(ctx)
	batches := make(chan batch)
	group.Go(func() error {
		defer close(batches)
		return split(ctx, backup, batches)
	})
	group.Go(func() error {
		for b := range batches {
			if err := f(ctx, b); err != nil {
				return err
			}
		}
		return nil
	})
	return group.Wait()
}

func split(ctx context.Context, backup storedump.Source, batches chan<- batch) error {
	var b batch
	var entries [][]byte
	records, size := 0, 0
	send := func() error {
		select {
		case batches <- b:
			b, records, size = batch{}, 0, 0
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	err := backup.Each(ctx, func(record storedump.Record) error {
		records, size = records+1, size+storedump.Size(record)
		switch r := record.(type) {
		case storedump.Entry:
			entries = append(entries, r.Data)
			return nil
		case storedump.Room:
			b.rooms, entries = append(b.rooms, room{r, entries}), nil
		case storedump.Row:
			b.rows = append(b.rows, r)
		case storedump.Reminder, storedump.Receipts, storedump.Copy, storedump.Lease:
			b.others = append(b.others, record)
		}
		if records < batchRecords && size < batchBytes {
			return nil
		}
		return send()
	})
	if err != nil {
		return err
	}
	return send()
}

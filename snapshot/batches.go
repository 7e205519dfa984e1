package snapshot

import (
	"context"
	"iter"
	"time"

	"github.com/limpet-games/limpet/wire"
)

const (
	// MaxBatchBytes limits the checkpoints that background work loads at once. A larger one is loaded alone.
	MaxBatchBytes = 4 << 20
	maxBatchRooms = 128

	batchTimeout = 30 * time.Second // plus its TransferTime
	slowestLink  = 1 << 20          // bytes per second
)

// TransferTime returns what a deadline should add for data that goes to or from a store.
func TransferTime(bytes int64) time.Duration { return time.Duration(bytes) * time.Second / slowestLink }

// FirstBatch returns how many items make up the next batch, given their sizes. That is at least one, unless there is none.
func FirstBatch[T any](items []T, bytesOf func(T) int64) (n int) {
	for bytes := int64(0); n < min(len(items), maxBatchRooms); n++ {
		if bytes += bytesOf(items[n]); bytes > MaxBatchBytes && n > 0 {
			break
		}
	}
	return n
}

// Batches divides listed rooms into batches for LoadBatch.
func Batches(listed []Entry) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		for rest := listed; len(rest) > 0; {
			n := FirstBatch(rest, func(e Entry) int64 { return e.Bytes })
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// Loader is the part of a Store that reads rooms.
type Loader interface {
	Load(ctx context.Context, rooms []wire.RoomID) ([]LoadResult, error)
}

// LoadBatch loads listed rooms. Unless ctx has a deadline, it gets one that allows for their size.
func LoadBatch(ctx context.Context, s Loader, batch []Entry) ([]LoadResult, error) {
	rooms, timeout := make([]wire.RoomID, len(batch)), batchTimeout
	for i, e := range batch {
		rooms[i] = e.Claim.Room
		timeout += TransferTime(e.Bytes)
	}
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	return s.Load(ctx, rooms)
}

// LoadOne loads one room.
func LoadOne(ctx context.Context, s Loader, room wire.RoomID) (LoadResult, error) {
	all, err := s.Load(ctx, []wire.RoomID{room})
	if err != nil {
		return LoadResult{}, err
	}
	return all[0], nil
}

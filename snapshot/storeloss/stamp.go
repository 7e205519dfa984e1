package storeloss

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// StampTable has no rows. Its revision is the stamp.
const StampTable = "stamp"

// A Stamp is a time in Unix milliseconds. A store that has a stamp has all that its backups up to that stamp have, or an operator
// has given that up. A backup gets its stamp after it has read the store, and before its manifest is written. So the store of
// any later moment has the stamp, and one that lacks it is behind.
type Stamp uint64

// StampOf returns the stamp of a time.
func StampOf(t time.Time) Stamp { return Stamp(max(0, t.UnixMilli())) }

// Time is the inverse of [StampOf], and zero for the zero stamp.
func (s Stamp) Time() time.Time {
	if s == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(s)).UTC()
}

// Sharded is a store whose shards can go back in time one by one, so that each needs a stamp.
type Sharded interface {
	// Shards returns tables that are spread over the shards, in addition to the store's own.
	Shards() []snapshot.Tables
}

func shardsOf(store snapshot.Tables) []snapshot.Tables {
	all := []snapshot.Tables{store}
	if s, ok := store.(Sharded); ok {
		all = append(all, s.Shards()...)
	}
	return all
}

// ReadStamp returns the least stamp of the shards that have one, or 0. A shard that was emptied changes the store's ID instead.
func ReadStamp(ctx context.Context, store snapshot.Tables) (least Stamp, err error) {
	for _, shard := range shardsOf(store) {
		t, err := shard.Table(ctx, StampTable, 0)
		if err != nil {
			return 0, fmt.Errorf("read the stamp of the last backup: %w", err)
		}
		if s := Stamp(t.Revision); s != 0 && (least == 0 || s < least) {
			least = s
		}
	}
	return least, nil
}

// ErrWentBack means that a store has lost a stamp since it was read.
var ErrWentBack = errors.New("the store has gone back in time")

// RaiseStamp gives the store a stamp, unless it has a later one. It fails with ErrWentBack unless it still has the stamp from.
func RaiseStamp(ctx context.Context, store snapshot.Tables, from, to Stamp) error {
	if least, err := ReadStamp(ctx, store); err != nil {
		return err
	} else if least < from {
		return ErrWentBack
	}
	for _, shard := range shardsOf(store) {
		err := snapshot.ErrTableChanged
		for errors.Is(err, snapshot.ErrTableChanged) {
			err = raiseShard(ctx, shard, from, to)
		}
		if err != nil {
			return fmt.Errorf("stamp the store: %w", err)
		}
	}
	return nil
}

func raiseShard(ctx context.Context, shard snapshot.Tables, from, to Stamp) error {
	t, err := shard.Table(ctx, StampTable, 0)
	switch has := Stamp(t.Revision); {
	case err != nil, has >= to:
		return err
	case has != 0 && has < from:
		return ErrWentBack
	}
	// A full Redis, where a backup matters most, accepts any change that deletes a row, even one that does not exist.
	return shard.ChangeTable(ctx, StampTable, t.Revision, uint64(to), map[string][]byte{"none": nil})
}

package copies

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/sys/pace"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// With a schedule, a room is copied at the start of each interval if it is running, and otherwise when it next starts.
// So the state that it had at the start of an interval is either in a copy, or still the stored one.

const (
	intervalsKept   = 25 // the lifetime of a scheduled copy, unless it is the room's first of a day
	scheduledAtOnce = 16
	restFactor      = 9 // the schedule rests this many times as long as it has worked
)

func (k *Keeper) runSchedule(ctx context.Context) error {
	for k.cfg.Every > 0 {
		now := k.now()
		if !retry.Sleep(ctx, now.Truncate(k.cfg.Every).Add(k.cfg.Every).Sub(now)) {
			break
		}
		if err := k.copyRunning(ctx); err != nil && ctx.Err() == nil {
			k.cfg.Log.Warn().Err(err).Msg("failed to keep the scheduled copies of some rooms")
		}
	}
	return nil
}

// copyRunning copies what the store has of the host's rooms, without disturbing them. It returns the last error.
func (k *Keeper) copyRunning(ctx context.Context) (failed error) {
	job := pace.Start(0, pace.Times(restFactor, restFactor*keepTimeout))
	for rest := k.cfg.Host.DurableRooms(); len(rest) > 0; {
		n := min(snapshot.FirstBatch(rest, func(e snapshot.Entry) int64 { return e.Bytes }), scheduledAtOnce)
		var copies errgroup.Group
		for _, e := range rest[:n] {
			copies.Go(func() error { return k.copyStored(ctx, e.Claim, e.Bytes) })
		}
		rest = rest[n:]
		if err := copies.Wait(); err != nil {
			failed = err
		}
		if !job.Rest(ctx) {
			break
		}
	}
	return failed
}

func (k *Keeper) copyStored(ctx context.Context, c snapshot.Claim, bytes int64) error {
	ctx, cancel := context.WithTimeout(ctx, keepTimeout+snapshot.TransferTime(2*bytes)) // it is read, and written
	defer cancel()
	err := k.keepScheduled(ctx, c, func() (api.StoredCopy, error) {
		all, err := k.cfg.Store.Load(ctx, []wire.RoomID{c.Room})
		if err != nil {
			return api.StoredCopy{}, err
		}
		return Stored(all[0]), all[0].Err
	})
	if err != nil {
		k.skip(api.CauseSchedule, c.Room, err)
	}
	return err
}

// keepScheduled keeps a copy if the room is older than the current interval, and has none from it.
func (k *Keeper) keepScheduled(ctx context.Context, c snapshot.Claim, read func() (api.StoredCopy, error)) error {
	now := k.now()
	interval := now.Truncate(k.cfg.Every)
	if k.cfg.Every == 0 || createdAt(c).After(interval) {
		return nil
	}
	have, err := k.awaitEntries(ctx, c.Room)
	if err != nil {
		return err
	}
	var last entry
	if len(have) > 0 {
		last = have[len(have)-1]
	}
	if !last.Time.Before(interval) {
		return nil
	}
	data, err := read()
	if err != nil || isEmpty(data) {
		return err
	}
	lifetime := min(intervalsKept*k.cfg.Every, KeptFor)
	switch {
	case last.Time.Before(now.Truncate(day)):
		lifetime = KeptFor
	case last.checksum == checksum(data) && !last.Expires.Before(now.Add(lifetime)): // that copy serves as well
		return nil
	}
	return k.add(ctx, Copy{StoredCopy: data, Cause: api.CauseSchedule}, have, lifetime)
}

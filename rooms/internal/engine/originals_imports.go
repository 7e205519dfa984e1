package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/retention"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// beforeImport archives the data that an import replaces.
func (o *Originals) beforeImport(c snapshot.Claim, data []byte, j snapshot.Journal) error {
	now := o.clock.At(time.Now())
	_, err := o.write(snapshot.Origin{Room: c.Room, Incarnation: c.Incarnation, Epoch: c.Epoch, At: now, Why: retention.BeforeImport,
		Expires: now.Add(retention.OriginalsFor)}, data, j)
	if err != nil {
		return wire.Refuse(wire.CodeUnavailable, "failed to keep the previous state, so nothing has changed: "+brief(err))
	}
	return nil
}

// dropEarlierImports leaves room for the originals of deploys.
func (o *Originals) dropEarlierImports(ctx context.Context, id wire.RoomID) {
	if all, err := o.list(ctx, id, true); err == nil && len(all) > 1 {
		_ = o.remove(ctx, all[1:]) // they expire anyway
	}
}

// list returns a room's originals from imports, or the others, latest first.
func (o *Originals) list(ctx context.Context, id wire.RoomID, ofImports bool) ([]snapshot.LoadResult, error) {
	all, err := o.cfg.Store.Load(ctx, snapshot.OriginalNames(id))
	keptAt := func(l snapshot.LoadResult) time.Time {
		from, _ := snapshot.ReadOrigin(l.Note)
		return from.At
	}
	all = slices.DeleteFunc(all, func(l snapshot.LoadResult) bool {
		from, _ := snapshot.ReadOrigin(l.Note)
		if errors.Is(l.Err, snapshot.ErrUnknown) {
			err = l.Err
		}
		return l.Closed || from.Room != id || (from.Why == retention.BeforeImport) != ofImports || l.Err == nil && l.Data == nil && len(l.Journal.Entries) == 0
	})
	slices.SortFunc(all, func(a, b snapshot.LoadResult) int { return keptAt(b).Compare(keptAt(a)) })
	return all, err
}

// remove deletes originals.
func (o *Originals) remove(ctx context.Context, all []snapshot.LoadResult) error {
	if len(all) == 0 {
		return nil
	}
	var closes []snapshot.CloseRequest
	for _, l := range all {
		closes = append(closes, snapshot.CloseRequest{Claim: l.Claim})
	}
	errs, err := o.cfg.Store.Close(ctx, closes)
	return errors.Join(append(errs, err)...)
}

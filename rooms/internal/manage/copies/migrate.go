package copies

import (
	"context"
	"errors"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Release 0.10.0 stores a few copies as archived rooms, which it calls originals. This file reads those as copies.

// withOriginals returns a room's copies and originals, the oldest first, and the originals by their key, which is their name.
func (k *Keeper) withOriginals(ctx context.Context, room wire.RoomID) ([]entry, map[string]snapshot.LoadResult, error) {
	listed, err := k.entriesOf(ctx, []wire.RoomID{room})
	if err != nil {
		return nil, nil, err
	}
	loaded, err := k.cfg.Store.Load(ctx, snapshot.OriginalNames(room))
	if err != nil {
		return nil, nil, err
	}
	all, originals := listed[0], map[string]snapshot.LoadResult{}
	for _, l := range loaded {
		if errors.Is(l.Err, snapshot.ErrUnknown) {
			return nil, nil, l.Err
		}
		c, key := fromOriginal(l), string(l.Claim.Room)
		if interrupted := l.Err == nil && isEmpty(c.StoredCopy); interrupted || l.Closed || c.Claim.Room != room {
			continue
		}
		originals[key] = l
		all = append(all, entry{room: room, incarnation: c.Claim.Incarnation,
			Copy: api.Copy{Key: key, Cause: c.Cause, Time: c.Time, Saved: c.Time, Expires: c.Time.Add(KeptFor)}})
	}
	slices.SortFunc(all, byTime)
	return all, originals, nil
}

func fromOriginal(l snapshot.LoadResult) Copy {
	o, _ := snapshot.ReadOrigin(l.Note)
	c := Copy{StoredCopy: Stored(l), Cause: api.CauseLoss, Why: o.Why, Time: o.At}
	c.Claim, c.Note = snapshot.Claim{Room: o.Room, Incarnation: o.Incarnation, Epoch: o.Epoch}, o.Note
	if o.Why == BeforeImport {
		c.Cause = api.CauseEdit
	}
	return c
}

package retention

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
)

// expireOriginals deletes the expired originals of 0.10.0 in a page of a listing. In left, it counts the originals and
// copies that have lost data. It ignores the kinds for which mine returns false.
func (r *removal) expireOriginals(ctx context.Context, page []snapshot.Entry, mine func(kind string) bool, left usageByKind) error {
	lossy, err := r.cfg.Copies.CountLossy(ctx, page)
	if err != nil { // rooms must expire even if copies are unreadable
		r.cfg.Log.Warn().Err(err).Msg("failed to count the copies of rooms that have lost data")
	}
	for kind, n := range lossy {
		if mine(kind) {
			left.add(kind, n, 0)
		}
	}
	var originals []snapshot.Entry
	for _, e := range page {
		if id := e.Claim.Room; !e.Closed && snapshot.IsOriginal(id) && mine(id.Kind()) {
			originals = append(originals, e)
		}
	}
	for batch := range snapshot.Batches(originals) {
		loaded, err := snapshot.LoadBatch(ctx, r.cfg.Unsealed, batch)
		if err != nil {
			return fmt.Errorf("load originals: %w", err)
		}
		var closes []snapshot.CloseRequest
		var sizes []int64
		for _, l := range loaded {
			// An operator's archive has no expiry, whatever its name. A copy that was interrupted may have no note.
			o, noted := snapshot.ReadOrigin(l.Note)
			switch {
			case l.Closed || l.Err != nil && !errors.Is(l.Err, snapshot.ErrMissing):
			case r.now.Sub(claimTime(l.Claim)) < copies.KeptFor:
				if o.Why != copies.BeforeImport {
					left.add(l.Claim.Room.Kind(), 1, int64(len(l.Data)))
				}
			case !noted || !o.Expires.IsZero() && !o.Expires.After(r.now):
				closes, sizes = append(closes, snapshot.CloseRequest{Claim: l.Claim}), append(sizes, int64(len(l.Data)))
			}
		}
		if err := r.close(ctx, closes, sizes); err != nil {
			return fmt.Errorf("delete originals: %w", err)
		}
	}
	return nil
}

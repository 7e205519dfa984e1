package retention

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// OriginalsFor is how long the store keeps the original of a room that has lost data; see snapshot.KeepOriginals.
const OriginalsFor = 7 * 24 * time.Hour

// BeforeImport is the Origin.Why of the original that an import keeps. It is stored, so it must not change.
const BeforeImport = "an operator has replaced its state"

// expireOriginals deletes the expired originals in a page of a listing, and counts the others in left, by kind,
// except those of imports. It ignores the kinds for which mine returns false.
func (r *removal) expireOriginals(ctx context.Context, page []snapshot.Entry, mine func(kind string) bool, left usageByKind) error {
	var originals []wire.RoomID
	for _, e := range page {
		if id := e.Claim.Room; !e.Closed && snapshot.IsOriginal(id) && mine(id.Kind()) {
			originals = append(originals, id)
		}
	}
	for ids := range slices.Chunk(originals, maxLoaded) {
		loaded, err := r.cfg.Unsealed.Load(ctx, ids)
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
			case r.now.Sub(claimTime(l.Claim)) < OriginalsFor:
				if o.Why != BeforeImport {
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

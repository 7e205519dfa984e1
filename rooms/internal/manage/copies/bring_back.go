package copies

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// KeepsEnds reports whether a room that ends now can get a copy.
func (k *Keeper) KeepsEnds() bool {
	return k.cfg.Host.StoreFill() < maxFill[api.CauseEnd]
}

// EndOf returns the copy from the end of an incarnation, or for 0 the room's latest such copy.
func (k *Keeper) EndOf(ctx context.Context, room wire.RoomID, of wire.Incarnation) (c Copy, found bool, err error) {
	all, err := k.lists.Do(ctx, room)
	for _, e := range slices.Backward(all) {
		if e.Cause == api.CauseEnd && (of == 0 || e.incarnation == of) {
			c, err = k.load(ctx, e)
			return c, err == nil, err
		}
	}
	return c, false, err
}

// CheckGone returns the store's record of a room, or snapshot.ErrExists unless the room has ended, is lost, or has only
// begun to return.
func (k *Keeper) CheckGone(ctx context.Context, room wire.RoomID) (snapshot.LoadResult, error) {
	all, err := snapshot.Unsealed(k.cfg.Store).Load(ctx, []wire.RoomID{room})
	if err != nil {
		return snapshot.LoadResult{}, err
	}
	l := all[0]
	_, returning := snapshot.ReadOrigin(l.Note)
	switch {
	case errors.Is(l.Err, snapshot.ErrNoRoom), errors.Is(l.Err, snapshot.ErrMissing):
	case l.Err != nil:
		return l, l.Err
	case !l.Closed && !returning && !isEmpty(Stored(l)):
		return l, snapshot.ErrExists
	}
	return l, nil
}

// IsFinal reports whether a copy is the last state of its incarnation, given the store's record of its room. Only such a
// copy may continue the incarnation: other rooms have seen nothing of it that the copy does not know.
func (c Copy) IsFinal(now snapshot.LoadResult) bool {
	ranOn := now.Closed && now.Claim.Incarnation == c.Claim.Incarnation && now.Claim.Epoch > c.Claim.Epoch
	return c.Cause == api.CauseEnd && !ranOn
}

// AsOf returns a time that the copy's state is not older than.
func (c Copy) AsOf() time.Time {
	if saved, err := SavedAt(c.StoredCopy); err == nil && saved.After(createdAt(c.Claim)) {
		return saved
	}
	return createdAt(c.Claim)
}

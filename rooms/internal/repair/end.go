package repair

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// Lasts reports whether a room gets a copy when the game ends it. All do but those that begin and end under one deploy
// within a day, and belong to no user: a week of finished matches would outgrow the store. It does not call the store.
func (k *Keeper) Lasts(kind *rooms.Kind, c snapshot.Claim) bool {
	if k.copies == nil || kind.Durability == rooms.None() {
		return false
	}
	if kind.PerUser || k.now().Sub(createdAt(c)) >= day {
		return true
	}
	d := k.deploy.Load()
	return d == nil || d.inherits(c, k.now())
}

// KeepsExpired is like Lasts, for a room that expires. If a deploy has shortened its retention, any room gets a copy.
func (k *Keeper) KeepsExpired(kind *rooms.Kind, c snapshot.Claim) bool {
	d := k.deploy.Load()
	return k.Lasts(kind, c) || (d != nil && d.shortened[kind.Name])
}

// BeforeRemoval keeps copies of stored rooms that are about to be deleted by a change, or else by this deploy. It keeps
// none in a nearly full store, where deleting rooms is the remedy.
func (k *Keeper) BeforeRemoval(ctx context.Context, change, why string, all []snapshot.LoadResult) error {
	var keeps errgroup.Group
	for _, l := range all {
		keeps.Go(func() error {
			err := k.Keep(ctx, Copy{StoredCopy: Stored(l), Cause: api.CauseEnd, Change: change, Why: why})
			if errors.Is(err, ErrNoSpace) { // Keep has reported it
				return nil
			}
			return err
		})
	}
	return keeps.Wait()
}

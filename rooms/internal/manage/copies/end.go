package copies

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// Lasts reports whether a room gets a copy when the game ends it. All do but those that begin and end under one deploy
// within a day, and belong to no user: a week of finished matches would outgrow the store. It does not call the store.
func (k *Keeper) Lasts(kind *rooms.Kind, c snapshot.Claim) bool {
	if kind.Durability == rooms.None() {
		return false
	}
	if kind.PerUser || k.now().Sub(createdAt(c)) >= day {
		return true
	}
	d := k.deploy.Load()
	return d == nil || d.inherits(c, k.now())
}

// BeforeExpiry keeps copies of stored rooms that are about to expire: those that last, and all whose retention a recent
// deploy has shortened. kinds must have their kinds.
func (k *Keeper) BeforeExpiry(ctx context.Context, kinds map[string]*rooms.Kind, all []snapshot.LoadResult) error {
	d := k.deploy.Load()
	return k.keepEnded(ctx, "", "it has expired", slices.DeleteFunc(slices.Clone(all), func(l snapshot.LoadResult) bool {
		kind := l.Claim.Room.Kind()
		shortened := d != nil && d.shortened[kind]
		return !shortened && !k.Lasts(kinds[kind], l.Claim)
	}))
}

// BeforeRemoval keeps copies of stored rooms that a command is about to delete, and records it unless it has an ID. In a
// nearly full store, where deleting rooms is the remedy, it writes nothing.
func (k *Keeper) BeforeRemoval(ctx context.Context, command *api.Change, all []snapshot.LoadResult) (err error) {
	if command.ID == "" && k.hasSpace(api.CauseEnd) {
		*command, err = k.Record(ctx, *command)
	}
	if err == nil && command.ID != "" {
		all = slices.DeleteFunc(slices.Clone(all), func(l snapshot.LoadResult) bool { return snapshot.IsAside(l.Claim.Room) })
		err = k.keepEnded(ctx, command.ID, "an operator has removed it", all)
	}
	if errors.Is(err, snapshot.ErrFull) || (err == nil && command.ID == "") {
		k.cfg.Log.Warn().Int("rooms", len(all)).Msg("the store is too full for copies of removed rooms")
		return nil
	}
	return err
}

func (k *Keeper) keepEnded(ctx context.Context, change, why string, all []snapshot.LoadResult) error {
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

// KeepEnd keeps the copy of a closed room. It retries until ctx is done, because the tombstone needs the store too.
func (k *Keeper) KeepEnd(ctx context.Context, c Copy) (err error) {
	for range storeRetry.Attempts(ctx) {
		err = k.Keep(ctx, c)
		for _, final := range []error{nil, ErrNoSpace, snapshot.ErrFull, snapshot.ErrTooBig, snapshot.ErrBadRequest} {
			if errors.Is(err, final) {
				return err
			}
		}
	}
	return err
}

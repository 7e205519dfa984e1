package engine

import (
	"context"
	"errors"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// List returns the stored rooms that match q, whether or not they are running.
func (s *StoredRooms) List(ctx context.Context, q api.SavedQuery) (api.SavedPage, error) {
	return callRetention(ctx, s.operatorSlots, s.retention.List, q)
}

// Get describes one stored room, with its members and state.
func (s *StoredRooms) Get(ctx context.Context, id wire.RoomID) (api.SavedDetail, error) {
	return callRetention(ctx, s.operatorSlots, s.retention.Get, id)
}

// Remove deletes saved rooms that no host runs; see retention.Service.Remove.
func (s *StoredRooms) Remove(ctx context.Context, o api.SavedRemoval) (api.SavedRemoved, error) {
	return callRetention(ctx, s.operatorSlots, s.retention.Remove, o)
}

// callRetention calls f within the limit on operators' requests, and converts store errors for the response.
func callRetention[Q, R any](ctx context.Context, limit *slots, f func(context.Context, Q) (R, error), q Q) (res R, err error) {
	release, err := limit.acquire()
	if err != nil {
		return res, err
	}
	defer release()
	if res, err = f(ctx, q); err != nil && !errors.As(err, new(*wire.Error)) {
		err = storedRefusal(err)
	}
	return res, err
}

// retentionHost implements retention.Host.
type retentionHost struct {
	log       zerolog.Logger
	table     *roomTable
	health    *StoreHealth
	claims    *claimer
	archives  *receiptArchives
	reminders *reminders
}

func (r retentionHost) StoreUsable() bool {
	return !r.health.unavailable() && !r.health.split.InMinority()
}

func (r retentionHost) StoreStable(d time.Duration) bool { return r.health.stableFor(d) }

func (r retentionHost) ResumeTasks(id wire.RoomID) { r.reminders.startSoon(id) }

func (r retentionHost) KeepReceipts(ctx context.Context, l snapshot.LoadResult, unused time.Duration) error {
	if unused >= receiptsFor {
		return nil
	}
	return r.archives.writeStored(ctx, l)
}

func (r retentionHost) Release(c snapshot.Claim) {
	r.table.running.Go(func() {
		ctx, cancel := context.WithTimeout(r.table.runCtx(), storeTimeout)
		defer cancel()
		if err := r.claims.release(ctx, c); err != nil {
			r.log.Debug().Err(err).Str("room", string(c.Room)).Msg("failed to release the claim of a crashed host")
		}
	})
}

// Inspect treats a room that was never saved as empty.
func (retentionHost) Inspect(l snapshot.LoadResult) (look actor.CheckpointSummary, saved time.Time, err error) {
	if l.Err != nil {
		return look, saved, l.Err
	}
	if l.Data == nil {
		look, err = actor.InspectCheckpoint(nil, l.Journal.Entries...)
		return look, saved, err
	}
	_, state, err := snapshot.Decode(l.Data, l.Claim.Room.Kind(), 0)
	if err != nil {
		return look, saved, err
	}
	saved, body, err := openState(state)
	if err == nil {
		look, err = actor.InspectCheckpoint(body, l.Journal.Entries...)
	}
	return look, saved, err
}

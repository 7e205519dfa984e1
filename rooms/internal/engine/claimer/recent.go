package claimer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// RecentWrites repeats the last writes of unloaded and closed rooms. It restores each at its original epoch and never
// raises one, so a room's latest write or live instance wins regardless of which host is first.
type RecentWrites struct {
	store    snapshot.Store
	lease    func() snapshot.Holder // holds a room while it is written
	released snapshot.Holder        // holds it afterwards
	log      zerolog.Logger
	kept     *recentwrites.Log[wire.RoomID, recentWrite]
}

// recentWrite is a checkpoint, or a tombstone if its Seq is 0.
type recentWrite struct {
	snapshot.SaveRequest
	marker *snapshot.ReceiptBatch // of a tombstone whose room was never used
}

func newRecentWrites(cfg *Config, rewrites *recentwrites.Scheduler, holder func() snapshot.Holder) *RecentWrites {
	w := &RecentWrites{store: cfg.Store, lease: holder, released: lease.Released(cfg.Node), log: cfg.Log}
	w.kept = recentwrites.Register[wire.RoomID](rewrites, recentwrites.Kind[recentWrite]{
		Name: "last writes of rooms", Repeat: w.repeat, BatchSize: 32, Concurrency: batch.Concurrency,
		Supersedes: func(kept, added recentWrite) bool { return kept.Claim.Epoch > added.Claim.Epoch },
		Size:       func(write recentWrite) int { return len(write.Data) },
	})
	return w
}

// AddCheckpoint keeps a room's last checkpoint. The store need not have accepted it.
func (w *RecentWrites) AddCheckpoint(req snapshot.SaveRequest) {
	w.kept.Add(time.Now(), req.Claim.Room, recentWrite{SaveRequest: req})
}

// addTombstone keeps the tombstone of a claim, and its marker, which may be nil. The store need not have accepted them.
func (w *RecentWrites) addTombstone(c snapshot.Claim, marker *snapshot.ReceiptBatch) {
	w.kept.Add(time.Now(), c.Room, recentWrite{snapshot.SaveRequest{Claim: c}, marker})
}

// Ensure returns nil once the store has this host's recent write of a room, or a later one, or if there is none.
func (w *RecentWrites) Ensure(ctx context.Context, room wire.RoomID) error {
	write, kept := w.kept.Get(room)
	if !kept {
		return nil
	}
	return w.repeat(ctx, []recentWrite{write})
}

// repeat repeats the writes that no later claim or tombstone has superseded, and releases their rooms. After an error
// it can be called again.
func (w *RecentWrites) repeat(ctx context.Context, reqs []recentWrite) error {
	ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
	defer cancel()
	claims := make([]snapshot.Claim, len(reqs))
	for i, req := range reqs {
		claims[i] = req.Claim
	}
	errs, err := w.store.Check(ctx, claims)
	if err != nil {
		return err
	}
	var current, lost []recentWrite
	for i, err := range errs {
		switch {
		case err == nil:
			current = append(current, reqs[i])
		case errors.Is(err, snapshot.ErrMissing):
			w.log.Warn().Str("room", string(reqs[i].Claim.Room)).Bool("closed", reqs[i].Seq == 0).
				Msg("store lost the room: repeating its last write")
			lost = append(lost, reqs[i])
		case !errors.Is(err, snapshot.ErrFenced):
			return fmt.Errorf("check claim of %s: %w", reqs[i].Claim.Room, err)
		}
	}
	restored, err := w.restore(ctx, lost, w.lease())
	if err != nil {
		return err
	}
	var (
		unloaded []recentWrite
		saves    []snapshot.SaveRequest
		closes   []snapshot.CloseRequest
		markers  errgroup.Group
	)
	for _, req := range append(current, restored...) {
		if req.Seq > 0 {
			unloaded, saves = append(unloaded, req), append(saves, req.SaveRequest)
			continue
		}
		closes = append(closes, snapshot.CloseRequest{Claim: req.Claim})
		if req.marker != nil { // first, because the tombstone would void earlier tickets without it
			markers.Go(func() error {
				return w.store.AddReceipts(ctx, marksOf(req.Claim.Room), *req.marker)
			})
		}
	}
	if err := markers.Wait(); err != nil {
		return err
	}
	if err := errors.Join(writeAll(ctx, w.store.Close, closes), writeAll(ctx, w.store.Save, saves)); err != nil {
		return err
	}
	_, err = w.restore(ctx, unloaded, w.released)
	return err
}

// restore puts the claims of writes under a holder, with the epoch and nonce that they had. It returns the writes that
// are not superseded.
func (w *RecentWrites) restore(ctx context.Context, writes []recentWrite, holder snapshot.Holder) (restored []recentWrite,
	err error) {
	if len(writes) == 0 {
		return nil, nil
	}
	reqs := make([]snapshot.ClaimRequest, len(writes))
	for i, write := range writes {
		c := write.Claim
		reqs[i] = snapshot.ClaimRequest{
			Room: c.Room, Holder: holder, Nonce: c.Nonce, Floor: c.Epoch - 1, Incarnation: c.Incarnation, Restore: true,
		}
	}
	results, err := w.store.Claim(ctx, reqs)
	if err != nil {
		return nil, err
	}
	for i, res := range results {
		switch write := writes[i]; {
		case res.Err == nil:
			write.Journal = max(write.Journal, res.Journal.Last()) // entries of a superseded instance must not be replayed
			restored = append(restored, write)
		case !storehealth.IsVerdict(res.Err):
			return nil, fmt.Errorf("restore claim of %s: %w", write.Claim.Room, res.Err)
		}
	}
	return restored, nil
}

// writeAll makes one call of the store. A write that a later claim has fenced counts as done.
func writeAll[Q any](ctx context.Context, call func(context.Context, []Q) ([]error, error), reqs []Q) error {
	if len(reqs) == 0 {
		return nil
	}
	errs, err := call(ctx, reqs)
	if err != nil {
		return err
	}
	return errors.Join(slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, snapshot.ErrFenced) })...)
}

// RepeatNow repeats the last write of a room, if it is kept.
func (w *RecentWrites) RepeatNow(id wire.RoomID) { w.kept.RepeatNow(id) }

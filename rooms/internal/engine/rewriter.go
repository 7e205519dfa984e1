package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/rooms/internal/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const rewriteBatch = 32 // writes in a call

// rewriter repeats the recent writes that the store has lost. It restores each at its original epoch and never raises
// one, so a room's latest write or live instance wins regardless of which host is first.
type rewriter struct {
	store    snapshot.Store
	writes   *recentWrites
	lease    func() snapshot.Holder // holds a room while it is written
	released snapshot.Holder        // holds it afterwards
	log      zerolog.Logger
}

// run verifies the writes that are due until ctx is done.
func (w *rewriter) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.writes.wake:
		}
		var calls errgroup.Group
		calls.SetLimit(batch.Concurrency)
		for part := range slices.Chunk(w.writes.takeDue(), rewriteBatch) {
			calls.Go(func() error {
				reqs := make([]snapshot.SaveRequest, len(part))
				for i, write := range part {
					reqs[i] = write.req
				}
				err := w.repeat(ctx, reqs)
				if err == nil {
					w.writes.markVerified(time.Now(), part)
				}
				return err
			})
		}
		if err := calls.Wait(); err != nil {
			w.log.Debug().Err(err).Msg("failed to verify recent writes; retrying")
		}
	}
}

// ensure returns nil once the store has this host's recent write of a room, or a later one, or if there is none.
func (w *rewriter) ensure(ctx context.Context, room wire.RoomID) error {
	req, kept := w.writes.of(room)
	if !kept {
		return nil
	}
	return w.repeat(ctx, []snapshot.SaveRequest{req})
}

// repeat repeats the writes that no later claim or tombstone has superseded, and releases their rooms. After an error
// it can be called again.
func (w *rewriter) repeat(ctx context.Context, reqs []snapshot.SaveRequest) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	claims := make([]snapshot.Claim, len(reqs))
	for i, req := range reqs {
		claims[i] = req.Claim
	}
	errs, err := w.store.Check(ctx, claims)
	if err != nil {
		return err
	}
	var current, lost []snapshot.SaveRequest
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
	var saves []snapshot.SaveRequest
	var closes []snapshot.CloseRequest
	for _, req := range append(current, restored...) {
		if req.Seq == 0 {
			closes = append(closes, snapshot.CloseRequest{Claim: req.Claim})
		} else {
			saves = append(saves, req)
		}
	}
	if err := w.writeMarkers(ctx, closes); err != nil {
		return err
	}
	if err := errors.Join(writeAll(ctx, w.store.Close, closes), writeAll(ctx, w.store.Save, saves)); err != nil {
		return err
	}
	_, err = w.restore(ctx, saves, w.released)
	return err
}

// writeMarkers stores the markers of unused rooms, without which their tombstones would void earlier tickets.
func (w *rewriter) writeMarkers(ctx context.Context, closes []snapshot.CloseRequest) error {
	var calls errgroup.Group
	for _, req := range closes {
		if marker := w.writes.markerOf(req.Claim); marker != nil {
			calls.Go(func() error { return snapshot.ReceiptsOf(w.store).AddReceipts(ctx, marksOf(req.Claim.Room), *marker) })
		}
	}
	return calls.Wait()
}

// restore puts the claims of writes under a holder, with the epoch and nonce that they had. It returns the writes that
// are not superseded.
func (w *rewriter) restore(ctx context.Context, writes []snapshot.SaveRequest, holder snapshot.Holder) (
	restored []snapshot.SaveRequest, err error) {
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
		case !answered(res.Err):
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

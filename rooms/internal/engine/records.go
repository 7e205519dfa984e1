package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/rooms/internal/engine/receipts"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Records reads and writes what the store has of rooms that no host runs. It batches its calls with the host's own, and guards
// them against rollbacks. Its methods are safe for concurrent use.
type Records struct {
	*claimer.Claimer
	health    *storehealth.Monitor
	table     *roomTable
	log       zerolog.Logger
	archives  *receipts.Archives
	reminders *reminders
}

// Recovered returns an error while hosts restore what the store has lost.
func (s *Records) Recovered() error {
	_, err := s.health.Gate.Pass()
	return err
}

// NewNonce returns the nonce for a new claim.
func (*Records) NewNonce() snapshot.Nonce { return claimer.NewNonce() }

// ReleaseSoon releases a crashed host's claim in the background.
func (s *Records) ReleaseSoon(c snapshot.Claim) {
	s.table.running.Go(func() {
		ctx, cancel := context.WithTimeout(s.table.runCtx(), storeTimeout)
		defer cancel()
		if err := s.Release(ctx, c); err != nil {
			s.log.Debug().Err(err).Str("room", string(c.Room)).Msg("failed to release the claim of a crashed host")
		}
	})
}

// CloseLost writes the tombstone of a room of which the store has no record. Its error is meant for a response.
func (s *Records) CloseLost(ctx context.Context, id wire.RoomID) error {
	g, err := s.Claim(ctx, snapshot.ClaimRequest{Room: id, Mode: wire.ModeCreate})
	if err == nil {
		err = s.Tombstone(ctx, g.Claim)
	}
	switch {
	case errors.Is(err, snapshot.ErrExists):
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "the room has just returned: retry"}
	case err != nil && !errors.Is(err, snapshot.ErrFenced): // if it is fenced, a waiting request has found the name free
		return refusal(err)
	}
	return nil
}

// ClearFailures stores a room's note again, without the failures that keep the room in quarantine.
func (s *Records) ClearFailures(ctx context.Context, c snapshot.Claim, note []byte) error {
	req, needed, err := quarantine.Lift(c, note)
	if !needed {
		return err
	}
	result, err := s.Note(ctx, req)
	return cmp.Or(err, result)
}

// Remind stores a reminder that starts a room at the given time.
func (s *Records) Remind(ctx context.Context, c snapshot.Claim, at time.Time) error {
	rem := reminder.Of(c)
	rem.At = at
	return s.reminders.writer.Put(rem).Wait(ctx)
}

// KeepReceipts archives the idempotency keys of a room that is about to be closed, unless they have expired because the room
// was unused for so long.
func (s *Records) KeepReceipts(ctx context.Context, l snapshot.LoadResult, unused time.Duration) error {
	if unused >= receipts.KeptFor {
		return nil
	}
	return s.archives.WriteStored(ctx, l)
}

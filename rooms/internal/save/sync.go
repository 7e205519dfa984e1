package save

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file has the saves for which a room waits, because it starts, stops or leaves its process. Each is a whole
// checkpoint, and supersedes a scheduled one that is in flight.

// encodeNow creates the next checkpoint under the given claim.
func (s *Saver) encodeNow(now time.Time, c snapshot.Claim) (req snapshot.SaveRequest, err error) {
	_, err = s.room.Encoder().EncodeFor(func(body []byte, cut record.Mark) (err error) {
		u := s.takeWhole(now, c, body, cut)
		req, err = u.seal(nil)
		return err
	})
	return req, err
}

// storeNow stores a checkpoint, and waits for the result.
func (s *Saver) storeNow(req snapshot.SaveRequest, within time.Duration) error {
	done := make(chan error, 1)
	s.kind.writer.Submit(req, func(_ snapshot.SaveRequest, err error) { done <- err })
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case err := <-done:
		return err
	case <-late.C:
		return fmt.Errorf("no response within %s", within)
	}
}

// EncodeFirst encodes a new room that must be stored before it goes live. It is apart from StoreFirst because it runs the
// room's code, which may hang.
func (s *Saver) EncodeFirst(now time.Time) (snapshot.SaveRequest, error) {
	return s.encodeNow(now, *s.claim)
}

// StoreFirst stores the result of EncodeFirst. If that succeeds, its confirmation is the first event of the room's loop.
func (s *Saver) StoreFirst(req snapshot.SaveRequest, within time.Duration) error {
	if err := s.storeNow(req, within); err != nil {
		return err
	}
	s.schedule.Submitted(awaited, confirmationWaits)
	s.owner.PostSaved(nil)
	return nil
}

// SaveForHandover stores and confirms a checkpoint if the room has a journal, or if something waits for one. Pending
// callbacks and durable acks do not survive a handover.
func (s *Saver) SaveForHandover(now time.Time, within time.Duration) error {
	if !s.HasJournal() && !s.room.AwaitsCheckpoint() {
		return nil
	}
	req, err := s.encodeNow(now, *s.claim)
	if err != nil {
		return err
	}
	if err := s.storeNow(req, within); err != nil {
		return fmt.Errorf("save room before handover: %w", err)
	}
	s.Answered(now, nil)
	return nil
}

// callbackRounds is the number of saves by RunCallbacks. The second covers the callbacks that those of the first have added.
const callbackRounds = 2

// RunCallbacks saves the room under a claim and runs its pending Durable callbacks, if there are any. They belong to
// this instance's handler, so the next instance cannot run them. Each save may take the given time.
func (s *Saver) RunCallbacks(under snapshot.ClaimResult, within time.Duration) {
	for round := 0; round < callbackRounds && s.durable() && s.room.Waiting() > 0 && s.room.Failure() == nil; round++ {
		req, err := s.encodeNow(time.Now(), under.Claim)
		if err == nil {
			req.Journal = max(req.Journal, under.Journal.Last()) // skip a superseded instance's entries
			err = s.storeNow(req, within)
		}
		if err != nil {
			s.schedule.Missing()
			s.log().Warn().Err(err).Int("functions", s.room.Waiting()).Msg("pending Durable callbacks dropped")
			return
		}
		s.safeAt = s.kind.cfg.Rewrites.Uptime() + recentwrites.Window
		s.room.Saved(time.Now(), s.cut)
	}
}

// NeedsLastSave reports whether the room must be saved when it stops.
func (s *Saver) NeedsLastSave() bool {
	behind := s.room.Dirty() || !s.schedule.Settled()
	mayRollBack := s.kind.cfg.Rewrites.Uptime() < s.safeAt
	return s.durable() && (behind || mayRollBack || s.HasJournal())
}

// WorthCompacting reports whether a room that is unloaded would take less space in the store with another checkpoint.
func (s *Saver) WorthCompacting() bool {
	return s.journal.entries > 0 || s.compression.worthRepeating()
}

// Repeater repeats the last checkpoints of rooms that no longer run, if the store loses them.
type Repeater interface {
	// AddCheckpoint keeps a room's last checkpoint. The store need not have accepted it.
	AddCheckpoint(snapshot.SaveRequest)
	// Ensure returns nil once the store has the room's last checkpoint, or a later write.
	Ensure(context.Context, wire.RoomID) error
}

// SaveLast stores a room that stops, under the given claim. Even if the store has lost the room or does not respond, the
// repeater gets the checkpoint, because the outage may end in a Redis failover that loses earlier writes too.
func (s *Saver) SaveLast(c snapshot.Claim, within time.Duration, later Repeater) error {
	req, err := s.encodeNow(time.Now(), c)
	if err != nil {
		return fmt.Errorf("encode last checkpoint: %w", err)
	}
	err = s.storeNow(req, within)
	if !errors.Is(err, snapshot.ErrFenced) && !errors.Is(err, snapshot.ErrTooBig) && !errors.Is(err, snapshot.ErrBadRequest) {
		later.AddCheckpoint(req)
	}
	if errors.Is(err, snapshot.ErrMissing) {
		err = errors.Join(err, later.Ensure(context.Background(), c.Room)) // immediately: the host may be shutting down
	}
	if err != nil {
		return fmt.Errorf("store last checkpoint: %w", err)
	}
	return nil
}

// Pack makes a checkpoint of a room that was encoded for a migration. The hand-off of the claim stores it. The request
// lacks its data, which seal returns. Any goroutine may call seal, once.
func (s *Saver) Pack(now time.Time, body []byte, cut record.Mark) (_ snapshot.SaveRequest, seal func() ([]byte, error)) {
	u := s.newCheckpoint(now, *s.claim, body, cut)
	return u.req, func() ([]byte, error) {
		req, err := u.seal(nil)
		return req.Data, err
	}
}

// Stays is for a room whose migration has failed, so that what it has encoded was not stored.
func (s *Saver) Stays(now time.Time) {
	s.room.Commit().Changed()
	s.schedule.SetDue(now)
}

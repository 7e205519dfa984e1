package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// storeFailure writes an instance's failure to the store within Config.ClaimTimeout, and reports whether that succeeded.
func (s *Supervisor) storeFailure(c snapshot.Claim) bool {
	ctx, cancel := context.WithTimeout(s.table.runCtx(), s.cfg.ClaimTimeout)
	defer cancel()
	fault.Point("fail.before-note")
	if err := s.storeNote(ctx, c); err != nil {
		log := s.log.Hook(tag{c.Room, c.Epoch})
		log.Warn().Err(err).Msg("failed to record the room's failure in the store")
		return false
	}
	fault.Point("fail.noted")
	return true
}

// storeNote writes a room's failures to the store, so that every later start sees them. After an error they may not be
// stored.
func (s *Supervisor) storeNote(ctx context.Context, c snapshot.Claim) error {
	req, failed := s.quarantine.Note(c, s.clock.At(time.Now()))
	if !failed {
		return nil
	}
	var word, err error
	for range batch.Backoff.Attempts(ctx) {
		word, err = s.claims.Note(ctx, req)
		switch {
		case err == nil && errors.Is(word, snapshot.ErrUnknown):
		case err == nil:
			return word
		}
	}
	return fmt.Errorf("record failure of room %s: %w", c.Room, errors.Join(err, word, context.Cause(ctx)))
}

// NoteDeath returns a request that records one more failure of a room: it crashed its process. in is the input that the
// room was handling, or nil if that is unknown.
func NoteDeath(id wire.RoomID, l snapshot.LoadResult, in *isolate.Input, now time.Time) (snapshot.NoteRequest, error) {
	f := quarantine.New("")
	if err := f.LearnNote(id, l.Note); err != nil {
		return snapshot.NoteRequest{}, fmt.Errorf("room %s: %w", id, err)
	}
	f.Record(id, now, in == nil)
	if in != nil {
		f.Blame(id, poison.ID{Member: wire.MemberID(in.Member), Instance: wire.Instance(in.Instance),
			N: wire.Input(in.N)})
	}
	req, _ := f.Note(snapshot.Claim{Room: id}, now) // there is the failure above
	req.Claim = l.Claim
	return req, nil
}

package stored

import (
	"cmp"
	"context"
	"errors"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// An operator's close is a change, whose copy is the room's last state. The copy is stored before the tombstone.

// ClosedByOperator precedes the operator's reason in the description of that copy.
const ClosedByOperator = "an operator has closed it: "

// RecordClose records that an operator is closing a live room. It returns the ID of the change, or "" if no copy is kept.
func (s *Rooms) RecordClose(ctx context.Context, id wire.RoomID) (string, error) {
	change, err := s.recordClose(ctx, id)
	if err != nil {
		return "", refusal(err)
	}
	return change, nil
}

// recordClose returns the ID of a new change, or "" if the store has no space for its copy. Closing rooms frees some.
func (s *Rooms) recordClose(ctx context.Context, id wire.RoomID) (string, error) {
	if !s.cfg.Copies.KeepsEnds() {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
	defer cancel()
	change, err := s.cfg.Copies.Record(ctx, api.Change{Action: "close", Rooms: string(id), Count: 1})
	if errors.Is(err, snapshot.ErrFull) {
		return "", nil
	}
	return change.ID, err
}

// CloseStored implements api.Data.
func (s *Rooms) CloseStored(ctx context.Context, o api.RoomOrder) (api.RoomOrder, error) {
	id := wire.RoomID(o.Room)
	keep := func(l snapshot.LoadResult) (err error) {
		_, archived := snapshot.ReadOrigin(l.Note)
		unsaved := l.Data == nil && len(l.Journal.Entries) == 0
		if errors.Is(l.Err, snapshot.ErrUnknown) {
			return l.Err
		} else if archived || unsaved || l.Err != nil {
			return nil
		}
		if err := s.startToClose(ctx, l); err != nil {
			return err
		}
		if o.Change == "" {
			if o.Change, err = s.recordClose(ctx, id); err != nil || o.Change == "" {
				return err
			}
		}
		if !lease.IsReleased(l.Holder) { // that host may still be writing: fence it, and load the room again
			next, err := s.cfg.Claims.HandOff(ctx, snapshot.HandOffRequest{Claim: l.Claim, Holder: lease.Released(s.cfg.Node), Nonce: s.cfg.Claims.NewNonce()})
			return cmp.Or(err, next.Err, snapshot.ErrFenced)
		}
		err = s.cfg.Copies.Keep(ctx, copies.Copy{StoredCopy: copies.Stored(l), Cause: api.CauseEnd, Change: o.Change, Why: ClosedByOperator + o.Reason})
		if errors.Is(err, copies.ErrNoSpace) || errors.Is(err, snapshot.ErrFull) {
			o.Change, err = "", nil
		}
		return err
	}
	err := s.closeAfter(ctx, id, o.Reason, keep)
	return o, err
}

var errStartedToClose = reason.With(&wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "the room was started to deliver its messages: retry"}, reason.Started)

// startToClose starts a room that has messages in flight, and then returns errStartedToClose. Only a live room settles
// them as it closes. It returns nil if the room has none, or cannot start.
func (s *Rooms) startToClose(ctx context.Context, l snapshot.LoadResult) error {
	c, err := envelope.Open(l.Claim.Room.Kind(), l.Data, l.Journal)
	var content actor.CheckpointSummary
	if err == nil {
		content, err = actor.InspectCheckpoint(c.Body, c.Journal.Entries...)
	}
	inFlight := err == nil && content.Unfinished && content.Exchanges
	if !inFlight {
		return nil
	}
	switch err = s.cfg.Host.Start(ctx, l.Claim.Room); {
	case err == nil:
		return errStartedToClose
	case errors.Is(err, ErrNoDirectory):
		return nil
	}
	if code := wire.CodeOf(err).Code; code == wire.CodeRoomBroken || code == wire.CodeUnknownKind {
		return nil
	}
	return err
}

// CloseStoredWithoutCopy implements api.Host.
func (s *Rooms) CloseStoredWithoutCopy(ctx context.Context, o api.RoomOrder) error {
	return s.closeAfter(ctx, wire.RoomID(o.Room), o.Reason, func(snapshot.LoadResult) error { return nil })
}

// closeAfter closes a room that no host runs, after passing it to before. If that returns snapshot.ErrFenced, it starts over.
func (s *Rooms) closeAfter(ctx context.Context, id wire.RoomID, reason string, before func(snapshot.LoadResult) error) error {
	free, err := s.cfg.Host.Admit()
	if err != nil {
		return err
	}
	defer free()
	if s.isLost(ctx, id) {
		return s.closeLost(ctx, id, reason)
	}
	var unknown error // why the outcome is unknown
	err = s.onStored(ctx, id, func(c snapshot.Claim) error {
		all, err := s.cfg.Store.Load(ctx, []wire.RoomID{id})
		if err == nil {
			err = before(all[0])
		}
		if err == nil && !snapshot.IsAside(id) {
			err = s.cfg.Claims.KeepReceipts(ctx, all[0], 0)
		}
		if err != nil {
			return err
		}
		word, err := s.cfg.Claims.Close(ctx, c)
		if err != nil || errors.Is(word, snapshot.ErrUnknown) {
			unknown = errors.Join(err, word)
		}
		return errors.Join(err, word)
	})
	if unknown != nil {
		return wire.Refuse(wire.CodeTimeout, "store did not confirm the close: "+unknown.Error())
	}
	if err == nil {
		s.cfg.Log.Info().Str("room", string(id)).Str("reason", reason).Msg("operator closed a stored room")
	}
	return err
}

// isLost reports whether the store has no record of a room that has existed, which only the directory can tell.
func (s *Rooms) isLost(ctx context.Context, id wire.RoomID) bool {
	if snapshot.IsAside(id) {
		return false
	}
	if l, err := s.cfg.Claims.LoadLatest(ctx, id); err != nil || l.Claim.Epoch > 0 {
		return false
	}
	err := s.cfg.Host.Start(ctx, id)
	return err != nil && wire.CodeOf(err).Code == wire.CodeStateLost
}

// closeLost gives a room that the store has lost a tombstone.
func (s *Rooms) closeLost(ctx context.Context, id wire.RoomID, reason string) error {
	if err := s.cfg.Claims.CloseLost(ctx, id); err != nil {
		return err
	}
	s.cfg.Log.Info().Str("room", string(id)).Str("reason", reason).Msg("operator closed a lost room")
	return nil
}

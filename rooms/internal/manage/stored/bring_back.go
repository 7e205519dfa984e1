package stored

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/tablecache"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// BringBack implements api.Data.
func (s *Rooms) BringBack(ctx context.Context, o api.BringBackOrder) (api.Returning, error) {
	return call(ctx, s.cfg.Host, func(ctx context.Context, id wire.RoomID) (ret api.Returning, err error) {
		if err := s.awaitRecovery(ctx); err != nil {
			return ret, err
		}
		record, exists := s.cfg.Copies.CheckGone(ctx, id)
		if mayReplace := o.Replace && errors.Is(exists, snapshot.ErrExists); exists != nil && !mayReplace {
			return ret, exists
		}
		c, found, err := s.sourceOf(ctx, o)
		if err != nil || !found {
			return ret, cmp.Or(err, exists)
		}
		if err := s.checkTable(c.Loaded()); err != nil {
			return ret, err
		}
		ret = api.Returning{Room: o.Room, AsOf: c.AsOf(), Taken: exists != nil}
		switch {
		case ret.Taken && record.Claim.Incarnation == c.Claim.Incarnation:
			return ret, wire.Refuse(wire.CodeRoomExists, "the room is back already, or has not finished closing")
		case ret.Taken, o.DryRun:
			return ret, nil
		}
		return ret, s.bringBack(ctx, c)
	}, wire.RoomID(o.Room))
}

// checkTable refuses to put a table into service that fails this build's Check.
func (s *Rooms) checkTable(l snapshot.LoadResult) error {
	k := s.cfg.Reader.Kinds[l.Claim.Room.Kind()]
	if !game.IsTable(&k) {
		return nil
	}
	if err := tablecache.CheckStored(&k, l); err != nil {
		return badRequest("the game refuses this table: %s", copies.Brief(err))
	}
	return nil
}

// sourceOf returns the data from which a room returns. It prefers the copy from the room's end, which agrees with all
// other rooms.
func (s *Rooms) sourceOf(ctx context.Context, o api.BringBackOrder) (c copies.Copy, found bool, err error) {
	id := wire.RoomID(o.Room)
	switch {
	case o.Copy != "":
		c, err = s.loadCopy(ctx, api.ExportOrder{Room: o.Room, Copy: o.Copy})
	case o.Backup != nil:
		var l snapshot.LoadResult
		l, err = s.load(ctx, api.ExportOrder{Room: o.Room, Backup: o.Backup})
		c.StoredCopy = copies.Stored(l)
	default:
		return s.cfg.Copies.EndOf(ctx, id, 0)
	}
	if err != nil {
		return c, false, err
	}
	if c.Claim.Room != id {
		return c, false, badRequest("the data is not that of %s", id)
	}
	if end, found, err := s.cfg.Copies.EndOf(ctx, id, c.Claim.Incarnation); found || err != nil {
		return end, found, err
	}
	return c, true, nil
}

// Archived implements api.Data.
func (s *Rooms) Archived(ctx context.Context, o api.RoomName) (api.Returning, error) {
	return call(ctx, s.cfg.Host, func(ctx context.Context, as wire.RoomID) (api.Returning, error) {
		l, err := s.cfg.Claims.LoadLatest(ctx, as)
		from, _ := snapshot.ReadOrigin(l.Note)
		return api.Returning{Room: string(from.Room), AsOf: from.At}, err
	}, wire.RoomID(o.Room))
}

// bringBack puts a copy into service, in place of a room that is gone.
func (s *Rooms) bringBack(ctx context.Context, c copies.Copy) (err error) {
	id := c.Claim.Room
	if c.StoredCopy, err = folded(c); err != nil {
		return badRequest("the copy cannot be read: %s", copies.Brief(err))
	}
	needsReplay := len(c.Journal.Entries) > 0
	prepare := func(from snapshot.Origin, next snapshot.Claim, state []byte, j *snapshot.Journal) (_ []byte, err error) {
		if state, *j, err = envelope.ApplyDeltas(state, *j); err != nil {
			return nil, err
		}
		if !needsReplay {
			if state, err = s.reopened(ctx, from, state); err != nil {
				return nil, err
			}
		}
		if next.Incarnation != from.Incarnation {
			state, *j = settleCopy(from.Incarnation, state, *j)
		}
		return s.prepareUnarchived(ctx, next, state, j)
	}
	final := !needsReplay
	err = s.retryFenced(ctx, func() error {
		record, err := s.cfg.Copies.CheckGone(ctx, id)
		if err != nil {
			return err
		}
		final = final && c.IsFinal(record) // a failed attempt replaces the record
		return snapshot.Reopen(ctx, s.cfg.Store, c.Loaded(), final, lease.Released(s.cfg.Node), s.cfg.Claims.NewNonce(), prepare)
	})
	if err == nil {
		s.cfg.Host.Forget(id)
		s.cfg.Log.Info().Str("room", string(id)).Bool("from_its_end", final).Msg("operator brought a room back")
	}
	return err
}

// reopened returns the state of a room that has just been claimed again, with the outcomes that it has missed.
func (s *Rooms) reopened(ctx context.Context, from snapshot.Origin, state []byte) ([]byte, error) {
	outcomes, err := s.cfg.Copies.Outcomes(ctx, mail.Address{Room: from.Room, Incarnation: from.Incarnation})
	if err != nil {
		return nil, err
	}
	at, body, err := envelope.OpenState(state)
	if err == nil {
		body, err = checkpoint.Reopen(body, outcomes, at)
	}
	return envelope.SealState(nil, at, body), err
}

// folded returns a copy whose checkpoint includes its journal. One that needs a replay stays as it is.
func folded(c copies.Copy) (api.StoredCopy, error) {
	last, err := envelope.Open(c.Claim.Room.Kind(), c.Data, c.Journal)
	if err != nil {
		return c.StoredCopy, err
	}
	body, version, rest := journal.Fold(last.Body, last.StateVersion, last.Journal.Entries)
	if len(rest) > 0 {
		return c.StoredCopy, nil
	}
	if _, err := checkpoint.Reopen(body, nil, time.Time{}); err != nil { // before anything is written
		return c.StoredCopy, err
	}
	return copies.Encode(c.Claim, version, c.AsOf(), body)
}

package stored

import (
	"context"
	"errors"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Repair implements api.Data.
func (s *Rooms) Repair(ctx context.Context, o api.ImportOrder) (api.Imported, error) {
	c, err := NewImport(o)
	if err != nil {
		return api.Imported{}, err
	}
	k, err := s.cfg.Reader.Kind(wire.RoomID(o.Room).Kind())
	if err != nil {
		return api.Imported{}, err
	}
	return call(ctx, s.cfg.Host, func(ctx context.Context, id wire.RoomID) (_ api.Imported, err error) {
		if err := s.awaitRecovery(ctx); err != nil {
			return c.Result, err
		}
		l, err := s.load(ctx, api.ExportOrder{Room: o.Room, From: api.FromStore})
		if err != nil {
			return c.Result, err
		}
		old, err := s.cfg.Reader.Read(k, l, &api.Exported{Room: o.Room}, c.Form)
		if err != nil {
			return c.Result, badRequest("the room is broken, and its state cannot be read: %s", copies.Brief(err))
		}
		if err := c.CompareWith(k, old); err != nil || c.Result.Count == 0 {
			return c.Result, err
		}
		req, err := s.repaired(k, l, c)
		if err != nil {
			return c.Result, badRequest("the room does not start with this state, so nothing has changed: %s", copies.Brief(err))
		}
		if !o.DryRun {
			err = s.replace(ctx, c, l, req)
			c.Result.Applied = err == nil
		}
		return c.Result, err
	}, wire.RoomID(o.Room))
}

// repaired returns the request that stores the draft in place of a room's checkpoint and journal.
func (s *Rooms) repaired(k *rooms.Kind, l snapshot.LoadResult, c *Import) (req snapshot.HandOffRequest, err error) {
	if s.cfg.Host.WrittenVersion(*k) != k.StateVersion {
		return req, errors.New("the last rollout is not confirmed: confirm it, or roll back")
	}
	last, err := envelope.Open(k.Name, l.Data, l.Journal)
	head, at, body := last.Header, last.At, last.Body
	head.Kind = k.Name
	if err == nil && len(last.Journal.Entries) > 0 { // members cannot resume from this checkpoint, and are rewound
		a, failed := s.cfg.Reader.Replay(l.Claim.Room, l, nil)
		if failed != nil {
			return req, failed
		}
		at = a.API().Now()
		body, _, err = a.Encoder().Encode()
	}
	if err == nil {
		body, err = c.Draft.Into(body)
	}
	if err != nil {
		return req, err
	}
	head.StateVersion, head.Incarnation, head.Epoch, head.Seq = k.StateVersion, l.Claim.Incarnation, l.Claim.Epoch, head.Seq+1
	req = snapshot.HandOffRequest{Claim: l.Claim, Holder: lease.Released(s.cfg.Node), Nonce: s.cfg.Claims.NewNonce(), Seq: head.Seq, Journal: l.Journal.Last()}
	if req.Data, err = snapshot.Encode(head, envelope.SealState(nil, at, body)); err == nil {
		_, err = s.cfg.Reader.Replay(l.Claim.Room, snapshot.LoadResult{Claim: l.Claim, Data: req.Data, Note: l.Note}, nil)
	}
	return req, err
}

// replace keeps a room's copy, stores its new state, and clears its record of failures.
func (s *Rooms) replace(ctx context.Context, c *Import, l snapshot.LoadResult, req snapshot.HandOffRequest) error {
	if err := c.Keep(ctx, s.cfg.Copies, copies.Stored(l)); err != nil {
		return err
	}
	res, err := s.cfg.Claims.HandOff(ctx, req)
	switch {
	case err != nil || errors.Is(res.Err, snapshot.ErrUnknown):
		return ErrImportUnknown
	case errors.Is(res.Err, snapshot.ErrFenced):
		c.Kept.Withdraw(ctx)
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "the room has just been started: retry"}
	case res.Err != nil:
		c.Kept.Withdraw(ctx)
		return res.Err
	}
	c.Kept.Confirm(ctx)
	s.cfg.Log.Info().Str("room", string(l.Claim.Room)).Msg("operator replaced the state of a broken room")
	if err := s.cfg.Claims.ClearFailures(ctx, res.Claim, l.Note); err != nil {
		return wire.Refuse(wire.CodeUnavailable, "the state was replaced, but the room stays quarantined for up to ten minutes: "+copies.Brief(err))
	}
	return nil
}

package stored

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// SetAside archives a room that no host runs: it copies the saved state to the name of an archive, and closes the room.
func (s *Rooms) SetAside(ctx context.Context, o api.RoomOrder) (api.Aside, error) {
	id, reason := wire.RoomID(o.Room), o.Reason
	var as wire.RoomID
	free, err := s.cfg.Host.Admit()
	if err != nil {
		return api.Aside{}, err
	}
	defer free()
	if snapshot.IsAside(id) {
		return api.Aside{}, wire.Refuse(wire.CodeBadRequest, "room is already archived")
	}
	err = s.onStored(ctx, id, func(c snapshot.Claim) (err error) {
		if err = s.archived.add(ctx, c); err == nil {
			as, err = snapshot.SetAside(ctx, s.cfg.Store, c, lease.Released(s.cfg.Node), reason)
		}
		return err
	})
	if err == nil {
		s.cfg.Log.Info().Str("room", string(id)).Str("as", string(as)).Str("reason", reason).Msg("operator archived a room")
		s.record(ctx, "set-aside", id)
	}
	return api.Aside{Room: o.Room, As: string(as)}, err
}

// PutBack unarchives a room.
func (s *Rooms) PutBack(ctx context.Context, order api.RoomOrder) (api.Aside, error) {
	as := wire.RoomID(order.Room)
	free, err := s.cfg.Host.Admit()
	if err != nil {
		return api.Aside{}, err
	}
	defer free()
	if !snapshot.IsAside(as) {
		return api.Aside{}, wire.Refuse(wire.CodeBadRequest, "not the name of an archived room; limpet set-aside lists them")
	}
	var id wire.RoomID
	err = s.retryFenced(ctx, func() (err error) {
		id, err = snapshot.Unarchive(ctx, s.cfg.Store, as, lease.Released(s.cfg.Node), s.cfg.Claims.NewNonce(),
			func(o snapshot.Origin, c snapshot.Claim, state []byte, j *snapshot.Journal) (_ []byte, err error) {
				if state, *j, err = envelope.ApplyDeltas(state, *j); err != nil {
					return nil, err
				}
				if snapshot.IsOriginal(as) {
					state, *j = settleCopy(o.Incarnation, state, *j)
				}
				return s.prepareUnarchived(ctx, c, state, j)
			})
		return err
	})
	if err != nil {
		return api.Aside{}, err
	}
	s.cfg.Host.Forget(id)
	s.cfg.Log.Info().Str("room", string(id)).Str("from", string(as)).Msg("operator unarchived a room")
	s.record(ctx, "put-back", id)
	return api.Aside{Room: string(id), As: order.Room}, nil
}

// record records a finished command that has destroyed nothing, and so needs no copy.
func (s *Rooms) record(ctx context.Context, action string, id wire.RoomID) {
	if _, err := s.cfg.Copies.Record(ctx, api.Change{Action: action, Rooms: string(id), Count: 1}); err != nil {
		s.cfg.Log.Warn().Err(err).Str("room", string(id)).Str("action", action).Msg("failed to record a change")
	}
}

const maxAsides = 1000

// Asides lists up to maxAsides archived rooms.
func (s *Rooms) Asides(ctx context.Context) ([]snapshot.Kept, error) {
	free, err := s.cfg.Host.Admit()
	if err != nil {
		return nil, err
	}
	defer free()
	all, err := snapshot.ListAside(ctx, s.cfg.Store, maxAsides)
	if err != nil {
		return nil, refusal(err)
	}
	return all, nil
}

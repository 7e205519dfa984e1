package stored

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Saved returns the stored rooms that match q, whether or not they are running.
func (s *Rooms) Saved(ctx context.Context, q api.SavedQuery) (api.SavedPage, error) {
	return call(ctx, s.cfg.Host, s.cfg.Retention.List, q)
}

// SavedRoom describes one stored room, with its members and state.
func (s *Rooms) SavedRoom(ctx context.Context, o api.RoomOrder) (api.SavedDetail, error) {
	return call(ctx, s.cfg.Host, s.cfg.Retention.Get, wire.RoomID(o.Room))
}

// RemoveSaved deletes saved rooms that no host runs; see retention.Service.Remove.
func (s *Rooms) RemoveSaved(ctx context.Context, o api.SavedRemoval) (api.SavedRemoved, error) {
	return call(ctx, s.cfg.Host, s.cfg.Retention.Remove, o)
}

// LastIncarnation returns the latest stored incarnation of a room name, if there is one.
func (s *Rooms) LastIncarnation(ctx context.Context, o api.RoomOrder) (api.Incarnation, error) {
	l, err := s.cfg.Claims.LoadLatest(ctx, wire.RoomID(o.Room))
	return api.Incarnation{Incarnation: l.Claim.Incarnation, Ended: l.Closed}, err
}

package stored

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// List returns the stored rooms that match q, whether or not they are running.
func (s *Rooms) List(ctx context.Context, q api.SavedQuery) (api.SavedPage, error) {
	return call(ctx, s.cfg.Host, s.cfg.Retention.List, q)
}

// Get describes one stored room, with its members and state.
func (s *Rooms) Get(ctx context.Context, id wire.RoomID) (api.SavedDetail, error) {
	return call(ctx, s.cfg.Host, s.cfg.Retention.Get, id)
}

// Remove deletes saved rooms that no host runs; see retention.Service.Remove.
func (s *Rooms) Remove(ctx context.Context, o api.SavedRemoval) (api.SavedRemoved, error) {
	return call(ctx, s.cfg.Host, s.cfg.Retention.Remove, o)
}

// LastIncarnation returns the latest stored incarnation of a room name, if there is one.
func (s *Rooms) LastIncarnation(ctx context.Context, id wire.RoomID) (api.Incarnation, error) {
	l, err := s.loadLatest(ctx, id)
	return api.Incarnation{Incarnation: l.Claim.Incarnation, Ended: l.Closed}, err
}

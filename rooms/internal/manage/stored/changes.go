package stored

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Changes implements api.Changes.
func (s *Rooms) Changes(ctx context.Context, o api.ChangesOrder) (api.ChangeList, error) {
	return call(ctx, s.cfg.Host, s.cfg.Copies.Changes, o)
}

// Record implements api.Changes.
func (s *Rooms) Record(ctx context.Context, c api.Change) (api.Change, error) {
	return call(ctx, s.cfg.Host, s.cfg.Copies.Record, c)
}

// FindCopies implements api.Changes.
func (s *Rooms) FindCopies(ctx context.Context, o api.CopiesOrder) (api.CopiesPage, error) {
	return call(ctx, s.cfg.Host, s.cfg.Copies.FindCopies, o)
}

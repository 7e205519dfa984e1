package engine

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Changes implements api.Changes.
func (d *Data) Changes(ctx context.Context, o api.ChangesOrder) (api.ChangeList, error) {
	return callRetention(ctx, d.commands.operatorSlots, d.copies.Changes, o)
}

// Record implements api.Changes.
func (d *Data) Record(ctx context.Context, c api.Change) (api.Change, error) {
	return callRetention(ctx, d.commands.operatorSlots, d.copies.Record, c)
}

// FindCopies implements api.Changes.
func (d *Data) FindCopies(ctx context.Context, o api.CopiesOrder) (api.CopiesPage, error) {
	return callRetention(ctx, d.commands.operatorSlots, d.copies.FindCopies, o)
}

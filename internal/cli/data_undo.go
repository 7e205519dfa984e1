package cli

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func (d *dataCommand) undo(ctx context.Context, operands []string) error {
	r, err := d.newRestoration(operands[0])
	if err != nil {
		return err
	}
	return r.restoreFrom(ctx, d.clusterSource(api.FromImport, ""))
}

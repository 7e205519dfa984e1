package backend

import "github.com/limpet-games/limpet/internal/ops/dispatch"

// ignoreOldHost is for api.Host.TicketIssued. A host of 0.13.0 lacks that call, and has no rooms for ticket holders.
func ignoreOldHost(err error) error {
	if dispatch.IsUnsupported(err) {
		return nil
	}
	return err
}

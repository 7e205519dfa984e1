package engine

import (
	"context"
	"fmt"
	"time"
)

// shutdown stops and saves every room, and then ends the lease. Gateways are notified only after that, so that the
// hosts they try next can claim the rooms immediately. Rooms whose code is stuck are abandoned.
func (h *Host) shutdown(stopRooms context.CancelCauseFunc, stopLease context.CancelFunc) error {
	n := h.table.close()
	began := time.Now()
	stopRooms(errShutdown)
	h.table.wakeAll()
	saved := waitFor(&h.table.unsaved, h.cfg.SaveTimeout+time.Second)
	stopLease()
	<-h.lease.Done()
	close(h.table.released)
	if !saved || !waitFor(&h.table.running, time.Second) {
		return fmt.Errorf("shut down: rooms still running after %s: %v", time.Since(began).Round(time.Millisecond),
			h.unfinished())
	}
	h.log.Info().Int("rooms", n).Dur("took_ms", time.Since(began)).Msg("all rooms stopped")
	return nil
}

// unfinished names some of the rooms that have not stopped.
func (h *Host) unfinished() []string {
	names := h.Supervisor.stuck.Names(10)
	for _, r := range h.table.all() {
		if names = append(names, string(r.id)); len(names) >= 10 {
			break
		}
	}
	return names
}

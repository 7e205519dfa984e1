package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/rooms"
)

const maxNamedKinds = 5

// CheckReplication returns an error that names the kinds whose acknowledged state or tasks a Redis failover can lose,
// because writes do not wait for replicas. It returns nil if there are none.
func (h *Host) CheckReplication() error {
	var kinds []string
	for name, k := range h.Versions.kinds {
		if k.Durability != rooms.None() || len(k.Tasks) > 0 {
			kinds = append(kinds, name)
		}
	}
	if len(kinds) == 0 || !h.Health.fill.async.Load() {
		return nil
	}
	slices.Sort(kinds)
	if more := len(kinds) - maxNamedKinds; more > 0 {
		return fmt.Errorf("kinds at risk: %s and %d more", strings.Join(kinds[:maxNamedKinds], ", "), more)
	}
	return fmt.Errorf("kinds at risk: %s", strings.Join(kinds, ", "))
}

// Seats returns the current and the maximum number of rooms.
func (h *Host) Seats() (rooms, most int) { return h.Rooms(), h.cfg.MaxRooms }

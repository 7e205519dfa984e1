package engine

import "time"

// saturatedStore is the round trip from which the store counts as fully loaded. It is that of a SQLite writer without a rest.
const saturatedStore = 40 * time.Millisecond

// followLoad adjusts the budget of saves and the pace of background work, given the store's usual round trip.
func (h *Host) followLoad(roundTrip time.Duration) {
	store := float64(roundTrip) / float64(saturatedStore)
	var cpu float64
	if h.cfg.CPULoad != nil {
		cpu = h.cfg.CPULoad()
	}
	h.saves.FollowLoad(max(cpu, store))
	if h.table.members.Load() > 0 {
		h.cfg.Background.Follow(time.Now(), cpu)
	}
}

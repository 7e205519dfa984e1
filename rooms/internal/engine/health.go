package engine

// Seats returns the current and the maximum number of rooms.
func (h *Host) Seats() (rooms, most int) { return h.Rooms(), h.cfg.MaxRooms }

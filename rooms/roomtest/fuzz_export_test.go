package roomtest

// ExposeCrashes makes restored rooms run their timers without waiting for their players.
func ExposeCrashes(w *World) { w.exposesCrashes = true }

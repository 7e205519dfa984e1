//go:build !linux

package clock

import "time"

var started = time.Now()

// Asleep returns how long the machine has been suspended without the monotonic clock counting it. It is estimated by how
// far the wall clock has run ahead since the process started, so it includes steps of that clock.
func Asleep() time.Duration {
	now := time.Now()
	return now.Round(0).Sub(started) - now.Sub(started)
}

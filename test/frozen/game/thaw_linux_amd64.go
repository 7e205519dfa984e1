package main

import (
	"os"
	"time"

	"github.com/limpet-games/limpet/test/harness/wallclock"
)

// The tests set the clock to the day of the data, on which nothing in it has expired.
func init() {
	if by, err := time.ParseDuration(os.Getenv("CLOCK_SHIFT")); err == nil {
		wallclock.Shift(by)
	}
}

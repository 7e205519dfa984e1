// Package quiet rate-limits log messages.
package quiet

import (
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
)

// Log returns a logger that writes at most burst lines per period. The next line that it writes has the number of
// dropped lines in the field left_out. Use a separate logger for each cause, so that one does not hide another.
func Log(log zerolog.Logger, burst uint32, period time.Duration) zerolog.Logger {
	b := &bound{BurstSampler: zerolog.BurstSampler{Burst: burst, Period: period}}
	return log.Sample(b).Hook(b)
}

type bound struct {
	zerolog.BurstSampler
	dropped atomic.Uint64
}

// Sample implements zerolog.Sampler, and counts the dropped lines.
func (b *bound) Sample(l zerolog.Level) bool {
	if b.BurstSampler.Sample(l) {
		return true
	}
	b.dropped.Add(1)
	return false
}

// Run implements zerolog.Hook. It adds the count of dropped lines to a line that is written.
func (b *bound) Run(e *zerolog.Event, _ zerolog.Level, _ string) {
	if n := b.dropped.Swap(0); n > 0 {
		e.Uint64("left_out", n)
	}
}

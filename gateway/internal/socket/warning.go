package socket

import (
	"sync/atomic"

	"github.com/rs/zerolog"
)

// Warning is a setting that does not match the incoming traffic. It is logged once. The zero value is ready to use.
type Warning struct{ told atomic.Bool }

// Once starts a log line unless the warning has been logged. It may return nil, which zerolog treats as a no-op.
func (w *Warning) Once(log *zerolog.Logger) *zerolog.Event {
	if w.told.Load() {
		return nil
	}
	line := log.Warn()
	if line != nil && w.told.Swap(true) {
		return nil
	}
	return line
}

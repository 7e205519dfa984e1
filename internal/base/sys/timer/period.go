package timer

import (
	"context"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// phase shifts the chores of this process. It is 0 until SetMachine is called.
var phase atomic.Int64

// SetMachine derives the phase of this process's chores from the name of its machine, so that the machines of a cluster do not
// all call the store at once. Without it, as for the many nodes of a simulation, each chore keeps a phase of its own.
func SetMachine(name string) {
	phase.Store(1 + int64(crc32.ChecksumIEEE([]byte(name)))*int64(time.Microsecond))
}

// Aligned returns how long a periodic chore waits from now: its period, less up to a tenth, which moves it toward the machine's
// phase. The chores of all processes on a machine then share their wake-ups, each of which costs more than most chores do.
func Aligned(now time.Time, period time.Duration) time.Duration {
	shift := time.Duration(phase.Load())
	if shift == 0 {
		return period
	}
	now = now.Add(shift)
	return period - min(now.Sub(now.Truncate(period)), period/10)
}

// Tick waits for the next round of a periodic chore, as Aligned defines it. It reports whether ctx is still live.
func Tick(ctx context.Context, period time.Duration) bool {
	return retry.Sleep(ctx, Aligned(time.Now(), period))
}

package timer

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/sys/retry"
)

// Aligned returns how long a periodic chore waits from now: its period, less up to a tenth, which moves it toward a multiple of
// the period on the machine's clock. The chores of all processes then share their wake-ups, each of which costs more than most
// chores do.
func Aligned(now time.Time, period time.Duration) time.Duration {
	return period - min(now.Sub(now.Truncate(period)), period/10)
}

// Tick waits for the next round of a periodic chore, as Aligned defines it. It reports whether ctx is still live.
func Tick(ctx context.Context, period time.Duration) bool {
	return retry.Sleep(ctx, Aligned(time.Now(), period))
}

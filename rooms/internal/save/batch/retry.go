package batch

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// MaxRetryDelay is the longest pause between two attempts of a call of the store.
const MaxRetryDelay = 250 * time.Millisecond

var (
	// Backoff paces the retries of calls whose outcome is unknown.
	Backoff = retry.Backoff{Initial: 10 * time.Millisecond, Max: MaxRetryDelay, Jitter: 0.5}
	// Poll paces the retries that wait for other hosts, not for the store itself.
	Poll = retry.Backoff{Initial: MaxRetryDelay, Max: MaxRetryDelay}
)

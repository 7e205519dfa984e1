package client

import (
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// Reconnect delays.
const (
	backoffBase = 250 * time.Millisecond
	backoffCap  = 10 * time.Second
	stableAfter = 10 * time.Second // a connection that lasts this long resets the backoff
	usefulAfter = time.Second      // one that lasts this long ends the long delays
)

// reconnect is the backoff between connection attempts. It uses full jitter, as the protocol recommends.
var reconnect = retry.Backoff{Initial: backoffBase, Max: backoffCap, Jitter: 1}

// spread returns a random duration below d, or 0 if d is not positive.
func spread(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return rand.N(d)
}

func firstTurn(urls int) int { return rand.IntN(urls) }

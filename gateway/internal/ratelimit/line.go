package ratelimit

import (
	"context"
	"net/netip"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const (
	maxHandshakeWait = 3 * time.Second // less than clients wait before they try another gateway
	// recheckInterval is how often the first handshake in an address's line tries again. The others sleep.
	recheckInterval = 10 * time.Millisecond
)

// AwaitWebSocket is like AddWebSocket, but waits for up to three seconds, behind the earlier handshakes of the address. A
// crowd that arrives at once so gets in as fast as it sends its hellos. The result is never Wait.
func (t *Addresses) AwaitWebSocket(ctx context.Context, a netip.Addr, s Slots) Verdict {
	if v := t.AddWebSocket(a, s); v != Wait {
		return v
	}
	var turn chan struct{}
	entered := t.admit(a, "connections", func(n *addressUse) bool {
		if n.waiting >= t.cfg.HTTP-t.waiting || t.waiting >= crowdPart(t.cfg.HTTP) { // each holds an HTTP connection
			return false
		}
		if n.turn == nil {
			n.turn = make(chan struct{}, 1)
		}
		turn = n.turn
		n.waiting++
		t.waiting++
		return true
	})
	if !entered {
		return Refused
	}
	defer t.update(a, func(n *addressUse) {
		n.waiting--
		t.waiting--
	})

	ctx, cancel := context.WithTimeout(ctx, maxHandshakeWait)
	defer cancel()
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
	}
	for ; ctx.Err() == nil; retry.Sleep(ctx, recheckInterval) {
		if v := t.addWebSocket(a, s, true); v != Wait {
			return v
		}
	}
	t.Reject(a, "connections")
	return Refused
}

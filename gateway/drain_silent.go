package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ws"
)

// Rooms wait for the players that a gateway sends away. One whose path has already died would keep the others waiting
// until the room gives up. So the gateway first checks who is still there, while everybody plays on.

const (
	// silentAfter is how long nothing must arrive from a client that has not answered the check. It covers a round trip
	// of 600 ms with one retransmission.
	silentAfter = 1500 * time.Millisecond
	// pathCheckTimeout is longer, because what a client sent before its path died can arrive after the check has begun.
	pathCheckTimeout = silentAfter + 500*time.Millisecond
)

// pathCheckPayload tells the check's pong from a late one of the gateway's other pings, which are empty.
const pathCheckPayload = "?"

// pathCheck is a WebSocket ping, which all clients answer, even in a background tab.
var pathCheck = func() *frame {
	f := newFrame(0)
	f.b = append(ws.AppendHeader(f.b, ws.Ping, len(pathCheckPayload)), pathCheckPayload...)
	return f
}()

// checkPaths checks the paths of all players, and returns when each has answered or had the time to.
func (g *Gateway) checkPaths(ctx context.Context) {
	unanswered := g.conns.all()
	for _, c := range unanswered {
		c.checkPath()
	}
	await(ctx, g.cfg.timeouts.pathCheck, func() bool {
		first := slices.IndexFunc(unanswered, func(c *conn) bool { return c.pathCheckedAt() != 0 && !c.out.closing() })
		unanswered = unanswered[max(first, 0):]
		return first < 0
	})
}

// checkPath asks the client for a sign of life, if it is in a room.
func (c *conn) checkPath() {
	if !c.hasSessions() {
		return
	}
	c.ensureExtra().pathChecked.CompareAndSwap(0, max(1, int64(c.since(time.Now()))))
	c.out.put(pathCheck) // if the outbox is full, only the client's own messages show that it is there
	c.out.flush()
}

// answersPathCheck handles a pong with n bytes, and reports whether it answers a check.
func (c *conn) answersPathCheck(n int) bool {
	e := c.extra.Load()
	return n == len(pathCheckPayload) && e != nil && e.pathChecked.Swap(0) != 0
}

// pathCheckedAt returns when an unanswered check began, since Gateway.start, or 0.
func (c *conn) pathCheckedAt() time.Duration {
	if e := c.extra.Load(); e != nil {
		return time.Duration(e.pathChecked.Load())
	}
	return 0
}

// failedPathCheck reports whether the client is silent. One that keeps sending is not, even if the ping is still queued
// on its narrow link.
func (c *conn) failedPathCheck() bool {
	at, now := c.pathCheckedAt(), time.Now()
	return at != 0 && min(c.since(now)-at, c.idleAt(now)) >= silentAfter
}

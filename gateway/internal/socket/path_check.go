package socket

import (
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ws"
)

// Rooms wait for the players that a gateway sends away. One whose path has already died would keep the others waiting
// until the room gives up. So the gateway first checks who is still there, while everybody plays on.

const (
	// silentAfter is how long nothing must arrive from a client that has not answered the check. It covers a round trip
	// of 600 ms with one retransmission.
	silentAfter = 1500 * time.Millisecond
	// PathCheckTimeout is longer, because what a client sent before its path died can arrive after the check has begun.
	PathCheckTimeout = silentAfter + 500*time.Millisecond
)

// pathCheckPayload tells the check's pong from a late one of the gateway's other pings, which are empty.
const pathCheckPayload = "?"

// pathCheck is a WebSocket ping, which all clients answer, even in a background tab.
var pathCheck = func() *Frame {
	f := newFrame(0)
	f.b = append(ws.AppendHeader(f.b, ws.Ping, len(pathCheckPayload)), pathCheckPayload...)
	return f
}()

// CheckPath asks the client for a sign of life.
func (c *Conn) CheckPath() {
	c.ensureExtra().pathChecked.CompareAndSwap(0, max(1, int64(c.Since(time.Now()))))
	c.Out.put(pathCheck) // if the outbox is full, only the client's own messages show that it is there
	c.Out.flush()
}

// answersPathCheck handles a pong with n bytes, and reports whether it answers a check.
func (c *Conn) answersPathCheck(n int) bool {
	e := c.extra.Load()
	return n == len(pathCheckPayload) && e != nil && e.pathChecked.Swap(0) != 0
}

// pathCheckedAt returns when an unanswered check began, since Config.Start, or 0.
func (c *Conn) pathCheckedAt() time.Duration {
	if e := c.extra.Load(); e != nil {
		return time.Duration(e.pathChecked.Load())
	}
	return 0
}

// AwaitsPathCheck reports whether the response to CheckPath may still arrive.
func (c *Conn) AwaitsPathCheck() bool { return c.pathCheckedAt() != 0 && !c.Out.closing() }

// FailedPathCheck reports whether the client is silent. One that keeps sending is not, even if the ping is still queued
// on its narrow link.
func (c *Conn) FailedPathCheck() bool {
	at, now := c.pathCheckedAt(), time.Now()
	return at != 0 && min(c.Since(now)-at, c.IdleAt(now)) >= silentAfter
}

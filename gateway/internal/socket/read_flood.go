package socket

import (
	"time"

	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// admit enforces the connection's rate limits. A client that sends too fast receives an error and is throttled, and is
// disconnected if it continues. Control frames and fragments have a limit of their own, except for pongs that the
// gateway asked for. A loop cannot block, so it handles the message first and the delay follows.
func (c *Conn) admit(op ws.Opcode, n int) error {
	now := c.Now()
	if op == ws.Pong && n == flow.MarkSize {
		c.Touch(now)
		if c.Out.countPong() {
			return nil
		}
		op = ws.Binary // an unexpected one counts as a message
	}
	if op == ws.Ping || op == ws.Pong {
		asked := op == ws.Pong && (c.answersPathCheck(n) || c.handler.Ponged() || c.Idle() > c.srv.limits.QuietAfter())
		c.Touch(now)
		if asked {
			return nil
		}
	}
	if op != ws.Binary && op != ws.Close {
		if !c.ensureExtra().controls.Allow(c.Since(now), c.srv.limits.Controls) {
			return errFlood
		}
	}
	at := c.Since(now)
	wait := c.bytes.Spend(at, c.srv.limits.Bytes, n)
	if op == ws.Binary {
		wait = max(wait, c.frames.Spend(at, c.srv.limits.Frames, 1))
	}
	if wait == 0 {
		if e := c.extra.Load(); e != nil && e.limited != 0 && c.Since(now)-e.owed > floodCooldown {
			e.limited = 0
		}
		return nil
	}
	c.ensureExtra().owed = c.Since(now)
	return c.slowDown(wait)
}

// floodCooldown is how long a connection must stay within its limits for a flood to end. A late timer can clear the
// debt for one frame in the middle of a flood.
const floodCooldown = time.Second

func (c *Conn) slowDown(wait time.Duration) error {
	e := c.ensureExtra()
	if e.limited == 0 {
		e.limited = e.owed
		c.Out.updatePath((*flow.Path).Distrust) // see acknowledge
		if c.pending == nil {
			c.SendError(0, 0, &wire.Error{Code: wire.CodeRateLimited, RetryMS: uint32(wait.Milliseconds()) + 1,
				Text: "rate limit exceeded: the connection is throttled"})
		}
	}
	if above := e.owed - e.limited; above > c.srv.limits.FloodAfter && above > c.handler.FloodGrace() {
		return errFlood
	}
	e.debt = wait
	if c.onLoop {
		return nil
	}
	return c.payDebt()
}

// Throttled reports whether the client has recently exceeded its rate limits. Only the reader may call it.
func (c *Conn) Throttled() bool {
	e := c.extra.Load()
	return e != nil && e.limited != 0
}

package gateway

import (
	"time"

	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// Admit enforces the connection's rate limits. A client that sends too fast receives an error and is throttled, and is
// disconnected if it continues. Control frames and fragments have a limit of their own, except for pongs that the
// gateway asked for. A loop cannot block, so it handles the message first and the delay follows.
func (c *conn) Admit(op ws.Opcode, n int) error {
	now := c.now()
	if op == ws.Pong && n == flow.MarkSize {
		c.touch(now)
		if c.out.countPong() {
			return nil
		}
		op = ws.Binary // an unexpected one counts as a message
	}
	if op == ws.Ping || op == ws.Pong {
		asked := op == ws.Pong && (c.answersPathCheck(n) || c.g.lag.ponged(c) || c.idle() > c.g.limits.quietAfter())
		c.touch(now)
		if asked {
			return nil
		}
	}
	if op != ws.Binary && op != ws.Close {
		if !c.ensureExtra().controls.Allow(c.since(now), c.g.limits.Controls) {
			return errFlood
		}
	}
	at := c.since(now)
	wait := c.bytes.Spend(at, c.g.limits.Bytes, n)
	if op == ws.Binary {
		wait = max(wait, c.frames.Spend(at, c.g.limits.Frames, 1))
	}
	if wait == 0 {
		if e := c.extra.Load(); e != nil && e.limited != 0 && c.since(now)-e.owed > floodCooldown {
			e.limited = 0
		}
		return nil
	}
	c.ensureExtra().owed = c.since(now)
	return c.slowDown(wait)
}

// floodCooldown is how long a connection must stay within its limits for a flood to end. A late timer can clear the
// debt for one frame in the middle of a flood.
const floodCooldown = time.Second

func (c *conn) slowDown(wait time.Duration) error {
	e := c.ensureExtra()
	if e.limited == 0 {
		e.limited = e.owed
		c.out.updatePath((*flow.Path).Distrust) // see Ponged
		if c.pending == nil {
			c.sendError(0, 0, &wire.Error{Code: wire.CodeRateLimited, RetryMS: uint32(wait.Milliseconds()) + 1,
				Text: "rate limit exceeded: the connection is throttled"})
		}
	}
	if above := e.owed - e.limited; above > c.g.limits.FloodAfter && above > c.floodGrace() {
		return errFlood
	}
	e.debt = wait
	if c.onLoop {
		return nil
	}
	return c.payDebt()
}

// Size of a client's buffer, per room, for inputs that are not durable yet. A client that does not pace itself
// resends the whole buffer in one burst when it reconnects.
const (
	keptInputs = 1024
	keptBytes  = 1 << 20
)

// floodGrace returns how long a connection may exceed its limits: long enough to read the input buffer of each of its
// rooms twice, because the client keeps playing meanwhile.
func (c *conn) floodGrace() time.Duration {
	l := &c.g.limits
	backlog := max(keptInputs*time.Second/time.Duration(l.Frames), keptBytes*time.Second/time.Duration(l.Bytes))
	c.mu.Lock()
	defer c.mu.Unlock()
	d := l.FloodAfter
	for s := c.sessions; s != nil; s = s.next {
		d += 2 * backlog
	}
	return d
}

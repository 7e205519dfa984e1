package gateway

import (
	"context"
	"math/rand/v2"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/wire"
)

// A connection counts as a player from its first join or resume until it closes. Only the first join needs a place in
// Config.Gate, so reconnects, transfers and further rooms go before newcomers.

// errNoPlace spreads the retries, so that places are taken as they become free.
func errNoPlace() *wire.Error {
	return &wire.Error{Code: wire.CodeFull, RetryMS: 2000 + rand.Uint32N(5000), Text: reason.TextServerFull}
}

// limitNewcomers rejects a connection's first join if the cluster is full, or sets q.Waits.
func (q *request) limitNewcomers() *wire.Error {
	c, gate := q.c, q.c.g.cfg.Gate
	if gate == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.state != connNew:
	case q.Why != peer.WhyJoin:
		c.playLocked()
	default:
		admitted, waits := gate.Try(c.player(), c.party())
		if q.Waits = waits; admitted {
			c.state = connPlaying
		} else if !waits {
			return errNoPlace()
		}
	}
	return nil
}

// play counts the connection as a player, whether or not there is a place.
func (c *conn) play() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.playLocked()
}

func (c *conn) playLocked() {
	if gate := c.g.cfg.Gate; gate != nil && c.state == connNew {
		c.state = connPlaying
		gate.Enter(c.player(), c.party())
	}
}

// AwaitPlace implements routing.Admission.
func (q *request) AwaitPlace(ctx context.Context) *wire.Error {
	c, gate := q.c, q.c.g.cfg.Gate
	admitted := gate.Wait(ctx, c.player(), c.party())
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case admitted && c.state != connNew: // another join was first, or the connection has closed
		gate.Leave(c.player())
	case admitted:
		c.state = connPlaying
	case c.state != connPlaying:
		e := errNoPlace()
		if ctx.Err() == nil { // the wait has paced the retry, and no place is kept for the client until then
			e.RetryMS = 250
		}
		return e
	}
	return nil
}

// player identifies the connection's player. It does not change after the hello.
func (c *conn) player() overload.Player {
	if c.id.User == "" {
		return overload.User(string(c.Instance[:]))
	}
	return overload.User(c.id.User)
}

// party tells the gate how the connection's address compares with the others.
func (c *conn) party() overload.Party {
	switch s := c.g.addresses.Standing(c.Addr(), c.g.load()); {
	case s.Majority:
		return overload.Majority
	case s.Minority:
		return overload.Minority
	}
	return overload.Anybody
}

func (g *Gateway) countInLine() float64 {
	if g.cfg.Gate == nil {
		return 0
	}
	return float64(g.cfg.Gate.Status().InLine)
}

package gateway

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// Drain moves clients to other gateways. It stops accepting connections and gives each client a time to reconnect
// elsewhere, evenly spaced over spread. Clients that remain shortly after their time are disconnected. Drain returns
// when all connections have ended, or with ctx's error; Run continues in both cases. If spread is under two seconds and a
// player does not respond, the moves begin up to two seconds late.
//
// The gateway assigns the times. If clients chose their own while the gateway closed connections on another schedule,
// most would leave in the first half.
func (g *Gateway) Drain(ctx context.Context, spread time.Duration) error {
	return g.drain(ctx, spread, goingAway)
}

func (g *Gateway) drain(ctx context.Context, spread time.Duration, why string) error {
	g.conns.setDraining(true)
	g.cfg.Gate.SetDraining(true)
	defer g.cfg.Gate.SetDraining(false)
	stays := min(spread, drainGrace)
	checksFirst := stays < socket.PathCheckTimeout // otherwise each client's path is checked at its time
	if checksFirst {
		g.checkPaths(ctx)
	}
	all := g.conns.all()
	g.cfg.Log.Info().Int("connections", len(all)).Dur("spread_ms", spread).Msg("draining gateway")
	g.cfg.History.Add(history.Event{What: history.Drain, Text: fmt.Sprintf("draining: moving %d players to other gateways", len(all))})
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	due := func(i int) time.Duration { return spread * time.Duration(i) / time.Duration(len(all)) }
	began := time.Now()
	for i, c := range all {
		c.GoAway(max(0, due(i)-time.Since(began)), why)
	}
	for checked, closed := 0, 0; g.Connections() > 0; retry.Sleep(ctx, drainPollInterval) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for ; !checksFirst && checked < len(all) && time.Since(began) >= due(checked); checked++ {
			all[checked].checkPath()
		}
		for ; closed < len(all) && time.Since(began) >= due(closed)+stays; closed++ {
			all[closed].Close(wire.CloseShutdown, why)
		}
		if closed == len(all) {
			for _, c := range g.conns.all() { // including those that arrived since
				c.Close(wire.CloseShutdown, why)
			}
		}
	}
	return nil
}

const (
	drainGrace        = socket.PathCheckTimeout // between a client's assigned time and its disconnection
	drainPollInterval = 10 * time.Millisecond   // between checks of the remaining connections
)

// Connections returns the number of WebSockets that are open or in their handshake.
func (g *Gateway) Connections() int { return g.conns.count() }

// Crowded reports whether clients are waiting to be accepted, or have just done so.
func (g *Gateway) Crowded() bool { return g.sockets.CrowdWaits() }

// Draining reports whether the gateway has stopped accepting connections.
func (g *Gateway) Draining() bool { return g.conns.isDraining() }

// reconnectSpread is the time over which clients reconnect after closeAll.
const reconnectSpread = 2 * time.Second

// closeAll stops accepting connections and closes all of them immediately.
func (g *Gateway) closeAll(why string) {
	g.conns.setDraining(true)
	for _, c := range g.conns.all() {
		if !c.Closing() {
			c.Put(socket.Encode(wire.GoAway{SpreadMS: uint32(reconnectSpread.Milliseconds())}))
			c.Close(wire.CloseShutdown, why)
		}
	}
}

// Reasons for which a gateway sends clients away.
const (
	goingAway   = "gateway is shutting down"
	restarting  = "gateway is restarting"
	rebalancing = "gateway has more than its share of players"
)

// checkPaths checks the paths of all players, and returns when each has answered or had the time to.
func (g *Gateway) checkPaths(ctx context.Context) {
	unanswered := g.conns.all()
	for _, c := range unanswered {
		c.checkPath()
	}
	await(ctx, g.cfg.timeouts.pathCheck, func() bool {
		first := slices.IndexFunc(unanswered, func(c *conn) bool { return c.AwaitsPathCheck() })
		unanswered = unanswered[max(first, 0):]
		return first < 0
	})
}

// checkPath asks the client for a sign of life, if it is in a room.
func (c *conn) checkPath() {
	if c.RoomCount() > 0 {
		c.CheckPath()
	}
}

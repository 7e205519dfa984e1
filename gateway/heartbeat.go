package gateway

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/wire"
)

// A client's own ping wakes the gateway for one message. The gateway's pings cost much less, because they and their
// pongs come in batches. So idle clients may leave the heartbeat to the gateway.
const (
	pingBatch = 128              // about a millisecond of writing
	pingPause = time.Millisecond // between batches, for other traffic
)

// heartbeats pings idle clients, closes dead connections and counts what needs a visit to each. One goroutine owns it.
type heartbeats struct {
	conns   *connTable
	limits  socket.Limits
	metrics *metrics.Set
	gate    *overload.Gate // may be nil
	timer   *timer.Timer

	last    time.Time // when the previous scan began
	stalled bool      // it was the first after a stall of this process
	batch   socket.Batch
}

func (g *Gateway) newHeartbeats() *heartbeats {
	return &heartbeats{conns: &g.conns, limits: g.socketLimits(), metrics: g.metrics, gate: g.cfg.Gate, timer: g.cfg.Alarms.New()}
}

// run scans the connections once per second, until ctx is done.
func (h *heartbeats) run(ctx context.Context) {
	defer h.timer.Stop()
	for wait := routing.SweepInterval; h.sleep(ctx, wait); wait = timer.Aligned(h.last, routing.SlowSweepInterval) - time.Since(h.last) {
		h.scan(ctx)
	}
}

func (h *heartbeats) sleep(ctx context.Context, d time.Duration) bool {
	h.timer.Set(time.Now(), d)
	select {
	case <-ctx.Done():
		return false
	case <-h.timer.C:
		return true
	}
}

// scan visits each connection once. It disconnects only clients that the previous scan has pinged, and none right after a
// stall of this process, because their pongs may still be unread.
func (h *heartbeats) scan(ctx context.Context) {
	now, quiet := time.Now(), h.limits.QuietAfter()
	since := now.Sub(h.last)
	h.last, h.stalled = now, since > 2*routing.SlowSweepInterval && !h.stalled
	all, most, hostless, narrow := 0, 0, 0, 0
	h.conns.scan(func(c *conn) {
		bytes, _ := c.Out.Depth()
		all, most = all+bytes, max(most, bytes)
		if c.Tend(now) {
			narrow++
		}
		if c.waitsForRoom(now) {
			hostless++
		}
		idle := c.IdleAt(now)
		if idle > 2*h.limits.Heartbeat && idle-since > quiet && !h.stalled {
			c.Close(wire.CloseIdle, "heartbeat timeout")
		} else if idle > quiet {
			h.batch.Add(&c.Conn)
		}
		if h.batch.Len() == pingBatch {
			h.batch.Ping()
			h.sleep(ctx, pingPause)
		}
	})
	h.batch.Ping()
	h.gate.ReportHostless(hostless)
	h.metrics.Throttled.Set(float64(narrow))
	h.metrics.OutboxBytes.Set(float64(all))
	h.metrics.OutboxMax.Set(float64(most))
}

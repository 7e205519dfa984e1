package gateway

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/internal/sys/timer"
	"github.com/limpet-games/limpet/wire"
)

// A client's own ping wakes the gateway for one message. The gateway's pings cost much less, because they and their
// pongs come in batches. So idle clients may leave the heartbeat to the gateway.
const (
	pingBatch = 128              // about a millisecond of writing
	pingPause = time.Millisecond // between batches, for other traffic
)

// typeAlive is the type of an empty keepalive frame. Clients ignore it, like all unknown types.
const typeAlive = 0xff

// ping is sent to an idle client once per second until it responds. It has two parts. Browsers answer the WebSocket
// ping automatically, even in a background tab whose timers run once a minute. Scripts cannot see pings, so the
// keepalive frame keeps them from mistaking a throttled timer for a dead connection.
var ping = func() *frame {
	f := newFrame(0)
	f.b = append(ws.AppendHeader(ws.AppendHeader(f.b, ws.Ping, 0), ws.Binary, 1), typeAlive)
	return f
}()

// quietAfter is the idle time after which a client is pinged. Clients that ping every half heartbeat never reach it.
func (l *Limits) quietAfter() time.Duration { return l.Heartbeat * 3 / 4 }

// heartbeats pings idle clients, closes dead connections and counts what needs a visit to each. One goroutine owns it.
type heartbeats struct {
	conns   *connTable
	limits  *Limits
	metrics *metrics
	gate    *overload.Gate // may be nil
	timer   *timer.Timer

	last    time.Time // when the previous scan began
	stalled bool      // it was the first after a stall of this process
	batch   batch
}

func newHeartbeats(conns *connTable, limits *Limits, m *metrics, gate *overload.Gate, timers *timer.Clock) *heartbeats {
	return &heartbeats{conns: conns, limits: limits, metrics: m, gate: gate, timer: timers.New()}
}

// run scans the connections once per second, until ctx is done.
func (h *heartbeats) run(ctx context.Context) {
	defer h.timer.Stop()
	for wait := sweepInterval; h.sleep(ctx, wait); wait = timer.Aligned(h.last, slowSweepInterval) - time.Since(h.last) {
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
	now, quiet := time.Now(), h.limits.quietAfter()
	since := now.Sub(h.last)
	h.last, h.stalled = now, since > 2*slowSweepInterval && !h.stalled
	all, most, hostless, narrow := 0, 0, 0, 0
	h.conns.scan(func(c *conn) {
		bytes, _ := c.out.depth()
		all, most = all+bytes, max(most, bytes)
		if c.out.tendPath(c.since(now)) {
			narrow++
		}
		if c.waitsForRoom(now) {
			hostless++
		}
		idle := c.idleAt(now)
		c.checkStall(idle)
		if idle > 2*h.limits.Heartbeat && idle-since > quiet && !h.stalled {
			c.close(wire.CloseIdle, "heartbeat timeout")
		} else if idle > quiet {
			h.batch.add(c)
		}
		if len(h.batch.conns) == pingBatch {
			h.ping()
			h.sleep(ctx, pingPause)
		}
	})
	h.ping()
	h.gate.ReportHostless(hostless)
	h.metrics.throttled.Set(float64(narrow))
	h.metrics.outboxBytes.Set(float64(all))
	h.metrics.outboxMax.Set(float64(most))
}

// ping pings the batch. It queues the frames only now, because output that follows one waits for its flush.
func (h *heartbeats) ping() {
	for _, c := range h.batch.conns {
		ping.retain()
		c.put(ping)
	}
	h.batch.flush()
}

package gateway

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/wire"
)

// watchWaiting registers the metrics for players who are waiting for a room or a place.
func (g *Gateway) watchWaiting() {
	if g.cfg.Metrics != nil {
		g.cfg.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_gateway_sessions_waiting",
			Help: "Players waiting for a room: memberships whose room has had no host for 2 s, and " +
				"connections without a room whose last join or resume, in the past minute, found none available."},
			func() float64 { return g.countWaiting(time.Now()) }))
		g.cfg.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_gateway_joins_in_line",
			Help: "Joins that wait for a place because the CPUs are at --max-cpu."}, g.countInLine))
	}
}

func (g *Gateway) countWaiting(now time.Time) float64 {
	n := g.router.Waiting(now)
	g.conns.scan(func(c *conn) {
		if c.waitsForRoom(now) {
			n++
		}
	})
	return float64(n)
}

// refusalTTL is how long a rejected client counts as waiting. A client that does not retry may stay connected for days
// after the cause is fixed.
const refusalTTL = time.Minute

// lastRefusal is the value of connExtra.refused: u16 seconds since Gateway.start | u16 code.
type lastRefusal uint32

func refusedAt(code wire.Code, at time.Duration) lastRefusal {
	return lastRefusal(at/time.Second)<<16 | lastRefusal(code)
}

func (r lastRefusal) code() wire.Code { return wire.Code(r) }

// age is correct for up to nine hours.
func (r lastRefusal) age(now time.Duration) time.Duration {
	return time.Duration(int16(now/time.Second)-int16(r>>16)) * time.Second
}

// waitsForRoom reports whether the client is in no room because none was available. It clears expired rejections.
func (c *conn) waitsForRoom(now time.Time) bool {
	e := c.extra.Load()
	if e == nil {
		return false
	}
	last := lastRefusal(e.refused.Load())
	if last != 0 && last.age(c.Since(now)).Abs() > refusalTTL {
		e.refused.CompareAndSwap(uint32(last), 0)
		return false
	}
	switch last.code() {
	case wire.CodeBusy, wire.CodeUnavailable, wire.CodeTimeout, wire.CodeKindUnavailable, wire.CodeRoomBroken:
		return c.RoomCount() == 0
	}
	return false
}

package engine

import (
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

const (
	// clockWindow is how long the fastest delivery counts, at least. Clocks drift, and routes change.
	clockWindow = 2 * time.Second

	// A late batch delays all its inputs by a tick, where otherwise only the last few would have missed it. So each one
	// adds lateCost to a debt that passes with time, and inputs are batched only while that is within lateTolerance.
	lateCost      = 2 * time.Second
	lateTolerance = 3 * lateCost
	maxLateDebt   = 30 * time.Second
)

// gatewayClock relates a gateway's clock to the arrival of its messages, and judges whether they arrive punctually
// enough for peer.Deadline. It is safe for concurrent use.
type gatewayClock struct {
	mu sync.Mutex
	// zero is when a message sent at the gateway's time 0 would have arrived, going by the fastest one in this window or
	// the previous one. fastest is the same for this window alone.
	zero, fastest time.Time
	windowEnd     time.Time
	lateAt        time.Time // when the last late message that counted arrived
	debtEnd       time.Time
}

// heard records that a message arrived at now that was due to be sent at the gateway's time sent. It reports whether
// the message was late.
func (c *gatewayClock) heard(now time.Time, sent time.Duration) (late bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	zero := now.Add(-sent)
	if now.After(c.windowEnd) {
		if c.zero = c.fastest; c.staleLocked(now) {
			c.zero = zero
		}
		c.fastest, c.windowEnd = zero, now.Add(clockWindow)
	}
	c.zero, c.fastest = timer.Earliest(c.zero, zero), timer.Earliest(c.fastest, zero)
	late = zero.Sub(c.zero) > peer.DeadlineLead
	if late && now.Sub(c.lateAt) > peer.DeadlineLead { // the messages behind one stall count once
		c.lateAt, c.debtEnd = now, timer.Earliest(timer.Later(c.debtEnd, now).Add(lateCost), now.Add(maxLateDebt))
	}
	return late
}

func (c *gatewayClock) staleLocked(now time.Time) bool {
	return now.After(c.windowEnd.Add(clockWindow))
}

// sendBy returns the gateway's time at which it must send a message that is to arrive by due. It returns false if that
// is unknown, or if too many messages have been late.
func (c *gatewayClock) sendBy(now, due time.Time) (time.Duration, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return due.Sub(c.zero), !c.staleLocked(now) && !c.debtEnd.After(now.Add(lateTolerance))
}

// clock handles a message of peer.KindClock.
func (g *gatewayLink) clock(body []byte) error {
	sent, err := peer.DecodeClock(body)
	if err == nil && g.link.clock.heard(time.Now(), sent) {
		g.owner.metrics.lateBatches.Inc()
	}
	return err
}

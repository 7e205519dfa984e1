// Package clock provides the time that a cluster's processes share, which is the store's clock. Hosts learn it from the
// store's responses, and pass it to gateways in link heartbeats. Between responses, and during a store outage, it
// advances with the monotonic clock.
//
// Use it for timestamps that another process reads, such as a room's start time. Do not measure durations with it,
// because it jumps when the store's clock does.
package clock

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
)

// Clock is the shared clock. It is safe for concurrent use.
type Clock struct {
	// Immutable.
	base  time.Time
	log   zerolog.Logger
	ahead prometheus.Gauge

	zero  atomic.Int64 // the shared time at base, in Unix nanoseconds
	asked atomic.Bool  // this process has received the time from the store
	heard atomic.Bool  // this process has received the time from another process
	off   atomic.Int64 // last measured offset of this machine's clock from the store's

	mu     sync.Mutex
	logged time.Duration // the value of off that was last logged; guarded by mu
	// The first of consecutive messages that seem delayed: its arrival, or zero, and its delay; guarded by mu.
	delayedAt time.Time
	delay     time.Duration
}

// New returns a clock that follows the machine's time until it learns the store's.
func New(log zerolog.Logger, metrics prometheus.Registerer) *Clock {
	c := &Clock{base: time.Now(), log: log, ahead: prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "limpet_clock_ahead_seconds", Help: "Offset of this machine's clock from the store's; negative if behind.",
	})}
	c.zero.Store(c.base.UnixNano())
	if metrics != nil {
		metrics.MustRegister(c.ahead)
	}
	return c
}

// At converts a local time to the shared time.
func (c *Clock) At(now time.Time) time.Time {
	return time.Unix(0, c.zero.Load()+int64(now.Sub(c.base)))
}

// Asked adjusts the clock from a store response: the store's clock read store at some moment between sent and got. A
// zero store time is ignored.
func (c *Clock) Asked(sent, got, store time.Time) {
	if !store.IsZero() {
		c.asked.Store(true)
		c.adjust(sent, got, store)
	}
}

// maxMessageDelay is the maximum assumed delay of another process's message.
const maxMessageDelay = time.Second

// Heard adjusts the clock from another process's clock, unless this process gets the time from the store directly.
func (c *Clock) Heard(now, store time.Time) {
	if !c.asked.Load() && !c.stale(now, store) {
		c.heard.Store(true)
		c.adjust(now.Add(-maxMessageDelay), now, store)
	}
}

// stale reports whether a message may have waited for longer than maxMessageDelay, as it does while this process is
// stopped. If the messages of some seconds all seem equally late, the store's clock has gone back instead.
func (c *Clock) stale(now, store time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	delay := c.At(now).Sub(store)
	switch {
	case delay <= maxMessageDelay || !c.heard.Load():
		c.delayedAt = time.Time{}
		return false
	case c.delayedAt.IsZero() || (delay-c.delay).Abs() > maxMessageDelay:
		c.delayedAt, c.delay = now, delay
	}
	return now.Sub(c.delayedAt) < 2*maxMessageDelay
}

// Known reports whether the clock has learned the store's time.
func (c *Clock) Known() bool { return c.asked.Load() || c.heard.Load() }

// Tells returns the time to send to other processes. It returns false if this process does not get the time from the
// store.
func (c *Clock) Tells(now time.Time) (time.Time, bool) { return c.At(now), c.asked.Load() }

// adjust changes the clock as little as possible. A response takes time, so it gives only a range for the store's time.
func (c *Clock) adjust(sent, got, store time.Time) {
	early, late := store.UnixNano()-int64(got.Sub(c.base)), store.UnixNano()-int64(sent.Sub(c.base))
	c.zero.Store(min(max(c.zero.Load(), early), late))
	off := max(sent.Round(0).Sub(store), 0) + min(got.Round(0).Sub(store), 0)
	c.off.Store(int64(off))
	c.ahead.Set(off.Seconds())
	c.logChange(off)
}

// maxSkew is the smallest offset that means that one of the clocks is wrong.
const maxSkew = time.Second

// Wrong returns an error that gives the offset if this machine's clock differs from the store's by 1 s or more.
func (c *Clock) Wrong() error {
	off, how := time.Duration(c.off.Load()), "ahead of"
	if off < 0 {
		off, how = -off, "behind"
	}
	if off < maxSkew {
		return nil
	}
	return fmt.Errorf("this machine's clock is %s %s the store's", off.Round(100*time.Millisecond), how)
}

// logChange logs when clock skew appears, changes or disappears.
func (c *Clock) logChange(off time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch err := c.Wrong(); {
	case err == nil && c.logged != 0:
		c.logged = 0
		c.log.Info().Msg("clock skew resolved")
	case err != nil && (off-c.logged).Abs() >= maxSkew:
		c.logged = off
		c.log.Warn().Err(err).Dur("ahead_ms", off).Msg("clock skew detected: using the store's clock")
	}
}

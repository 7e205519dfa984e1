// Package clock keeps a room's time and its schedule of ticks.
//
// A room's clock is set once, when the room starts, and then follows the host's monotonic clock. Changes to system clocks
// therefore do not affect durations, and room time never decreases. A migrated room continues from the time that it had on
// the previous host.
//
// A room has three times, of which each may be behind the one before it:
//
//   - [Clock.Wall] is what the clock shows.
//   - [Clock.Now] is the time of the current event. In a journaled room that is the time of the last entry or tick, so that
//     a replay gets the same.
//   - [Clock.Shown] is what the handler sees. It stands still during an outage.
package clock

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
)

// Phase is what a room holds back because of an outage. The values are stored.
type Phase uint8

// The phases. Other events are handled in all of them, and so are inputs unless the room puts them in order.
const (
	Running    Phase = iota // nothing
	TimersHeld              // timers, alarms and the expiry of grace periods
	Paused                  // also ticks, and the time that the handler sees
)

// Hold is what a room holds back from its handler because of an outage. Package outage changes it. It is part of
// checkpoints, and each change is journaled, so that a replay needs no outage.Wait.
//
// Invariant: the handler's time never decreases, so Limit is not before any time that it has seen.
type Hold struct {
	Phase Phase            `cbor:"0,keyasint,omitempty"`
	Since deadline.Instant `cbor:"1,keyasint,omitempty"` // while Paused: when the outage began
	Limit deadline.Instant `cbor:"2,keyasint,omitempty"` // while Paused: the time at which Shown stops, if it does
}

// Clock is a room's time.
type Clock struct {
	Now  time.Time // of the current event
	Wall time.Time // the current time
	Hold Hold
	// TimerLimit is where Shown stops, short of a timer that an outage has made late, or 0. Package timer sets it.
	TimerLimit deadline.Instant

	zero time.Time // the host time that corresponds to the room time epoch
}

// maxAhead is how far a replayed room may be ahead of its clock before the
// clock is advanced. A replay gets ahead by running reserved ticks.
const maxAhead = time.Second

// epoch is the zero point of room time.
var epoch = time.Unix(0, 0)

// Set sets the clock so that it shows at when the host's clock shows now.
func (c *Clock) Set(now, at time.Time) { c.zero, c.Wall = now.Add(epoch.Sub(at)), at }

// Start starts the clock of a room that continues from a previous instance.
func (c *Clock) Start(now time.Time) {
	c.Wall = c.RoomTime(now)
	if c.Now.Sub(c.Wall) > maxAhead {
		c.Set(now, c.Now)
	}
}

// Skip puts the clock forward by d, which the host's clock has not counted.
func (c *Clock) Skip(d time.Duration) { c.zero = c.zero.Add(-d) }

// Pass advances Wall to the host time now, unless it is later already.
func (c *Clock) Pass(now time.Time) {
	if at := c.RoomTime(now); at.After(c.Wall) {
		c.Wall = at
	}
}

// CatchUp advances Now to Wall, unless it is later already.
func (c *Clock) CatchUp() {
	if c.Wall.After(c.Now) {
		c.Now = c.Wall
	}
}

// Latest returns the later of Now and Wall. Now is ahead after a replay that has run reserved ticks.
func (c *Clock) Latest() time.Time { return deadline.NotBefore(c.Wall, c.Now) }

// RoomTime converts the host's time to the room's.
func (c *Clock) RoomTime(t time.Time) time.Time {
	return time.Unix(0, int64(t.Sub(c.zero))).In(t.Location())
}

// HostTime converts room time to host time. The zero time, meaning never, is unchanged.
func (c *Clock) HostTime(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return c.zero.Add(t.Sub(epoch))
}

// At is like RoomTime, but returns no time before Now.
func (c *Clock) At(now time.Time) time.Time { return deadline.NotBefore(c.RoomTime(now), c.Now) }

// HoldsTimers reports whether timers and grace periods wait.
func (c *Clock) HoldsTimers() bool { return c.Hold.Phase != Running }

// Paused reports whether ticks wait too.
func (c *Clock) Paused() bool { return c.Hold.Phase == Paused }

// Limit returns the time at which Shown stops, or 0.
func (c *Clock) Limit() deadline.Instant { return c.Hold.Limit.Earlier(c.TimerLimit) }

// Shown returns the time that the handler sees, in UTC.
func (c *Clock) Shown() time.Time {
	if limit := c.Limit(); limit != 0 && limit < deadline.InstantOf(c.Now) {
		return limit.Time().UTC()
	}
	return c.Now.UTC()
}

// Reveal lets a pause stop the handler's time at Now, instead of earlier.
func (c *Clock) Reveal() {
	if c.Paused() && c.Hold.Limit != 0 {
		c.Hold.Limit = max(c.Hold.Limit, deadline.InstantOf(c.Now))
	}
}

// MaxLag is how far Shown may be behind at the start of a wait, unless the handler is a Recoverer. It covers the
// restart of a machine. A room that starts much later must not show newcomers a day that has passed.
const MaxLag = 15 * time.Minute

package actor

import (
	"time"

	"github.com/cespare/xxhash/v2"
)

// maxCatchUp is the number of missed ticks that one call of Tick runs late.
// Further ticks are skipped, and the next tick's dt covers them.
const maxCatchUp = 4

// ticks is the room's tick schedule. It does not drift: tick k is due k
// intervals after the first, apart from ShiftTicks.
type ticks struct {
	every   time.Duration
	due     time.Time
	left    int64  // ticks skipped since the last one ran
	skipped uint64 // total ticks skipped
	run     uint64 // tick count in the journal
	ran     uint64 // total ticks run by this instance
}

// slot is the granularity of tick start times. Ticks in the same slot share a
// host wakeup and link writes. It divides the common tick intervals.
const slot = 2500 * time.Microsecond

// open sets the schedule. The phase is derived from the room's ID, which
// spreads a host's rooms over the tick interval.
func (t *ticks) open(r *Room) {
	t.every = r.tickLength()
	phase := xxhash.Sum64String(string(r.cfg.Room)) % uint64(t.every)
	// A migrated room keeps its schedule, unless that is implausible by this
	// clock.
	if t.due.IsZero() || t.due.After(r.now.Add(t.every)) {
		t.due = r.now.Add(time.Duration(phase) + 1)
		t.due = t.due.Add(slot - time.Duration(t.due.UnixNano())%slot)
	}
}

func (r *Room) tickLength() time.Duration { return time.Second / time.Duration(r.cfg.Kind.TickRate) }

// next returns when the next tick is due or, in a room without ticks, the next
// timer.
func (t *ticks) next(r *Room) time.Time {
	if r.game.ticker != nil {
		return t.due
	}
	return r.nextTimer()
}

// maxPacedTick is the longest tick interval for which inputs may wait for the
// next tick.
const maxPacedTick = 50 * time.Millisecond

// Paced reports whether the tick rate is high enough for inputs to wait for the
// next tick.
func (r *Room) Paced() bool {
	return r.ticksRun() && r.ticks.every <= maxPacedTick
}

// ticksRun reports whether the room has ticks, and is running them.
func (r *Room) ticksRun() bool {
	return r.game.ticker != nil && r.runs() && !r.outages().holdsTicks() && !r.rests
}

// Ticks reports whether the handler has ticks.
func (r *Room) Ticks() bool { return r.game.ticker != nil }

// NextTick returns the host time of a Paced room's next tick, and its interval.
func (r *Room) NextTick() (due time.Time, every time.Duration) {
	return r.hostTime(r.ticks.due), r.ticks.every
}

// ShiftTicks moves all future ticks by d, which must be a small part of the
// interval. It must not be used in a journaled room.
func (r *Room) ShiftTicks(d time.Duration) { r.ticks.due = r.ticks.due.Add(d) }

// TicksRun returns the number of ticks that ran.
func (r *Room) TicksRun() uint64 { return r.ticks.ran }

// TicksSkipped returns the number of ticks skipped because the room fell
// behind.
func (r *Room) TicksSkipped() uint64 { return r.ticks.skipped }

// Tick runs everything that is due: expiry of grace periods and reservations,
// timers, and ticks.
func (r *Room) Tick(now time.Time) {
	if !r.beginEvent(now) {
		return
	}
	r.eachPart(usedParts, part.tick)
	if r.rests && r.alarmDue() {
		r.Rest(now, false)
	}
	if r.outages().holdsTicks() || r.rests {
		return
	}
	r.advanceCooldowns()
	r.outages().pulse()
	if r.commit.Journaling() {
		r.tickRecorded()
		return
	}
	r.expire()
	if r.game.ticker == nil {
		if r.spins < maxSpins || r.timerDue() {
			r.runTimers()
		}
		return
	}
	for n := 0; r.runs() && !r.ticks.due.After(r.now); n++ {
		if r.skipsAfter(n) {
			r.skipTicks()
			return
		}
		r.runUnrecordedTick()
	}
}

// runUnrecordedTick is like runTick, in a room that is not journaling.
func (r *Room) runUnrecordedTick() {
	dt := r.ticks.every * time.Duration(1+r.ticks.left)
	r.ticks.left = 0
	r.ticks.due = r.ticks.due.Add(r.ticks.every)
	r.runTimers()
	if r.runs() {
		r.ticks.ran++
		r.onTick(dt)
	}
}

// TicksTook reports how long the n ticks of the last call of Tick took. Ticks
// that keep exceeding their interval can never catch up, and trying would only
// delay inputs and output. Tick then runs one at a time, until one is faster.
func (r *Room) TicksTook(n uint64, d time.Duration) {
	if n > 0 {
		r.slowTicks = (r.slowTicks || n > 1) && d > time.Duration(n)*r.ticks.every
	}
}

// skipsAfter reports whether a call of Tick that has run n ticks skips the rest.
func (r *Room) skipsAfter(n int) bool { return n > maxCatchUp || n > 0 && r.slowTicks }

// skipTicks skips all ticks that are due.
func (r *Room) skipTicks() {
	r.passTicks(uint64(r.now.Sub(r.ticks.due)/r.ticks.every) + 1)
}

func (r *Room) passTicks(n uint64) {
	r.ticks.due = r.ticks.due.Add(time.Duration(n) * r.ticks.every)
	r.ticks.left += int64(n)
	r.ticks.skipped += n
}

// omitTicks drops the ticks that are overdue, without adding them to the next one's dt.
func (r *Room) omitTicks() {
	if late := r.now.Sub(r.ticks.due); late > 0 {
		r.ticks.due = r.ticks.due.Add(late.Truncate(r.ticks.every))
	}
}

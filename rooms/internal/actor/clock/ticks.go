package clock

import (
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/wire"
)

// maxCatchUp is the number of missed ticks that one call of Tick runs late.
// Further ticks are skipped, and the next tick's dt covers them.
const maxCatchUp = 4

// slot is the granularity of tick start times. Ticks in the same slot share a
// host wakeup and link writes. It divides the common tick intervals.
const slot = 2500 * time.Microsecond

// Ticks is a room's tick schedule. It does not drift: tick k is due k intervals after the first, apart from Shift.
type Ticks struct {
	Every    time.Duration
	Due      time.Time
	Left     int64  // ticks skipped since the last one ran
	Count    uint64 // ticks in the journal
	Reserved uint64 // the Count up to which the journal says that ticks run
	On       bool   // the handler has ticks

	slow    bool // see Took
	ran     uint64
	skipped uint64
}

// Open sets the schedule. The phase is derived from the room's ID, which spreads a host's rooms over the tick interval.
func (t *Ticks) Open(now time.Time, room wire.RoomID, rate int) {
	t.Every = time.Second / time.Duration(rate)
	phase := xxhash.Sum64String(string(room)) % uint64(t.Every)
	// A migrated room keeps its schedule, unless that is implausible by this clock.
	if t.Due.IsZero() || t.Due.After(now.Add(t.Every)) {
		t.Due = now.Add(time.Duration(phase) + 1)
		t.Due = t.Due.Add(slot - time.Duration(t.Due.UnixNano())%slot)
	}
}

// Take moves the schedule past the tick that is due, and returns that tick's dt.
func (t *Ticks) Take() (dt time.Duration) {
	dt = t.Every * time.Duration(1+t.Left)
	t.Left, t.Due = 0, t.Due.Add(t.Every)
	return dt
}

// NoteRun counts a tick for Ran.
func (t *Ticks) NoteRun() { t.ran++ }

// Ran returns the number of ticks that this instance has run.
func (t *Ticks) Ran() uint64 { return t.ran }

// Skipped returns the number of ticks skipped because the room fell behind.
func (t *Ticks) Skipped() uint64 { return t.skipped }

// Shift moves all future ticks by d. A host may use that for a small part of the interval, and not in a journaled room.
func (t *Ticks) Shift(d time.Duration) { t.Due = t.Due.Add(d) }

// Took reports how long the last n ticks took, which ran in one go. Ticks that keep exceeding their interval can never
// catch up, and trying would only delay inputs and output. They then run one at a time, until one is faster.
func (t *Ticks) Took(n uint64, d time.Duration) {
	if n > 0 {
		t.slow = (t.slow || n > 1) && d > time.Duration(n)*t.Every
	}
}

// Slow reports whether ticks keep exceeding their interval.
func (t *Ticks) Slow() bool { return t.slow }

// SkipsAfter reports whether a room that has just run n ticks skips the other ones that are due.
func (t *Ticks) SkipsAfter(n int) bool { return n > maxCatchUp || n > 0 && t.slow }

// Overdue returns the number of ticks up to now. At least one must be due.
func (t *Ticks) Overdue(now time.Time) uint64 { return uint64(now.Sub(t.Due)/t.Every) + 1 }

// Skip skips n ticks. The next one's dt covers them.
func (t *Ticks) Skip(n uint64) {
	t.Due = t.Due.Add(time.Duration(n) * t.Every)
	t.Left += int64(n)
	t.skipped += n
}

// Omit drops the ticks that are overdue, without adding them to the next one's dt.
func (t *Ticks) Omit(now time.Time) {
	if late := now.Sub(t.Due); late > 0 {
		t.Due = t.Due.Add(late.Truncate(t.Every))
	}
}

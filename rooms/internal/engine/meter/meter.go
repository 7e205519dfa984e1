// Package meter counts what an instance of a room does, for metrics and operators: its inputs, ticks, shared states and
// lateness, and the numbers that its code reports.
//
// These invariants hold:
//
//  1. The metrics get each tick and each state once.
//  2. The room's code is asked for its numbers at most once per second, and within a second after each step.
package meter

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
)

const (
	measureInterval = time.Second     // for a room's custom numbers
	windowFor       = 5 * time.Second // a room's lag is the maximum over one to two such windows
)

// Metrics are those of one kind.
type Metrics struct {
	Ticks, Skipped                    prometheus.Counter
	States, StateBytes, StatesLeftOut prometheus.Counter
	Lateness                          prometheus.Observer
}

// Reading is what a [Meter] has counted since its instance began.
type Reading struct {
	Inputs, Ticks, Skipped uint64
	Numbers                []call.Number
	late                   windowMax
}

// Lateness returns the worst lag of the room's timer in the last seconds.
func (r *Reading) Lateness(now time.Time) time.Duration {
	late := r.late
	late.turn(now)
	return late.value()
}

// Meter counts for one instance. The room's loop owns it.
type Meter struct {
	Reading
	shown    share.Stats
	fresh    time.Time // when the numbers were measured
	stale    bool      // the room has run since then
	measures bool      // its code reports numbers
}

// New returns a meter for a room whose code reports numbers, or does not.
func New(measures bool) Meter { return Meter{measures: measures} }

// Read copies the reading. It reuses to.Numbers.
func (m *Meter) Read(to *Reading) {
	to.Inputs, to.Ticks, to.Skipped, to.late = m.Inputs, m.Ticks, m.Skipped, m.late
	to.Numbers = append(to.Numbers[:0], m.Numbers...)
}

// Count takes the room's totals after a step.
func (m *Meter) Count(to *Metrics, ticks, skipped uint64, shown share.Stats) {
	if ticks > m.Ticks {
		to.Ticks.Add(float64(ticks - m.Ticks))
		m.Ticks = ticks
	}
	if skipped > m.Skipped {
		to.Skipped.Add(float64(skipped - m.Skipped))
		m.Skipped = skipped
	}
	if was := m.shown; shown != was {
		to.States.Add(float64(shown.States - was.States))
		to.StateBytes.Add(float64(shown.Bytes - was.Bytes))
		to.StatesLeftOut.Add(float64(shown.LeftOut - was.LeftOut))
		m.shown = shown
	}
}

// Late records the lag of the room's timer.
func (m *Meter) Late(to *Metrics, now time.Time, late time.Duration) {
	to.Lateness.Observe(late.Seconds())
	m.late.add(now, late)
}

// Room reports numbers. An *actor.Room implements it.
type Room interface {
	Measure(now time.Time, to []call.Number) []call.Number
}

// Measure collects the room's numbers if that is due. It reports whether it has run the room's code, which may fail.
func (m *Meter) Measure(now time.Time, room Room) (ran bool) {
	if !m.measures {
		return false
	}
	m.stale = now.Before(m.fresh.Add(measureInterval))
	if !m.stale {
		m.fresh, m.Numbers = now, room.Measure(now, m.Numbers[:0])
	}
	return !m.stale
}

// Next returns when to refresh stale numbers, or zero.
func (m *Meter) Next() time.Time {
	if !m.stale {
		return time.Time{}
	}
	return m.fresh.Add(measureInterval)
}

// windowMax is the maximum of recent values.
type windowMax struct {
	since    time.Time
	now, was time.Duration
}

func (w *windowMax) add(at time.Time, d time.Duration) {
	w.turn(at)
	w.now = max(w.now, d)
}

func (w *windowMax) turn(at time.Time) {
	switch age := at.Sub(w.since); {
	case age >= 2*windowFor:
		w.since, w.now, w.was = at, 0, 0
	case age >= windowFor:
		w.since, w.now, w.was = at, 0, w.now
	}
}

func (w *windowMax) value() time.Duration { return max(w.now, w.was) }

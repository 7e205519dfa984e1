package meter

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
)

// room reports how often it was asked.
type room struct{ asked float64 }

func (r *room) Measure(_ time.Time, to []call.Number) []call.Number {
	r.asked++
	return append(to, call.Number{Name: "asked", Value: r.asked})
}

func TestNumbersFollowTheLastStepWithinASecond(t *testing.T) {
	m, r, began := New(true), new(room), time.Now()
	m.Measure(began, r)
	m.Measure(began.Add(time.Millisecond), r)
	if r.asked != 1 || !m.Next().Equal(began.Add(measureInterval)) {
		t.Errorf("asked %v times, and again after %v", r.asked, m.Next().Sub(began))
	}
	var before Reading
	m.Read(&before)
	m.Measure(m.Next(), r)
	if before.Numbers[0].Value != 1 || m.Numbers[0].Value != 2 || !m.Next().IsZero() {
		t.Errorf("numbers %v, then %v; due again at %v", before.Numbers, m.Numbers, m.Next())
	}
}

func TestMetricsGetEachTickOnce(t *testing.T) {
	var m Meter
	to := &Metrics{Ticks: prometheus.NewCounter(prometheus.CounterOpts{Name: "ticks"})}
	for _, total := range []uint64{2, 2, 5} {
		m.Count(to, total, 0, share.Stats{})
	}
	if got := testutil.ToFloat64(to.Ticks); got != 5 {
		t.Errorf("%v ticks", got)
	}
}

func TestLatenessIsTheWorstOfTheLastSeconds(t *testing.T) {
	var m Meter
	to, now := &Metrics{Lateness: prometheus.ObserverFunc(func(float64) {})}, time.Now()
	m.Late(to, now, time.Second)
	m.Late(to, now.Add(windowFor), time.Millisecond)
	for windows, want := range map[time.Duration]time.Duration{1: time.Second, 2: time.Millisecond, 3: 0} {
		if got := m.Lateness(now.Add(windows * windowFor)); got != want {
			t.Errorf("after %d windows: %v, want %v", windows, got, want)
		}
	}
}

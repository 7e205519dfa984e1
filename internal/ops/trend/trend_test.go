package trend

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
)

// record runs a host's recorder, and returns a function that returns a series. Missing values are -1.
func record(t *testing.T, metrics *metric.Registry, offset *atomic.Int64) func(name string) []float64 {
	clock := func(at time.Time) time.Time { return at.Add(time.Duration(offset.Load())) }
	r := New(host, metrics, clock)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	synctest.Wait()
	return func(name string) []float64 { return plain(r.Samples(Latest(clock(time.Now())))[name]) }
}

func plain(values []*float64) (all []float64) {
	for _, v := range values {
		if all = append(all, -1); v != nil {
			all[len(all)-1] = *v
		}
	}
	return all
}

func TestSeriesFollowTheirMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gauges := func(name string) *prometheus.GaugeVec {
			return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name}, []string{"kind"})
		}
		rooms, unsaved := gauges("limpet_rooms"), gauges("limpet_checkpoint_unsaved_seconds")
		events := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "limpet_room_events_total"}, []string{"kind", "type"})
		late := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "limpet_room_lateness_seconds",
			Buckets: []float64{0.01, 0.1, 1}}, []string{"kind"})
		metrics := metric.NewRegistry()
		metrics.MustRegister(rooms, unsaved, events, late)
		get := record(t, metrics, new(atomic.Int64))

		for kind, n := range map[string]float64{"input": 2, "chat": 5} {
			rooms.WithLabelValues(kind).Set(n)
			unsaved.WithLabelValues(kind).Set(n)
			events.WithLabelValues(kind, "input").Add(100 * n)
			events.WithLabelValues(kind, "attach").Add(7)
			late.WithLabelValues(kind).Observe(0.05)
		}
		time.Sleep(step + settle)
		late.WithLabelValues("chat").Observe(60)
		unsaved.WithLabelValues("chat").Set(math.Inf(1))
		time.Sleep(2 * step)
		for name, want := range map[string][]float64{
			"rooms": {-1, 7, 7, 7}, "unsaved_seconds": {-1, 5, 0, 0}, "inputs_per_second": {-1, 70, 0, 0}, "lag_ms": {-1, 99.1, 1000, 0},
		} {
			if got := get(name)[maxSamples-4:]; !slices.Equal(got, want) {
				t.Errorf("%s ends with %v, want %v", name, got, want)
			}
		}
		if got := get("connections"); got != nil {
			t.Errorf("a host has connections: %v", got)
		}
	})
}

func TestAnHourIsKeptInOrderWhenTheClockJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, metrics := time.Now(), metric.NewRegistry()
		metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_rooms"},
			func() float64 { return time.Since(began).Seconds() }))
		var offset atomic.Int64
		get := record(t, metrics, &offset)
		time.Sleep(90*time.Minute + step/2)
		if got := get("rooms"); len(got) != maxSamples || got[0] != 1810 || got[maxSamples-1] != 5400 {
			t.Errorf("after 90 minutes: %v", got)
		}
		for _, jump := range []time.Duration{-5 * time.Minute, 20 * time.Minute, -time.Millisecond} {
			offset.Add(int64(jump))
			time.Sleep(time.Minute)
			got := get("rooms")
			if slices.Contains(got[maxSamples-5:], -1) || !slices.IsSorted(slices.DeleteFunc(got, func(v float64) bool { return v < 0 })) {
				t.Errorf("after a jump of %s: %v", jump, get("rooms"))
			}
		}
	})
}

func TestCombineCountsTheNodesOfEachValue(t *testing.T) {
	two, three := 2.0, 3.0
	long := make([]*float64, 2*maxSamples) // from another release
	long[1], long[maxSamples] = &three, &three
	got := Combine(maxSamples, []directory.Role{host, host, host, gateway}, []Samples{
		{"rooms": {&two, &two}, "memory_bytes": {&two, &two}},
		{"rooms": long, "memory_bytes": long, "unknown": long},
	})
	rooms, memory := got.Series["rooms"], got.Series["memory_bytes"]
	if !slices.Equal(plain(rooms.Values[:3]), []float64{2, 5, -1}) || !slices.Equal(rooms.Nodes[:3], []int{1, 2, 0}) || rooms.Of != 3 {
		t.Errorf("rooms: %v from %v of %d nodes", plain(rooms.Values[:3]), rooms.Nodes[:3], rooms.Of)
	}
	if !slices.Equal(plain(memory.Values[:2]), []float64{2, 3}) || memory.Of != 4 || got.Start.Unix() != 10 {
		t.Errorf("memory: %v of %d nodes, from %s", plain(memory.Values[:2]), memory.Of, got.Start)
	}
}

// Within ten seconds, five rooms tick 200 times each, and a sixth only five times.
func TestLagShowsARoomThatRarelyTicks(t *testing.T) {
	is := reading{value: 1005, buckets: map[float64]float64{0.01: 1000, 1.6: 1000, 3.2: 1005}}
	if got := quantile(0.99, reading{}, is); got < 1.6 {
		t.Errorf("p99 is %g s", got)
	}
}

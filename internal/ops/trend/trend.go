// Package trend keeps the last hour of a few of a node's metrics, so that the console's charts are filled when it opens.
package trend

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/ops/api"
)

const (
	step       = 10 * time.Second
	maxSamples = 360 // per node; the oldest is evicted
	// settle is the time that nodes get to take a sample before it is shown. It is also the shortest time between two
	// samples, over which a rate means little.
	settle = time.Second
)

// Slot numbers the steps of the cluster's clock. All nodes take their samples at the start of a slot, so a room that
// migrates is counted once.
type Slot int64

func slotAt(t time.Time) Slot { return Slot(t.UnixMilli() / step.Milliseconds()) }

func (s Slot) start() time.Time { return time.UnixMilli(int64(s) * step.Milliseconds()).UTC() }

// Latest returns the last slot that all nodes should have sampled at the given time of the cluster's clock.
func Latest(now time.Time) Slot { return slotAt(now.Add(-settle)) }

// Samples holds one node's values by series name, for consecutive slots. A nil value is missing.
type Samples map[string][]*float64

// Recorder samples a node's metrics. It is safe for concurrent use.
type Recorder struct {
	role    directory.Role
	metrics prometheus.Gatherer
	clock   func(time.Time) time.Time

	mu   sync.Mutex
	ring [maxSamples]sample // guarded by mu; indexed by slot
}

type sample struct {
	slot   Slot
	values [len(all)]float32
}

// New returns a Recorder for a node with the given role. clock converts a local time to the cluster's.
func New(role directory.Role, metrics *metric.Registry, clock func(time.Time) time.Time) *Recorder {
	var names []string
	for _, s := range all {
		if s.appliesTo(role) {
			names = append(names, s.metric)
		}
	}
	return &Recorder{role: role, metrics: metrics.Subset(names...), clock: clock}
}

// Run takes samples until ctx is done.
func (r *Recorder) Run(ctx context.Context) error {
	was, _ := r.read() // counters start at 0, which is also the reading after a failure
	for since := time.Now(); ; {
		now := r.clock(time.Now())
		select {
		case <-ctx.Done():
			return nil
		case <-time.After((slotAt(now.Add(settle)) + 1).start().Sub(now)):
		}
		is, ok := r.read()
		if !ok { // the health check reports it
			continue
		}
		at := time.Now()
		s := sample{slot: slotAt(r.clock(at).Add(settle))} // the timer may be early by the cluster's clock
		for i := range all {
			s.values[i] = float32(all[i].value(was[i], is[i], at.Sub(since).Seconds()))
		}
		was, since = is, at
		r.add(s)
	}
}

func (r *Recorder) add(s sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.ring {
		if r.ring[i].slot > s.slot { // the clock was set back
			r.ring[i] = sample{}
		}
	}
	*r.place(s.slot) = s
}

func (r *Recorder) place(s Slot) *sample { return &r.ring[uint64(s)%maxSamples] }

func (r *Recorder) read() (readings [len(all)]reading, ok bool) {
	families, err := r.metrics.Gather()
	if err != nil {
		return readings, false
	}
	for i := range all {
		readings[i] = all[i].read(families)
	}
	return readings, true
}

// Samples returns the hour that ends with a slot.
func (r *Recorder) Samples(last Slot) Samples {
	r.mu.Lock()
	defer r.mu.Unlock()
	samples := Samples{}
	for i, s := range all {
		if !s.appliesTo(r.role) {
			continue
		}
		values := make([]*float64, maxSamples)
		for j := range values {
			slot := last - maxSamples + 1 + Slot(j)
			if kept := r.place(slot); kept.slot == slot && !math.IsNaN(float64(kept.values[i])) {
				v := rounded(float64(kept.values[i]))
				values[j] = &v
			}
		}
		samples[s.name] = values
	}
	return samples
}

func rounded(v float64) float64 { return math.Round(v*100) / 100 }

// Combine merges the samples, up to the slot last, of the nodes that responded. asked has the roles of all that were
// asked.
func Combine(last Slot, asked []directory.Role, nodes []Samples) api.Trends {
	t := api.Trends{Start: (last - maxSamples + 1).start(), Step: step.Seconds(), Series: map[string]api.Series{}}
	for _, s := range all {
		c := api.Series{Values: make([]*float64, maxSamples), Nodes: make([]int, maxSamples)}
		for _, role := range asked {
			if s.appliesTo(role) {
				c.Of++
			}
		}
		for _, n := range nodes {
			s.merge(&c, n[s.name])
		}
		if c.Of > 0 {
			t.Series[s.name] = c
		}
	}
	return t
}

// merge adds one node's values to c.
func (s *series) merge(c *api.Series, values []*float64) {
	for i, v := range values[:min(len(values), maxSamples)] {
		if v == nil {
			continue
		}
		if c.Nodes[i]++; c.Values[i] == nil {
			c.Values[i] = new(float64)
		}
		if s.sum {
			*c.Values[i] = rounded(*c.Values[i] + *v)
		} else {
			*c.Values[i] = max(*c.Values[i], *v)
		}
	}
}

package overload

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

const (
	interval = 500 * time.Millisecond
	maxAsked = 32 // hosts; placement keeps the others like them

	saturatedUse = 0.95 // of the CPUs; the kernel and other programs need the rest

	// Processes are starved if they mostly wait for starvedLag, and want at least starvedLoad, however little of that they
	// get. Those that want less are late for another reason, such as the network.
	starvedLag     = 25 * time.Millisecond
	starvedLoad    = 0.25
	starvedSamples = 9
	recentSamples  = 3 // suffice to keep the capacity from growing
)

// Meter measures the CPUs of a gateway and of the hosts.
type Meter struct {
	Gate  *Gate
	Self  directory.NodeID
	Limit float64 // the part of the CPUs that may be used
	Own   func() pressure.CPU
	View  func() *directory.View
	Call  func(ctx context.Context, node, addr string, kind uint8, body []byte) ([]byte, error)

	own   process
	hosts map[directory.NodeID]*process
	lags  [starvedSamples]time.Duration // the latest first
}

// process is what a Meter knows about one process.
type process struct {
	pressure.CPU
	past    [2]reading    // the older first
	cores   float64       // in use, or stolen by the hypervisor
	wanted  float64       // those, and the cores that it waits for
	load    float64       // of the CPUs that it runs on
	fastest time.Duration // response
	lag     time.Duration // of its last response beyond that

	storeDown bool
}

type reading struct {
	at time.Time
	pressure.CPU
}

// read records a reading. The use is the mean of two intervals, because much work repeats every second.
func (p *process) read(now time.Time, c pressure.CPU) {
	from := p.past[0]
	if from.at.IsZero() {
		from = p.past[1]
	}
	p.CPU, p.past = c, [2]reading{p.past[1], {now, c}}
	if from.at.IsZero() || !now.After(from.at) {
		return
	}
	cores := func(d time.Duration) float64 { return max(0, float64(d)/float64(now.Sub(from.at))) }
	p.cores = cores(c.Used-from.Used) + cores(c.Stolen-from.Stolen)
	p.wanted = p.cores + cores(c.Queued-from.Queued)
}

// isNew reports whether p has too few readings to know its use.
func (p *process) isNew() bool { return p.past[0].at.IsZero() }

// Run measures until ctx is done.
func (m *Meter) Run(ctx context.Context) error {
	jitter := rand.New(rand.NewPCG(0, 0)) // it only has to vary, and tests must repeat
	for due := time.Now().Add(interval); retry.Sleep(ctx, time.Until(due)); {
		now := time.Now()
		m.own.lag, due = now.Sub(due), now.Add(timer.Aligned(now, interval))
		m.own.read(now, m.Own())
		if v := m.View(); m.Gate.Status().Players > 0 || len(v.Nodes) > len(v.Hosts)+1 { // another gateway may have players
			// The lag must not be that of other chores, or of one phase of the ticks.
			due = now.Add(interval - time.Duration(jitter.Int64N(int64(interval/10))))
			m.ask(ctx, v)
		} else {
			m.hosts = nil
		}
		m.Gate.Observe(m.sample())
	}
	return nil
}

// ask reads the hosts that accept rooms. One that does not respond keeps its last figures. Meanwhile it calls askGateways.
func (m *Meter) ask(ctx context.Context, v *directory.View) {
	ctx, cancel := context.WithTimeout(ctx, interval*3/4)
	defer cancel()
	hosts := map[directory.NodeID]*process{}
	var wg sync.WaitGroup
	wg.Go(func() { m.askGateways(ctx, v.Nodes) })
	for _, n := range v.Hosts {
		if n.Draining || len(hosts) == maxAsked {
			continue
		}
		p := m.hosts[n.ID]
		if p == nil {
			p = &process{fastest: interval}
		}
		hosts[n.ID] = p
		wg.Go(func() {
			began := time.Now()
			body, err := m.Call(ctx, string(n.ID), n.Link, callCPU, []byte{byte(min(255, 100*p.load))})
			var r report
			if took := time.Since(began); err == nil && json.Unmarshal(body, &r) == nil {
				p.read(time.Now(), r.CPU)
				p.storeDown = r.StoreDown
				p.fastest = min(p.fastest, took)
				p.lag = took - p.fastest
			} else if errors.Is(err, context.DeadlineExceeded) {
				p.lag = took
			}
		})
	}
	wg.Wait()
	m.hosts = hosts
}

// sample combines the readings. The hosts count by their mean, because rooms move to the less busy ones.
func (m *Meter) sample() Sample {
	all := []*process{&m.own}
	for _, p := range m.hosts {
		if p.Cores > 0 { // otherwise it has not responded yet
			all = append(all, p)
		}
	}
	pools, wantedOf := map[string]float64{}, map[string]float64{}
	for _, p := range all {
		pools[p.Pool] += p.cores
		wantedOf[p.Pool] += p.wanted
	}
	var load, cores, wanted float64
	var lags []time.Duration
	for i, p := range all {
		// Limpet's processes also wait for each other, so this is too high to be the load.
		wanted = max(wanted, p.wanted/p.Procs, wantedOf[p.Pool]/p.Cores)
		if p.load = max(p.cores/p.Procs, pools[p.Pool]/p.Cores) / m.Limit; i > 0 {
			load, cores, lags = load+p.load*p.Cores, cores+p.Cores, append(lags, p.lag)
		}
	}
	s := Sample{Load: m.own.load, Cores: m.own.Cores}
	if cores > 0 {
		s.Load, s.Cores = max(s.Load, load/cores), min(s.Cores, cores)
	}
	if s.Cores *= m.Limit; m.own.isNew() {
		s.Cores = 0
	}
	s.Outage = m.outage()
	shift(m.lags[:], max(m.own.lag, median(lags)))
	if wanted/m.Limit >= starvedLoad {
		lasting, recent := median(m.lags[:]), median(m.lags[:recentSamples])
		s.Starved, s.Waiting = lasting >= starvedLag, min(1, float64(max(lasting, recent))/float64(starvedLag))
	}
	s.Inexact = s.Load*m.Limit >= saturatedUse || s.Waiting == 1 || slices.ContainsFunc(all, (*process).isNew)
	if s.Starved {
		for _, p := range all {
			p.load = max(p.load, 1) // for their background work
		}
	}
	return s
}

// outage returns the share of the hosts that have no store, or 1 if there are no hosts.
func (m *Meter) outage() (share float64) {
	if len(m.View().Hosts) == 0 {
		return 1
	}
	for _, p := range m.hosts {
		if p.storeDown {
			share += 1 / float64(len(m.hosts))
		}
	}
	return share
}

// median returns the lower median, or 0 if there are no values.
func median(values []time.Duration) time.Duration {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[(len(values)-1)/2]
}

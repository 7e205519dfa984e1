// Package balance migrates rooms from a host whose load is well above the cluster's mean to hosts below it.
//
// Each host decides on its own, from the load reports in gossip. Those are up to 2 s old in small clusters and 105 s
// old at 1,000 nodes. These rules prevent hosts from correcting one imbalance twice, and rooms from oscillating:
//
//   - A host above the mean migrates only its excess. It fills each other host's deficit in proportion to its share of
//     the total excess, so several hosts together push none above the mean.
//   - Rebalancing starts at a much larger imbalance than it stops at, and starts automatically only if that persists.
//   - After migrating rooms to a host, the balancer waits for that host's next report.
//   - A room that has just arrived is not migrated again.
package balance

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/wire"
)

const (
	checkInterval = 5 * time.Second  // mean time between rounds
	minStay       = time.Minute      // before a room that migrated here may migrate again
	defaultRate   = 10               // rooms per second
	patience      = 30 * time.Second // offered to room code; a room that postpones is skipped until the next round
	maxListed     = 100              // planned migrations in a status
)

// Reasons why rebalancing ended, as reported in Status.Ended.
const (
	EndedBalanced = "load is close to the mean, or no remaining room fits elsewhere"
	EndedDraining = "host is draining"
	EndedStopped  = "stopped"
)

// Config configures a Balancer.
type Config struct {
	Node directory.NodeID
	Host migration.Host
	// Peers returns all hosts, including this one. If it is nil, rooms are never rebalanced.
	Peers func() []*directory.Node
	// Serves reports whether this host runs a kind. It is compared only with hosts that share one of its kinds.
	Serves func(kind string) bool
	// Leaving reports whether the host is draining or in a handover, which ends rebalancing.
	Leaving func() bool
	// Auto starts rebalancing without a call to Start when a large imbalance persists.
	Auto bool

	Log zerolog.Logger
}

// Options control one rebalancing. Zero values select the defaults.
type Options struct {
	Rate   float64 // maximum rooms per second; default 10
	Recent bool    // rooms may migrate even if they arrived shortly before the start
}

// Balancer rebalances one host. Its methods are safe for concurrent use.
type Balancer struct {
	cfg    Config
	wake   chan struct{} // capacity 1
	recent recentTargets // owned by Run

	mu         sync.Mutex
	running    bool // guarded by mu, like all fields below
	automatic  bool // the current or last rebalancing started without Start
	rate       float64
	settled    time.Time // rooms that arrived earlier are exempt from minStay
	overloaded int       // consecutive rounds above startThreshold
	moved      int
	failures   int
	pauses     migration.Pauses
	ended      string
}

// New returns an idle Balancer.
func New(cfg Config) *Balancer {
	return &Balancer{cfg: cfg, rate: defaultRate, wake: make(chan struct{}, 1), recent: recentTargets{}}
}

// Run compares loads and migrates rooms until ctx is done.
func (b *Balancer) Run(ctx context.Context) error {
	if b.cfg.Peers == nil {
		return nil
	}
	next := time.NewTimer(nextCheck())
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-b.wake:
		case <-next.C:
		}
		b.round(ctx)
		next.Reset(nextCheck())
	}
}

// nextCheck returns checkInterval with jitter, so that hosts do not all act simultaneously.
func nextCheck() time.Duration { return checkInterval*4/5 + rand.N(checkInterval*2/5) }

// Start rebalances in the background until the host's load is close to the mean. It returns the initial plan.
func (b *Balancer) Start(o Options) (Status, error) {
	switch {
	case b.cfg.Peers == nil:
		return Status{}, wire.Refuse(wire.CodeUnavailable, "host is not part of a cluster")
	case !b.allowed():
		return Status{}, wire.Refuse(wire.CodeUnavailable,
			"cannot rebalance during a drain, a handover or a store outage")
	}
	if o.Rate <= 0 {
		o.Rate = defaultRate
	}
	b.mu.Lock()
	if b.settled, b.automatic = (time.Time{}), false; o.Recent {
		b.settled = time.Now()
	}
	b.mu.Unlock()
	s := b.Status() // before any room migrates
	b.mu.Lock()
	b.startLocked(o.Rate)
	b.mu.Unlock()
	select {
	case b.wake <- struct{}{}:
	default:
	}
	s.Running, s.Moved, s.Failures, s.Pause, s.Ended = true, 0, 0, migration.Percentiles{}, ""
	return s, nil
}

// Stop ends rebalancing after the migration in flight. With Config.Auto it starts again if a large imbalance persists.
func (b *Balancer) Stop() Status {
	b.end(EndedStopped)
	return b.Status()
}

// Status compares the host's load with that of the others, and describes its current or last rebalancing.
type Status struct {
	Running    bool
	Load, Mean int // as in directory.Load.Score; the mean is that of the hosts that serve its kinds
	Hosts      int

	Moved, Failures int
	Pause           migration.Percentiles
	Ended           string // why the last rebalancing has ended

	Moves    []PlannedMove // the first of the migrations that it would start now
	MovesAll int
}

// PlannedMove is a migration that rebalancing would perform.
type PlannedMove struct {
	Room wire.RoomID
	To   string // the host's name
}

// Status reports the host's load compared with the mean, the migrations that it would make, and those that it made.
func (b *Balancer) Status() Status {
	var s Status
	if b.cfg.Peers != nil {
		v := b.view()
		s.Load, s.Mean, s.Hosts = v.load, v.mean, v.hosts
		var plan []move
		if v.above(stopThreshold, b.least()) {
			plan = v.plan(b.candidates())
		}
		s.MovesAll = len(plan)
		for _, m := range plan[:min(len(plan), maxListed)] {
			s.Moves = append(s.Moves, PlannedMove{Room: m.Room, To: m.to.ID.Name()})
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	s.Running = b.running
	s.Moved, s.Failures, s.Pause, s.Ended = b.moved, b.failures, b.pauses.Summary(), b.ended
	return s
}

// least returns the smallest imbalance for which rooms migrate.
func (b *Balancer) least() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.running && b.automatic {
		return minImbalance
	}
	return 1
}

func (b *Balancer) allowed() bool { return !b.cfg.Leaving() && !b.cfg.Host.StoreDown() }

// round compares this host with the others and migrates its excess.
func (b *Balancer) round(ctx context.Context) {
	if !b.allowed() {
		b.end(EndedDraining)
		return
	}
	v := b.view()
	if !b.shouldRun(v.comparison) {
		return
	}
	fresh := b.recent.exclude(v, time.Now())
	plan := fresh.plan(b.candidates())
	switch {
	case !v.above(stopThreshold, b.least()), len(plan) == 0 && len(fresh.shares) == len(v.shares):
		b.end(EndedBalanced)
	case len(plan) > 0:
		b.execute(ctx, plan)
	}
}

// shouldRun reports whether rooms should migrate: Start was called, or a large imbalance has lasted two rounds.
func (b *Balancer) shouldRun(c comparison) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.overloaded++; !c.above(startThreshold, minImbalance) {
		b.overloaded = 0
	}
	if b.cfg.Auto && b.overloaded > 1 && !b.running {
		b.startLocked(defaultRate)
		b.automatic = true
		b.cfg.Log.Info().Int("load", c.load).Int("mean", c.mean).Msg("rebalancing started: load is above the mean")
	}
	return b.running
}

func (b *Balancer) startLocked(rate float64) {
	b.running, b.rate = true, rate
	b.moved, b.failures, b.pauses, b.ended = 0, 0, nil, ""
}

func (b *Balancer) end(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.running {
		b.cfg.Log.Info().Int("moved", b.moved).Str("why", reason).Msg("rebalancing finished")
		b.running, b.overloaded, b.ended = false, 0, reason
	}
}

// interval returns the time between migrations, and false if no more should start.
func (b *Balancer) interval() (time.Duration, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Duration(float64(time.Second) / b.rate), b.running && b.allowed()
}

// execute migrates rooms one at a time. Loads change meanwhile, so it checks each step again first.
func (b *Balancer) execute(ctx context.Context, plan []move) {
	for _, m := range plan {
		start := time.Now()
		interval, ok := b.interval()
		if !ok {
			return
		}
		if !b.view().allows(m) {
			continue
		}
		pause, err := b.cfg.Host.Migrate(ctx, m.Room, m.to, patience, migration.Rebalance)
		b.count(pause, err)
		if err == nil {
			b.noteTarget(m.to.ID)
		}
		if !retry.Sleep(ctx, interval-time.Since(start)) {
			return
		}
	}
}

// noteTarget records that a room has migrated to a host.
func (b *Balancer) noteTarget(id directory.NodeID) {
	peers := b.cfg.Peers()
	if i := slices.IndexFunc(peers, func(n *directory.Node) bool { return n.ID == id }); i >= 0 {
		b.recent.add(peers[i], time.Now(), reportTimeout(len(peers)))
	}
}

func (b *Balancer) count(pause time.Duration, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil:
		b.moved++
		b.pauses.Add(pause)
	case !errors.Is(err, migration.ErrNotReady):
		b.failures++
	}
}

// view compares this host's current load with its peers' reports.
func (b *Balancer) view() view {
	peers := b.cfg.Peers()
	var own directory.Load
	for _, n := range peers {
		if n.ID == b.cfg.Node {
			own = n.Load
		}
	}
	rooms, members := b.cfg.Host.Load()
	own.Rooms, own.Members = uint16(min(rooms, math.MaxUint16)), uint32(min(int64(members), math.MaxUint32))
	return compareLoads(b.cfg.Node, own, peers, b.cfg.Serves)
}

// candidates returns the rooms that may migrate.
func (b *Balancer) candidates() (all []candidate) {
	b.mu.Lock()
	now, settled := time.Now(), b.settled
	b.mu.Unlock()
	for _, r := range b.cfg.Host.Rooms() {
		if !r.HasEnded() && !r.Pinned() && (now.Sub(r.ArrivedAt()) >= minStay || r.ArrivedAt().Before(settled)) {
			all = append(all, candidate{r.Want(), 1 + r.Members()})
		}
	}
	return all
}

package lease

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

const (
	splitInterval = 2 * time.Second  // between checks
	splitGrace    = 10 * time.Second // a difference counts after this time plus the gossip delay
	splitProbes   = 4                // leases looked up per check
	splitReprobes = 16               // additional lookups of leases that the previous check did not find
	maxNamed      = 5                // hosts named in an error
)

// SplitDetector detects a split brain: hosts of one cluster that use different stores. A room can then run twice
// without either store noticing. This happens when a host has the wrong URL, or when an old Redis primary returns and
// some hosts connect to it.
//
// An unrelated store has a different ID. An old primary has the same ID, but is missing the leases that other hosts
// report in gossip. Hosts that have no lease are ignored.
//
// A difference counts only after it has outlasted a Redis failover or a data loss. Then all hosts report it, and those
// in the minority accept no new rooms. Their rooms keep running, because it is unknown which instance players prefer.
type SplitDetector struct {
	lease   *Lease
	peers   func() []*directory.Node
	storeID func() uint32
	gauge   prometheus.Gauge

	// Owned by Run.
	missing map[directory.NodeID]bool // peers whose lease was not found
	next    int                       // index of the next peer to probe
	since   time.Time                 // when the current difference was first seen; zero if there is none

	minority atomic.Bool
	mu       sync.Mutex
	err      error // guarded by mu
}

// NewSplitDetector returns a detector for the host that holds l. The function peers lists all hosts, and is nil
// outside a cluster. The function storeID returns a hash of the store's ID, or 0 while that is unknown.
func NewSplitDetector(l *Lease, peers func() []*directory.Node, storeID func() uint32) *SplitDetector {
	return &SplitDetector{lease: l, peers: peers, storeID: storeID,
		gauge: promauto.With(l.cfg.Metrics).NewGauge(prometheus.GaugeOpts{Name: "limpet_host_other_stores_hosts",
			Help: "Hosts of the cluster that use a different store from this one."})}
}

// Run checks periodically until ctx is done.
func (s *SplitDetector) Run(ctx context.Context) error {
	if s.peers == nil {
		return nil
	}
	for timer.Tick(ctx, splitInterval) {
		s.check(ctx)
	}
	return nil
}

// Err returns an error that names the hosts on a different store, or nil if there are none.
func (s *SplitDetector) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// InMinority reports whether this host is on the losing side of a split, and so must accept no new rooms.
func (s *SplitDetector) InMinority() bool { return s.minority.Load() }

// Report returns the store ID and lease number for this host to gossip. It is zero unless the lease is granted.
func (s *SplitDetector) Report() directory.Store {
	_, n, ok := s.lease.Holder().Split()
	if !ok || n > math.MaxUint16 || !s.lease.Granted() {
		return directory.Store{}
	}
	return directory.Store{Mark: s.storeID(), Lease: uint16(n)}
}

func (s *SplitDetector) isSelf(n *directory.Node) bool { return n.ID == s.lease.cfg.Node }

func (s *SplitDetector) check(ctx context.Context) {
	own, peers := s.Report(), s.peers()
	if own.Mark == 0 { // nothing to compare with
		s.update(nil, false, len(peers))
		return
	}
	peers = slices.DeleteFunc(slices.Clone(peers), func(n *directory.Node) bool {
		return n.Load.Store.Lease == 0 && !s.isSelf(n)
	})
	s.probe(ctx, own, peers)
	others, minority := s.partition(own, peers)
	s.update(others, minority, len(peers))
}

// probe looks up the leases of peers that report the same store ID: those that were missing before, because their
// gossip may have been stale, and the next few in turn.
func (s *SplitDetector) probe(ctx context.Context, own directory.Store, peers []*directory.Node) {
	missing := map[directory.NodeID]bool{}
	reprobes, probes := 0, 0
	for i := range peers {
		n := peers[(s.next+i)%len(peers)]
		wasMissing := s.missing[n.ID]
		switch {
		case s.isSelf(n) || n.Load.Store.Mark != own.Mark:
		case wasMissing && reprobes < splitReprobes:
			reprobes++
			missing[n.ID] = s.leaseMissing(ctx, n)
		case !wasMissing && probes < splitProbes:
			probes++
			missing[n.ID] = s.leaseMissing(ctx, n)
		default:
			missing[n.ID] = wasMissing
		}
	}
	s.missing = missing
	s.next += splitProbes
}

// leaseMissing reports whether the store denies the lease that a peer gossips. A failed call proves nothing.
func (s *SplitDetector) leaseMissing(ctx context.Context, n *directory.Node) bool {
	if ctx.Err() != nil {
		return false
	}
	call, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	alive, err := s.lease.cfg.Store.LeaseAlive(call, Name(n.ID, int(n.Load.Store.Lease)))
	return err == nil && !alive
}

// side summarizes the hosts that use one store.
type side struct {
	hosts  int
	oldest *directory.Node
}

func (a *side) add(n *directory.Node) {
	if a.hosts++; a.oldest == nil || n.Before(a.oldest) {
		a.oldest = n
	}
}

// beats reports whether a has more hosts than b or, in a tie, the oldest host. All hosts reach the same result.
func (a *side) beats(b *side) bool {
	return a.hosts > b.hosts || a.hosts == b.hosts && a.oldest.Before(b.oldest)
}

// partition returns the names of the hosts on other stores, and whether one of those sides beats this host's.
func (s *SplitDetector) partition(own directory.Store, peers []*directory.Node) (others []string, minority bool) {
	var mine side
	rest := map[uint32]*side{}
	for _, n := range peers {
		id := n.Load.Store.Mark
		if s.isSelf(n) || id == own.Mark && !s.missing[n.ID] {
			mine.add(n)
			continue
		}
		others = append(others, n.ID.Name())
		if rest[id] == nil {
			rest[id] = &side{}
		}
		rest[id].add(n)
	}
	for _, r := range rest {
		minority = minority || mine.hosts > 0 && r.beats(&mine)
	}
	return others, minority
}

// update publishes the result of a check, ignoring a difference that is still within its grace period.
func (s *SplitDetector) update(others []string, minority bool, nodes int) {
	now := time.Now()
	if len(others) == 0 {
		s.since = time.Time{}
	} else if s.since.IsZero() {
		s.since = now
	}
	var err error
	if !s.since.IsZero() && now.Sub(s.since) >= splitGrace+2*directory.LoadPace(nodes) {
		err = fmt.Errorf("this host uses a different store from %s, so rooms can run twice", joinNames(others))
		if minority {
			err = fmt.Errorf("%w; it accepts no new rooms", err)
		}
	} else {
		others, minority = nil, false
	}
	s.gauge.Set(float64(len(others)))
	s.minority.Store(minority)
	s.mu.Lock()
	previous := s.err
	s.err = err
	s.mu.Unlock()
	switch log := &s.lease.cfg.Log; {
	case err != nil && (previous == nil || previous.Error() != err.Error()):
		log.Error().Err(err).Bool("takes_rooms", !minority).
			Msg("split brain: hosts are on different stores; compare their --redis or --data and what the names resolve to")
	case err == nil && previous != nil:
		log.Info().Msg("split brain resolved: all hosts use the same store")
	}
}

func joinNames(hosts []string) string {
	slices.Sort(hosts)
	if more := len(hosts) - maxNamed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(hosts[:maxNamed], ", "), more)
	}
	return strings.Join(hosts, ", ")
}

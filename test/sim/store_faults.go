package sim

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/test/support/memstore"
)

func (s *simulation) cutStore(r random) {
	n, d := pick(r, s.hosts), duration(r)
	if r.oneIn(2) {
		s.faultf("drop the store's replies to %s for %v", n.name, d)
		s.partition(d, func(from, to string) bool { return from == storeIP && to == n.ip })
		return
	}
	s.faultf("cut %s off from the store for %v", n.name, d)
	s.partition(d, func(from, to string) bool { return from == n.ip && to == storeIP })
}

func (s *simulation) slowStore(r random) {
	latency, d := r.between(10*time.Millisecond, 400*time.Millisecond), duration(r)
	s.faultf("slow the store by %v each way for %v", latency, d)
	s.store.latency.Add(int64(latency))
	time.Sleep(d)
	s.store.latency.Add(-int64(latency))
}

func (s *simulation) storeOutage(r random) { s.outage(r, duration(r)) }

// outage makes the store refuse calls, or hang.
func (s *simulation) outage(r random, d time.Duration) {
	if r.oneIn(2) {
		s.faultf("the store hangs for %v", d)
		s.partition(d, func(from, to string) bool { return from == storeIP || to == storeIP })
		return
	}
	s.faultf("the store is down for %v", d)
	s.store.outages.Add(1)
	time.Sleep(d)
	s.store.outages.Add(-1)
}

// outageAtPoint takes the store down at the moment at which a host reaches a fault point.
func (s *simulation) outageAtPoint(r random) {
	s.atPoint(r, func(p *process, point string) func() {
		d := duration(r)
		s.faultf("the store is down for %v, since %s reached %s", d, p.node.name, point)
		s.store.outages.Add(1)
		return func() {
			time.Sleep(d)
			s.store.outages.Add(-1)
		}
	})
}

// jitterStore delays each request and reply by a time of its own, so that calls overtake each other.
func (s *simulation) jitterStore(r random) { s.jitter(duration(r)) }

func (s *simulation) jitter(d time.Duration) {
	s.faultf("reorder the calls to the store for %v", d)
	s.store.jitter.Add(1)
	time.Sleep(d)
	s.store.jitter.Add(-1)
}

// stickWrites makes some of a host's calls to the store hang while the others work, as when one connection of a pool is
// dead. Half of the time the host then crashes, with those writes in flight.
func (s *simulation) stickWrites(r random) {
	s.withNode(r, s.hosts, func(r random, n *node) {
		methods := pick(r, [][]string{
			{"Save", "Append"}, {"Save", "Append"}, {"Save"}, {"Append"}, {"Close"}, {"HandOff"}, {"Remind", "AddReceipts"},
		})
		p, d := s.current(n), r.between(100*time.Millisecond, pick(r, []time.Duration{time.Second, 5 * time.Second}))
		s.faultf("the calls %v of %s hang for %v", methods, n.name, d)
		p.stuck.Store(&methods)
		defer p.stuck.Store(nil)
		if time.Sleep(d); r.oneIn(2) {
			s.crash(r, n)
		}
	})
}

// deliverRemindersFirst cuts a host off from the store and the other nodes, which take over its rooms. Afterwards its
// reminders, which claims do not fence, reach the store before it can learn that its rooms are superseded.
func (s *simulation) deliverRemindersFirst(r random) {
	s.withNode(r, s.hosts, func(r random, n *node) {
		p, d := s.current(n), r.between(8*time.Second, 20*time.Second)
		s.faultf("cut %s off from the store for %v, and then for 2s except for its reminders", n.name, d)
		p.stuck.Store(&[]string{"Claim", "Check", "Hold", "Close", "TakeLease", "RenewLease", "Beat", "Save", "Append"})
		defer p.stuck.Store(nil)
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { s.partition(d, func(from, to string) bool { return from == n.ip && to == storeIP }) })
		time.Sleep(r.between(0, 3*time.Second))
		s.cutFromNodes(r, n, d+2*time.Second)
	})
}

// strandHost cuts a host off from the store for a long time, and mostly at first also from the other nodes, which take over its
// rooms. Then the old copies can be reached again while they still run.
func (s *simulation) strandHost(r random) {
	n, apart := pick(r, s.hosts), r.between(3*time.Second, 15*time.Second)
	d := apart + r.between(time.Second, 2*settleTime)
	s.faultf("cut %s off from the store for %v", n.name, d)
	var wg sync.WaitGroup
	wg.Go(func() { s.partition(d, func(from, to string) bool { return from == n.ip && to == storeIP }) })
	defer wg.Wait()
	if r.oneIn(4) {
		return
	}
	time.Sleep(r.between(0, 3*time.Second))
	defer s.nodeFaults.begin()()
	s.cutFromNodes(r, n, apart)
}

// replica is the store's content when replication stopped.
type replica struct {
	*memstore.Snapshot
	at time.Time
}

func (s *simulation) replicate() *replica { return &replica{s.store.Snapshot(), time.Now()} }

// replicaLag picks for how long a replica has lagged when the primary fails.
func replicaLag(r random) time.Duration {
	return r.between(50*time.Millisecond, pick(r, []time.Duration{500 * time.Millisecond, 3 * time.Second, 8 * time.Second}))
}

// maxReconnectSkew is how much later than the others a host may reach a new primary.
const maxReconnectSkew = time.Second

func (s *simulation) failOver(to *replica) {
	s.rollbacks.begin()()
	s.faultf("the store fails over to a replica from %.3f", to.at.Sub(s.history.start).Seconds())
	s.store.Rollback(to.Snapshot)
}

// reconnectLate keeps a host from the store for a moment.
func (s *simulation) reconnectLate(n *node, d time.Duration) {
	s.faultf("%s reaches the store %v later", n.name, d)
	s.partition(d, func(from, to string) bool { return from == n.ip && to == storeIP })
}

func (s *simulation) rollBack(r random) { s.finishRollback(r, s.replicate()) }

// finishRollback fails over to a replica that has just stopped replicating, with or without an outage.
func (s *simulation) finishRollback(r random, to *replica) {
	if time.Sleep(replicaLag(r)); r.oneIn(2) {
		s.failOver(to)
	} else {
		s.failOverAfter(to, duration(r))
	}
	switch r.IntN(3) {
	case 0:
		s.reconnectLate(pick(r, s.hosts), r.between(0, maxReconnectSkew))
	case 1:
		s.jitter(time.Second) // each call opens a new connection
	}
}

func (s *simulation) failOverAfter(to *replica, outage time.Duration) {
	s.store.outages.Add(1)
	defer s.store.outages.Add(-1)
	s.faultf("the store's primary fails")
	time.Sleep(outage)
	s.failOver(to)
}

// rollBackLate fails over after an outage that outlasts the timeouts of the hosts.
func (s *simulation) rollBackLate(r random) {
	to := s.replicate()
	time.Sleep(replicaLag(r))
	s.failOverAfter(to, r.between(11*time.Second, 35*time.Second))
}

// rollBackAndFail has the new primary fail for a while before one of the hosts has reached it. The outage is long
// enough for every host to miss a heartbeat. After a shorter one, the others would not wait for the late host.
func (s *simulation) rollBackAndFail(r random) {
	to, n := s.replicate(), pick(r, s.hosts)
	time.Sleep(replicaLag(r))
	s.failOver(to)
	s.reconnectLate(n, r.between(500*time.Millisecond, 1600*time.Millisecond))
	s.outage(r, r.between(time.Second, 5*time.Second))
	s.reconnectLate(n, r.between(maxReconnectSkew/2, maxReconnectSkew))
}

// rollBackToPoint rolls the store back to the moment at which a host reached a fault point.
func (s *simulation) rollBackToPoint(r random) {
	s.atPoint(r, func(p *process, point string) func() {
		s.faultf("%s reaches %s", p.node.name, point)
		to := s.replicate()
		return func() { s.finishRollback(r, to) }
	})
}

// rollBackAtPoint rolls the store back at the moment at which a host reaches a fault point.
func (s *simulation) rollBackAtPoint(r random) {
	var lagging atomic.Pointer[replica]
	var wg sync.WaitGroup
	defer wg.Wait()
	done := make(chan struct{})
	defer close(done)
	interval := replicaLag(r) / 2
	wg.Go(func() {
		for next := s.replicate(); ; next = s.replicate() {
			select {
			case <-time.After(interval):
				lagging.Store(next)
			case <-done:
				return
			}
		}
	})
	s.atPoint(r, func(p *process, point string) func() {
		to := lagging.Load()
		if to == nil {
			return nil
		}
		s.faultf("%s reaches %s", p.node.name, point)
		s.failOver(to)
		return func() {}
	})
}

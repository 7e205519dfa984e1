package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// claim reserves a node for one fault, unless another has it.
func (s *simulation) claim(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := n.claimed
	n.claimed = true
	return !was
}

func (s *simulation) release(n *node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n.claimed = false
}

// withNode applies a fault to one of the nodes, unless another fault has that one.
func (s *simulation) withNode(r random, nodes []*node, inject func(random, *node)) {
	if n := pick(r, nodes); s.claim(n) {
		defer s.release(n)
		inject(r, n)
	}
}

// duration picks how long a fault lasts: mostly around the timeouts of leases and gossip, sometimes beyond them all.
func duration(r random) time.Duration {
	if r.oneIn(20) {
		return r.between(15*time.Second, 45*time.Second)
	}
	return r.between(200*time.Millisecond, 7*time.Second)
}

func (s *simulation) crashHost(r random) { s.withNode(r, s.hosts, s.crash) }
func (s *simulation) pauseHost(r random) { s.withNode(r, s.hosts, s.pauseAWhile) }

// crash kills a node's process, or cuts the power of its machine, and restarts it.
func (s *simulation) crash(r random, n *node) {
	p := s.current(n)
	if r.oneIn(3) {
		s.faultf("power off %s", n.name)
		p.powerOff()
		s.partition(duration(r), func(from, to string) bool { return from == n.ip || to == n.ip })
	} else {
		s.faultf("kill %s", n.name)
		p.kill()
	}
	s.restart(r, n)
}

// stop sends a node's process SIGTERM, and restarts it when it has exited.
func (s *simulation) stop(r random, n *node) {
	s.faultf("stop %s", n.name)
	p := s.current(n)
	p.stop()
	select {
	case <-p.ended:
	case <-time.After(2 * time.Minute):
		s.failf(n.name, "has not exited two minutes after SIGTERM")
		p.kill()
	}
	s.restart(r, n)
}

func (s *simulation) restart(r random, n *node) {
	if !r.oneIn(3) {
		time.Sleep(duration(r))
	}
	s.faultf("start %s", n.name)
	s.api.CloseIdleConnections() // one to a machine that has lost power would fail a request long after the fault
	s.start(n)
}

// blackout kills all nodes, and restarts them before the store is back.
func (s *simulation) blackout(r random) {
	var wg sync.WaitGroup
	outage := r.fork()
	wg.Go(func() { s.outage(outage, outage.between(5*time.Second, 12*time.Second)) })
	for _, n := range s.nodes {
		r := r.fork()
		wg.Go(func() { s.withNode(r, []*node{n}, s.crash) })
	}
	wg.Wait()
}

func (s *simulation) pauseAWhile(r random, n *node) { s.pause(n, duration(r)) }

// pause approximates SIGSTOP. The process's timers still fire, but nothing reaches it or leaves it.
func (s *simulation) pause(n *node, d time.Duration) {
	s.faultf("pause %s for %v", n.name, d)
	s.net.Pause(n.ip)
	time.Sleep(d)
	s.net.Resume(n.ip)
	s.faultf("resume %s", n.name)
}

// partition blocks the traffic that cut selects for a time, in addition to other partitions.
func (s *simulation) partition(d time.Duration, cut func(from, to string) bool) {
	update := func(f func()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		f()
		cuts := slices.Clone(s.cuts)
		s.net.Partition(func(from, to string) bool {
			return slices.ContainsFunc(cuts, func(cut *func(string, string) bool) bool { return (*cut)(from, to) })
		})
	}
	update(func() { s.cuts = append(s.cuts, &cut) })
	time.Sleep(d)
	update(func() {
		s.cuts = slices.DeleteFunc(s.cuts, func(c *func(string, string) bool) bool { return c == &cut })
	})
}

func (s *simulation) isolate(r random) {
	n, d := pick(r, s.nodes), duration(r)
	s.faultf("isolate %s for %v", n.name, d)
	s.partition(d, func(from, to string) bool { return from == n.ip || to == n.ip })
}

// split divides the nodes into two groups. Clients reach both; the store may be on one side.
func (s *simulation) split(r random) {
	side, d := map[string]bool{}, duration(r)
	var left []string
	for _, n := range s.nodes {
		if side[n.ip] = r.oneIn(2); side[n.ip] {
			left = append(left, n.name)
		}
	}
	if r.oneIn(2) {
		side[storeIP], left = true, append(left, "the store")
	}
	s.faultf("split %s from the other nodes for %v", strings.Join(left, ", "), d)
	s.partition(d, func(from, to string) bool {
		a, fromKnown := side[from]
		b, toKnown := side[to]
		return fromKnown && toKnown && a != b
	})
}

func (s *simulation) cutOneWay(r random) {
	a, b, d := pick(r, s.nodes), pick(r, s.nodes), duration(r)
	if a == b {
		s.faultf("block all traffic to %s for %v", a.name, d)
	} else {
		s.faultf("block traffic from %s to %s for %v", a.name, b.name, d)
	}
	s.partition(d, func(from, to string) bool { return to == b.ip && (a == b || from == a.ip) })
}

// reject has a firewall refuse one node's links to a live host, which must not count as proof of its death.
func (s *simulation) reject(r random) {
	from, to, d := pick(r, s.nodes), pick(r, s.hosts), duration(r)
	if from == to || !s.rejected.CompareAndSwap(nil, &route{from.ip, to.ip}) {
		return
	}
	defer s.rejected.Store(nil)
	s.faultf("reset the connections of %s, and reject its links to %s for %v", from.name, to.name, d)
	s.current(from).Reset()
	time.Sleep(d)
}

// cutFromNodes blocks the traffic between a host and the other nodes. It still reaches the store and clients, and
// sometimes one gateway, which then reaches both sides.
func (s *simulation) cutFromNodes(r random, host *node, d time.Duration) {
	others, but := map[string]bool{}, ""
	for _, n := range s.nodes {
		others[n.ip] = true
	}
	if bridge := pick(r, s.gateways); r.oneIn(2) {
		others[bridge.ip], but = false, " but "+bridge.name
	}
	s.faultf("cut %s off from the other nodes%s for %v", host.name, but, d)
	s.partition(d, func(from, to string) bool { return from == host.ip && others[to] || to == host.ip && others[from] })
	if but == "" {
		s.current(host).rejoined.Store(new(time.Now()))
	}
}

func (s *simulation) delayTraffic(r random) {
	delay, d := r.between(5*time.Millisecond, 100*time.Millisecond), duration(r)
	s.faultf("delay all traffic by %v for %v", delay, d)
	s.net.SetDelay(delay)
	time.Sleep(d)
	s.net.SetDelay(s.delay)
}

func (s *simulation) loseTraffic(r random) {
	percent, d := 2+r.IntN(25), duration(r)
	s.faultf("lose %d%% of all packets for %v", percent, d)
	s.net.SetLoss(float64(percent) / 100)
	time.Sleep(d)
	s.net.SetLoss(0)
}

// migrate moves some of the live rooms to random hosts.
func (s *simulation) migrate(r random) {
	var cluster struct{ Rooms []struct{ Room string } }
	res := s.call(r, http.MethodGet, "/v1/cluster?rooms=100", "", "")
	if json.Unmarshal([]byte(res.body), &cluster) != nil || len(cluster.Rooms) == 0 {
		return
	}
	for range 1 + r.IntN(8) {
		room, to := pick(r, cluster.Rooms).Room, pick(r, s.hosts).name
		if s.call(r, http.MethodPost, "/v1/move", "", fmt.Sprintf(`{"room":%q,"to":%q}`, room, to)).ok() {
			s.faultf("migrated %s to %s", room, to)
			s.count("migrations", 1)
		}
		time.Sleep(r.between(0, 300*time.Millisecond))
	}
}

func (s *simulation) drain(r random) {
	n := pick(r, s.hosts)
	body := fmt.Sprintf(`{"host":%q}`, n.name)
	s.faultf("drain %s", n.name)
	s.call(r, http.MethodPost, "/v1/drain", "", body)
	time.Sleep(duration(r))
	s.faultf("cancel the drain of %s", n.name)
	eventually(retryFor, func() bool { // a request that was delayed may start the drain later
		s.call(r, http.MethodPost, "/v1/drain/cancel", "", body)
		return s.current(n).daemon.Ready()
	})
}

func (s *simulation) rebalance(r random) {
	s.faultf("rebalance")
	s.call(r, http.MethodPost, "/v1/rebalance", "", "{}")
	time.Sleep(time.Second)
}

func (s *simulation) dropClients(r random) {
	for range 1 + r.IntN(3) {
		for _, p := range s.somePlayers(r) {
			s.faultf("reset the connections of %s", p.name)
			p.Reset()
		}
		time.Sleep(r.between(0, time.Second))
	}
}

// slowClients adds latency to the lines of some players, or stalls them.
func (s *simulation) slowClients(r random) {
	var wg sync.WaitGroup
	for _, p := range s.somePlayers(r) {
		delay, d, stall := r.between(100*time.Millisecond, 1500*time.Millisecond), duration(r), r.oneIn(2)
		wg.Go(func() {
			if stall {
				s.faultf("stall traffic to %s for %v", p.name, d)
				s.partition(d, func(_, to string) bool { return to == p.IP() })
				return
			}
			s.faultf("delay the traffic of %s by %v for %v", p.name, delay, d)
			s.net.SetDelayOf(p.IP(), delay)
			time.Sleep(d)
			s.net.SetDelayOf(p.IP(), 0)
		})
	}
	wg.Wait()
}

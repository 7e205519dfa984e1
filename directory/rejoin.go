package directory

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// concurrentJoins is the number of addresses that a process tries concurrently while it sees no other node.
const concurrentJoins = 8

// rejoin joins the cluster, and keeps rejoining: memberlist forgets nodes that it considers dead, so a partition of
// more than about 20 s would otherwise never heal. While this process sees no other node, or doubts one, it tries more
// addresses, ten times as often.
func (m *Members) rejoin(ctx context.Context, g *memberlist.Memberlist) {
	for {
		doubted := m.doubtedAddrs()
		wait, at := m.cfg.Rejoin, 1
		if len(doubted) > 0 || len(m.View().Nodes) == 1 {
			wait, at = wait/10, concurrentJoins
		}
		var joins sync.WaitGroup
		addrs := append(doubted, m.missing(ctx)...)
		for _, addr := range addrs[:min(at, len(addrs))] {
			joins.Go(func() { m.join(g, addr) })
		}
		joins.Wait()
		m.removeSuperseded()
		select {
		case <-ctx.Done():
			return
		case <-m.doubt:
		case <-time.After(wait*3/4 + rand.N(wait/2)):
		}
	}
}

// doubtFor is how long Doubt speeds up the rejoin loop.
const doubtFor = 15 * time.Second

// Doubt reports that a node that gossip considers alive is unreachable, and that no other node could confirm that it is
// gone. An unknown successor may be at its address, for example after all hosts restarted simultaneously, so Members
// tries to join that address.
func (m *Members) Doubt(id NodeID) {
	m.mu.Lock()
	m.doubted.Put(id, time.Now())
	m.mu.Unlock()
	select {
	case m.doubt <- struct{}{}:
	default:
	}
}

// doubtedAddrs returns the addresses of the doubted nodes in the view.
func (m *Members) doubtedAddrs() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []string
	for id, since := range m.doubted.All() {
		if n := m.nodes[id]; n != nil && time.Since(since) < doubtFor {
			all = append(all, n.Gossip)
		}
	}
	return all
}

func (m *Members) join(g *memberlist.Memberlist, addr string) {
	if _, err := g.Join([]string{addr}); err != nil {
		m.metrics.rejoins.WithLabelValues("failed").Inc()
		m.cfg.Log.Debug().Err(err).Str("address", addr).Msg("gossip join failed")
		return
	}
	m.metrics.rejoins.WithLabelValues("joined").Inc()
}

// missing returns the addresses of seeds and departed nodes at which no live node gossips, in random order.
func (m *Members) missing(ctx context.Context) []string {
	alive := map[string]bool{}
	for _, n := range m.View().Nodes {
		alive[n.Gossip] = true
	}
	all := slices.DeleteFunc(append(m.seedAddrs(ctx), m.goneAddrs()...), func(addr string) bool { return alive[addr] })
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// seedAddrs returns the seeds' resolved addresses. A seed that does not resolve is normal while its node is down, so that is
// a warning only if this process has found no other node.
func (m *Members) seedAddrs(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var all []string
	var unresolved error
	for _, seed := range m.cfg.Seeds {
		host, port, err := net.SplitHostPort(seed)
		if err != nil {
			continue // validated by NewMembers
		}
		if ip := net.ParseIP(host); ip != nil {
			all = append(all, net.JoinHostPort(ip.String(), port))
			continue
		}
		ips, err := m.cfg.lookupHost(ctx, host)
		if err != nil {
			m.cfg.Log.Debug().Err(err).Str("seed", seed).Msg("cannot resolve seed")
			unresolved = cmp.Or(unresolved, err)
		}
		for _, ip := range ips {
			all = append(all, net.JoinHostPort(ip, port))
		}
	}
	isStopping := errors.Is(ctx.Err(), context.Canceled)
	if unresolved != nil && len(m.View().Nodes) <= 1 && !isStopping {
		m.seedLog.Warn().Err(unresolved).Msg("a seed does not resolve, and no other node is known: check --join and DNS")
	}
	return all
}

func (m *Members) goneAddrs() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []string
	for _, n := range m.left.All() {
		all = append(all, n.Gossip)
	}
	return all
}

package gateway

import (
	"cmp"
	"sync"
	"sync/atomic"
	"unique"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/wire"
)

// versionState tracks the policy that the open connections have been checked against. Connections have no state for it:
// a client's version is part of its agent.
type versionState struct {
	// mu is held for reading during a welcome. So a sweep either finds a connection welcomed, or precedes its check.
	mu    sync.RWMutex
	swept clientversion.Policy // guarded by mu
	mixed atomic.Bool          // a client has been welcomed under another policy than swept
}

func (g *Gateway) versionPolicy() clientversion.Policy {
	if g.cfg.Versions == nil {
		return clientversion.Policy{}
	}
	return g.cfg.Versions()
}

// beginWelcome returns the policy for a new client. The caller must call endWelcome.
func (g *Gateway) beginWelcome() clientversion.Policy {
	g.versions.mu.RLock()
	policy := g.versionPolicy()
	if !policy.Equal(g.versions.swept) {
		g.versions.mixed.Store(true)
	}
	return policy
}

func (g *Gateway) endWelcome() { g.versions.mu.RUnlock() }

// sweepVersions applies a changed policy to the clients that are connected.
func (g *Gateway) sweepVersions() {
	v := &g.versions
	v.mu.Lock()
	before, policy := v.swept, g.versionPolicy()
	v.swept = policy
	var agents map[unique.Handle[string]][]*conn
	if v.mixed.Swap(false) || !policy.Equal(before) {
		agents = g.connsByAgent()
	}
	v.mu.Unlock()

	for agent, conns := range agents {
		reported := clientversion.ParseAgent(agent.Value())
		refusal, update := policy.Refusal(reported), policy.Update(reported)
		news := update != wire.Update{} || update != before.Update(reported)
		for _, c := range conns {
			if refusal != nil {
				c.dismiss(refusal)
			} else if news {
				c.SendNow(socket.Encode(update))
			}
		}
	}
}

func (g *Gateway) connsByAgent() map[unique.Handle[string]][]*conn {
	agents := map[unique.Handle[string]][]*conn{}
	for _, c := range g.conns.all() {
		if c.greeted.Load() != 0 {
			agents[c.agent] = append(agents[c.agent], c)
		}
	}
	return agents
}

// ClientVersions counts the connections by the game's version that they have reported. It has the most common versions,
// "(other)" for the rest, and "(none)".
func (g *Gateway) ClientVersions() map[string]int {
	counts := clientversion.Counts{}
	for agent, conns := range g.connsByAgent() {
		counts[cmp.Or(clientversion.ParseAgent(agent.Value()).Version, clientversion.None)] += len(conns)
	}
	counts.Limit()
	return counts
}

// versionMetric exports the result of Gateway.ClientVersions.
type versionMetric func() map[string]int

var versionDesc = prometheus.NewDesc("limpet_gateway_clients",
	"Connections by the game's version: the most common versions, (other) and (none).", []string{"version"}, nil)

// Describe implements prometheus.Collector.
func (versionMetric) Describe(to chan<- *prometheus.Desc) { to <- versionDesc }

// Collect implements prometheus.Collector.
func (count versionMetric) Collect(to chan<- prometheus.Metric) {
	counts := count()
	if len(counts) == 0 { // so that the metric always exists
		counts[clientversion.None] = 0
	}
	for version, n := range counts {
		to <- prometheus.MustNewConstMetric(versionDesc, prometheus.GaugeValue, float64(n), version)
	}
}

package directory

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
)

// register registers collectors with r, unless r is nil.
func register(r prometheus.Registerer, all ...prometheus.Collector) {
	if r != nil {
		r.MustRegister(all...)
	}
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
}

func gauge(name, help string, f func() float64) prometheus.GaugeFunc {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f)
}

type memberMetrics struct {
	changes, removed, selfRemoved, badMeta, tooMany, namesakes prometheus.Counter
	rejoins, strangers                                         *prometheus.CounterVec
}

func newMemberMetrics(r prometheus.Registerer, m *Members) memberMetrics {
	x := memberMetrics{
		changes:     counter("limpet_members_changes_total", "Changes of this node's view of the cluster."),
		removed:     counter("limpet_members_buried_total", "Nodes removed permanently from the view."),
		selfRemoved: counter("limpet_members_self_buried_total", "Times another node reported that this process is gone."),
		badMeta:     counter("limpet_members_bad_metadata_total", "Gossip messages with an invalid node name or metadata."),
		tooMany:     counter("limpet_members_refused_total", "Nodes kept out of the view because it was full."),
		namesakes:   counter("limpet_members_namesakes_total", "Processes that started with this node's name while it was running."),
		rejoins: metric.Counters(prometheus.CounterOpts{
			Name: "limpet_members_rejoins_total", Help: "Attempts to join a node that is not in the view, by result.",
		}, metric.By("result", "joined", "failed")),
		strangers: metric.Counters(prometheus.CounterOpts{
			Name: "limpet_members_strangers_total", Help: "Gossip rejected from peers outside this cluster, by mismatch: label, key or version.",
		}, metric.By("reason", "label", "key", "version")),
	}
	nodes := func(role Role) func() float64 {
		return func() float64 {
			v := m.View()
			if role == RoleHost {
				return float64(len(v.Hosts))
			}
			return float64(len(v.Nodes) - len(v.Hosts))
		}
	}
	health := func() float64 {
		if g := m.gossip.Load(); g != nil {
			return float64(g.GetHealthScore())
		}
		return 0
	}
	register(r, x.changes, x.removed, x.selfRemoved, x.badMeta, x.tooMany, x.namesakes, x.rejoins, x.strangers,
		gauge("limpet_members_hosts", "Room hosts in this node's view.", nodes(RoleHost)),
		gauge("limpet_members_gateways", "Gateways in this node's view.", nodes(RoleGateway)),
		gauge("limpet_members_health_score", "Gossip health score of this node; 0 is healthy, higher means more lag.", health),
		kindHosts{m.View})
	return x
}

// kindHosts reports how many hosts accept rooms of each known kind.
type kindHosts struct{ view func() *View }

var descKindHosts = prometheus.NewDesc("limpet_members_kind_hosts",
	"Room hosts in this node's view that accept new rooms of a kind: neither draining nor full.", []string{"kind"}, nil)

// Describe implements prometheus.Collector.
func (kindHosts) Describe(ch chan<- *prometheus.Desc) { ch <- descKindHosts }

// Collect implements prometheus.Collector.
func (c kindHosts) Collect(ch chan<- prometheus.Metric) {
	v := c.view()
	for kind := range v.kinds {
		n := 0
		for _, h := range v.Hosts {
			if !h.Draining && !h.Load.Full && h.Serves(kind) {
				n++
			}
		}
		ch <- prometheus.MustNewConstMetric(descKindHosts, prometheus.GaugeValue, float64(n), kind)
	}
}

func (x memberMetrics) stranger(reason string) { x.strangers.WithLabelValues(reason).Inc() }

type serviceMetrics struct {
	lookups, hits, forwards, limit, unreachable   prometheus.Counter
	activations, failures, held, turnedDown       prometheus.Counter
	evicted, entries, unsent, duplicates          prometheus.Counter
	openFound, openCreated, openAsked, openMissed prometheus.Counter
	openAnswered                                  prometheus.Counter
	openRefused, openSurplus, openBusy            prometheus.Counter
}

func newServiceMetrics(r prometheus.Registerer, s *Service) serviceMetrics {
	c := func(name, help string) prometheus.Counter {
		m := counter("limpet_directory_"+name+"_total", help)
		register(r, m)
		return m
	}
	x := serviceMetrics{
		lookups:      c("lookups", "Room lookups received by this host."),
		hits:         c("hits", "Lookups served from a directory entry."),
		forwards:     c("forwards", "Lookups forwarded to the room's directory owner."),
		limit:        c("hop_limit", "Lookups handled here because they had been forwarded twice."),
		unreachable:  c("unreachable", "Calls to hosts that did not respond."),
		activations:  c("activations", "Room activations completed through this host."),
		failures:     c("activation_failures", "Room activations that failed."),
		held:         c("held", "Activations that found the room claimed by another host."),
		turnedDown:   c("turned_down", "Activation attempts that a host rejected."),
		evicted:      c("entries_evicted", "Entries evicted because the table was full."),
		entries:      c("entries_received", "Entry updates received from other hosts."),
		duplicates:   c("duplicates", "Duplicate room instances detected; the older instance is stopped."),
		unsent:       c("entries_unsent", "Entry updates that could not be sent."),
		openFound:    c("open_found", "Matchmaking requests that found an open room."),
		openCreated:  c("open_created", "Matchmaking requests that created a room."),
		openAsked:    c("open_asked", "Queries to hosts for their open rooms."),
		openAnswered: c("open_answered", "Queries for its open rooms that this host has answered."),
		openRefused:  c("open_refused", "Seat reservations that the room's host did not confirm."),
		openBusy:     c("open_busy", "Matchmaking requests rejected at the limit on requests in flight, or on kinds and pools."),
		openSurplus:  c("open_surplus", "Rooms that matchmaking created although another room had a seat, because views differed."),
		openMissed:   c("open_missed", "Queries for open rooms that a host did not respond to in time."),
	}
	register(r,
		gauge("limpet_directory_entries", "Directory entries on this host.", func() float64 { return float64(s.table.len()) }),
		gauge("limpet_directory_searches", "Room activations in flight through this host.", func() float64 { return float64(s.searches.len()) }),
		gauge("limpet_directory_outbox", "Entry updates waiting to be sent.", func() float64 { return float64(s.outbox.len()) }))
	return x
}

type resolverMetrics struct {
	hits, misses, evicted, retries, fallbacks prometheus.Counter
	seatSearches                              prometheus.Counter
}

func newResolverMetrics(r prometheus.Registerer, x *Resolver) resolverMetrics {
	c := func(name, help string) prometheus.Counter {
		m := counter("limpet_resolver_"+name+"_total", help)
		register(r, m)
		return m
	}
	register(r,
		gauge("limpet_resolver_cached", "Cached room locations.", func() float64 { return float64(x.cache.len()) }),
		gauge("limpet_resolver_searches", "Room lookups in flight.", func() float64 { return float64(x.searches.len()) }))
	return resolverMetrics{
		hits:         c("hits", "Room lookups served from the cache."),
		misses:       c("misses", "Room lookups that missed the cache."),
		evicted:      c("evicted", "Locations evicted because the cache was full."),
		retries:      c("retries", "Room lookups retried while the cluster was changing."),
		seatSearches: c("seat_searches", "Queries of all hosts for a seat that a player has already."),
		fallbacks:    c("fallbacks", "Lookups that a room's directory owner did not respond to."),
	}
}

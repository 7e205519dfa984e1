package metric

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Registry holds a process's metrics, and can gather a subset without the cost of gathering all.
type Registry struct {
	*prometheus.Registry

	mu         sync.Mutex
	collectors []prometheus.Collector // guarded by mu, like subsets
	subsets    []subset
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry { return &Registry{Registry: prometheus.NewRegistry()} }

// Register implements prometheus.Registerer.
func (r *Registry) Register(c prometheus.Collector) error {
	if err := r.Registry.Register(c); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.collectors = append(r.collectors, c)
	for _, s := range r.subsets {
		s.offer(c)
	}
	return nil
}

// MustRegister implements prometheus.Registerer.
func (r *Registry) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		if err := r.Register(c); err != nil {
			panic(err)
		}
	}
}

// Subset returns a gatherer that uses only the collectors of the named metrics, including those registered later.
func (r *Registry) Subset(names ...string) prometheus.Gatherer {
	s := subset{Registry: prometheus.NewRegistry()}
	for _, name := range names {
		s.quoted = append(s.quoted, strconv.Quote(name))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.subsets = append(r.subsets, s)
	for _, c := range r.collectors {
		s.offer(c)
	}
	return s
}

type subset struct {
	*prometheus.Registry
	quoted []string // the quoted names, because a descriptor exposes its name only in its String
}

// offer registers a collector if it has one of the subset's metrics.
func (s subset) offer(c prometheus.Collector) {
	all := make(chan *prometheus.Desc, 8)
	go func() {
		defer close(all)
		c.Describe(all)
	}()
	wanted := false
	for d := range all {
		text := d.String()
		wanted = wanted || slices.ContainsFunc(s.quoted, func(name string) bool { return strings.Contains(text, name) })
	}
	if wanted {
		s.MustRegister(c) // cannot conflict in a subset if it did not in the full registry
	}
}

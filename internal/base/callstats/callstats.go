// Package callstats counts the calls of a game's handlers on a host, and the events by which a build is judged. The metrics
// and package judge read these counts.
package callstats

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Stats holds a counter for each handler. It is a prometheus.Collector, and safe for concurrent use. The zero value is
// ready to use.
type Stats struct {
	// Inherited is the baseline from the previous process. It is constant once the host runs.
	Inherited []Count

	mu       sync.Mutex
	counters []*Counter // guarded by mu, like byName
	byName   map[Handler]*Counter

	tallies sync.Map // Topic to *Tally
}

// Counter holds the tallies of one handler. It is safe for concurrent use.
type Counter struct {
	handler Handler
	invalid atomic.Int64
	time    atomic.Int64 // nanoseconds

	errors, panics *Tally
	undecodable    *Tally // shared by the handler's types; nil unless the handler can return an error
}

// Counter returns the counter of a handler that can return an error. The program must have a fixed number of handlers,
// so no part of h may come from a player. It should ask for all at startup, because Prometheus misses the first events
// of a counter that it has not seen at 0.
func (s *Stats) Counter(h Handler) *Counter { return s.counter(h, true) }

// Timer is like Counter, for a handler of which only the time is counted.
func (s *Stats) Timer(h Handler) *Counter { return s.counter(h, false) }

func (s *Stats) counter(h Handler, returns bool) *Counter {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byName[h]
	if c == nil {
		if s.byName == nil {
			s.byName = map[Handler]*Counter{}
		}
		c = &Counter{handler: h, errors: s.Tally(h.Topic(Errors)), panics: s.Tally(h.Topic(Panicked))}
		if returns {
			untyped := Handler{Kind: h.Kind, Name: h.Name}
			c.undecodable = s.Tally(untyped.Topic(Undecodable))
		}
		s.byName[h], s.counters = c, append(s.counters, c)
	}
	return c
}

// Worked counts n calls that returned nil or a refusal, which is not an error.
func (c *Counter) Worked(n int) {
	c.undecodable.AddOthers(n)
	c.errors.AddOthers(n)
}

// Failed counts a call that returned an error with the given text.
func (c *Counter) Failed(player, text string) {
	c.undecodable.AddOthers(1)
	c.errors.Add(player, text)
}

// Panicked counts a player's call that panicked.
func (c *Counter) Panicked(player string) { c.panics.Add(player, "") }

// Invalid counts a player's data that the handler could not be called with.
func (c *Counter) Invalid(player, text string) {
	c.invalid.Add(1)
	c.undecodable.Add(player, text)
}

// Took adds to the time spent in the handler.
func (c *Counter) Took(d time.Duration) { c.time.Add(int64(d)) }

func (c *Counter) read() Calls {
	n := c.errors.read()
	return Calls{Handler: c.handler, Calls: n.Events + n.Others, Errors: n.Events, Invalid: c.invalid.Load(),
		Seconds: time.Duration(c.time.Load()).Seconds(), Text: n.Text}
}

func (s *Stats) all() []*Counter {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counters
}

// Read returns the counts of the handlers that have any, since the program started. s may be nil.
func (s *Stats) Read() (all []Calls) {
	if s == nil {
		return nil
	}
	for _, c := range s.all() {
		if counts := c.read(); counts != (Calls{Handler: c.handler}) {
			all = append(all, counts)
		}
	}
	return all
}

var (
	labels    = []string{"kind", "handler", "type"}
	descCalls = prometheus.NewDesc("limpet_handler_calls_total", "Calls of the game's handlers that can return an error.",
		labels, nil)
	descErrors = prometheus.NewDesc("limpet_handler_errors_total",
		"Errors other than refusals that the game's handlers returned; for HTTP routes, panics and statuses from 500.", labels, nil)
	descInvalid = prometheus.NewDesc("limpet_handler_invalid_total",
		"Inputs and requests of an unknown type, or with data that does not fit their type.", labels, nil)
	descSeconds = prometheus.NewDesc("limpet_handler_seconds_total",
		"Elapsed time that rooms spent in the game's handlers, estimated from four samples a second.", labels, nil)
)

// Describe implements prometheus.Collector.
func (s *Stats) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descCalls, descErrors, descInvalid, descSeconds} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (s *Stats) Collect(ch chan<- prometheus.Metric) {
	for _, c := range s.all() {
		n := c.read()
		send := func(d *prometheus.Desc, v float64) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, n.Kind, n.Name, n.Type)
		}
		if c.undecodable != nil {
			send(descCalls, float64(n.Calls))
			send(descErrors, float64(n.Errors))
		}
		if n.Name == "input" || n.Name == "request" {
			send(descInvalid, float64(n.Invalid))
		}
		if n.Name != "http" && n.Name != "admit" { // they do not run in a room, so they are not sampled
			send(descSeconds, n.Seconds)
		}
	}
}

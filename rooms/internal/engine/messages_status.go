package engine

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
)

// This file shows operators which messages between rooms are waiting, and why.

// maxBacklogsListed is the maximum number of targets in a room's description.
const maxBacklogsListed = 50

// messageStatus is what a room publishes about its messages.
type messageStatus struct {
	outbox, senders, deferred int
	stalledSince              time.Time // zero unless messages are late
	stalledOn                 wire.RoomID
	why                       string
}

// publishMessagesLocked updates the status and the metrics. The caller holds status.mu.
func (r *room) publishMessagesLocked() {
	m := r.messages
	if m == nil {
		return
	}
	s := r.actor.MessageStatus()
	r.metrics.messages.add(s.MessageCounts, m.counted)
	m.counted = s.MessageCounts
	to := messageStatus{outbox: s.Outbox, senders: s.Senders, deferred: s.Deferred, stalledOn: s.Slowest.Room, why: s.Slowest.Why}
	switch {
	case s.Slowest.Room != "":
		now := time.Now()
		to.stalledSince = now.Add(s.Slowest.Since.Sub(r.actor.Clock(now)))
	case m.overdue && r.actor.HasMessages():
		to.stalledSince, to.why = m.closedAt, "closed, and waiting for its senders"
	}
	if r.status.messages == nil {
		r.status.messages = new(messageStatus)
	}
	*r.status.messages = to
}

// observe copies the status, which may be nil, for a query.
func (s *messageStatus) observe(now time.Time, to *query.Room) {
	if s == nil {
		return
	}
	to.Outbox, to.Deferred = s.outbox, s.deferred
	if !s.stalledSince.IsZero() {
		to.Stalled, to.Stall = now.Sub(s.stalledSince).Seconds(), s.why
		if s.stalledOn != "" {
			to.Stall = string(s.stalledOn) + ": " + s.why
		}
	}
}

// backlogs lists the rooms that this one waits for.
func (r *room) backlogs(now time.Time) (list []api.Backlog) {
	all := r.actor.Backlogs()
	for _, b := range all[:min(len(all), maxBacklogsListed)] {
		list = append(list, api.Backlog{
			Room: b.Room, Pending: b.Pending, Deferred: b.Deferred, Stalled: r.actor.Clock(now).Sub(b.Since).Seconds(), Why: b.Why,
		})
	}
	return list
}

// messageSteps lists the latest steps of the room's messages.
func (r *room) messageSteps() (list []api.MessageStep) {
	for n, m := range r.actor.MessageHistory {
		list = append(list, api.MessageStep{N: n, Step: m.Step.String(), Room: m.Peer, Type: m.Type()})
	}
	return list
}

// messageCounters are the counters of one kind.
type messageCounters struct{ sent, failed, overflow, accepted, rejected prometheus.Counter }

// newMessageCounters registers the counters, and returns a function that looks up those of a kind.
func newMessageCounters(f factory, kinds map[string]*rooms.Kind) func(kind string) messageCounters {
	all := f.counters("limpet_messages_total", "Messages between rooms, by kind and event: sent, failed, outbox_full, accepted, rejected.",
		metric.By("kind", slices.Collect(maps.Keys(kinds))...), metric.By("event"))
	return func(kind string) messageCounters {
		of := func(event string) prometheus.Counter { return all.WithLabelValues(kind, event) }
		return messageCounters{of("sent"), of("failed"), of("outbox_full"), of("accepted"), of("rejected")}
	}
}

func (c *messageCounters) add(now, was actor.MessageCounts) {
	add := func(c prometheus.Counter, n uint64) {
		if n > 0 {
			c.Add(float64(n))
		}
	}
	add(c.sent, now.Sent-was.Sent)
	add(c.failed, now.Failed-was.Failed)
	add(c.overflow, now.Overflow-was.Overflow)
	add(c.accepted, now.Accepted-was.Accepted)
	add(c.rejected, now.Rejected-was.Rejected)
}

// messageCollector sums up the live rooms' messages when the metrics are read.
type messageCollector struct {
	kinds map[string]*rooms.Kind
	table *roomTable
}

var messageDescs = [...]*prometheus.Desc{
	prometheus.NewDesc("limpet_messages_waiting", "Messages of live rooms that have no outcome yet, by the sender's kind.", []string{"kind"}, nil),
	prometheus.NewDesc("limpet_messages_senders", "Senders with unfinished exchanges with live rooms, by the target's kind.", []string{"kind"}, nil),
	prometheus.NewDesc("limpet_responses_deferred", "Deferred responses to requests and messages, by kind.", []string{"kind"}, nil),
	prometheus.NewDesc("limpet_messages_stalled_seconds",
		"Longest time that a room's messages to one target have made no progress, by the sender's kind.", []string{"kind"}, nil),
}

// Describe implements prometheus.Collector.
func (messageCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range messageDescs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c messageCollector) Collect(ch chan<- prometheus.Metric) {
	by := map[string]*[len(messageDescs)]float64{}
	for name := range c.kinds {
		by[name] = new([len(messageDescs)]float64)
	}
	for _, r := range c.table.all() {
		r.status.mu.Lock()
		if s, sum := r.status.messages, by[r.kind.Name]; s != nil {
			sum[0], sum[1], sum[2] = sum[0]+float64(s.outbox), sum[1]+float64(s.senders), sum[2]+float64(s.deferred)
			if !s.stalledSince.IsZero() {
				sum[3] = max(sum[3], time.Since(s.stalledSince).Seconds())
			}
		}
		r.status.mu.Unlock()
	}
	for name, sum := range by {
		for i, d := range messageDescs {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, sum[i], name)
		}
	}
}

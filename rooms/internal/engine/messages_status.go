package engine

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
)

// This file publishes which messages between rooms are waiting, and why.

// MessageStatus is what a room publishes about its messages.
type MessageStatus struct {
	Outbox   int // messages that have no outcome yet
	Senders  int // rooms that have unfinished exchanges with it
	Deferred int // responses that it has postponed

	StalledSince time.Time   // zero unless messages are late
	StalledOn    wire.RoomID // empty if no single room is the reason
	Why          string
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
	to := MessageStatus{Outbox: s.Outbox, Senders: s.Senders, Deferred: s.Deferred, StalledOn: s.Slowest.Room, Why: s.Slowest.Why}
	switch {
	case s.Slowest.Room != "":
		now := time.Now()
		to.StalledSince = now.Add(s.Slowest.Since.Sub(r.actor.Clock(now)))
	case m.overdue && r.actor.HasMessages():
		to.StalledSince, to.Why = m.closedAt, "closed, and waiting for its senders"
	}
	if r.status.messages == nil {
		r.status.messages = new(MessageStatus)
	}
	*r.status.messages = to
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
			sum[0], sum[1], sum[2] = sum[0]+float64(s.Outbox), sum[1]+float64(s.Senders), sum[2]+float64(s.Deferred)
			if !s.StalledSince.IsZero() {
				sum[3] = max(sum[3], time.Since(s.StalledSince).Seconds())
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

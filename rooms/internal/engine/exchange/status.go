package exchange

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/wire"
)

// Status is what a room publishes about its messages.
type Status struct {
	Outbox   int // messages that have no outcome yet
	Senders  int // rooms that have unfinished exchanges with it
	Deferred int // responses that it has postponed

	StalledSince time.Time   // zero unless messages are late
	StalledOn    wire.RoomID // empty if no single room is the reason
	Why          string
}

// Counters are the metrics of one kind.
type Counters struct{ Sent, Failed, Overflow, Accepted, Rejected prometheus.Counter }

// Status returns which of the room's messages are waiting, and why. It also updates the counters.
func (s *State) Status(room Room, c *Counters) Status {
	m := room.MessageStatus()
	c.add(m.Counts, s.counted)
	s.counted = m.Counts
	status := Status{Outbox: m.Outbox, Senders: m.Senders, Deferred: m.Deferred, StalledOn: m.Slowest.Room, Why: m.Slowest.Why}
	switch {
	case m.Slowest.Room != "":
		now := time.Now()
		status.StalledSince = now.Add(m.Slowest.Since.Sub(room.Clock(now)))
	case s.Overdue(room):
		status.StalledSince, status.Why = s.closedAt, "closed, and waiting for its senders"
	}
	return status
}

func (c *Counters) add(now, was messaging.Counts) {
	add := func(c prometheus.Counter, n uint64) {
		if n > 0 {
			c.Add(float64(n))
		}
	}
	add(c.Sent, now.Sent-was.Sent)
	add(c.Failed, now.Failed-was.Failed)
	add(c.Overflow, now.Overflow-was.Overflow)
	add(c.Accepted, now.Accepted-was.Accepted)
	add(c.Rejected, now.Rejected-was.Rejected)
}

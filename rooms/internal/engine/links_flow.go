package engine

import (
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// This file applies backpressure. All rooms of a host share one link per gateway, which closes if its queue overflows.
// Full states are what can overflow it, and they can wait. So rooms defer them while the link has a backlog: its queue,
// plus the full states that rooms have encoded but not yet queued.

const (
	// At this backlog, full states are deferred.
	maxStateBacklog = 4 << 20
	// At this backlog, attaches are rejected and retried, because Sync and a resume can send any amount.
	maxAttachBacklog = 8 << 20

	// reserveFor is how long unqueued output counts towards the backlog. Its room may have stopped, or be waiting for
	// its journal, which must not block other rooms.
	reserveFor = time.Second
	// minReserved is the minimum size of an attach's output that is counted.
	minReserved = 1 << 10
)

var errCongested = &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "link to the gateway is congested"}

// line is a gateway's link as rooms see it.
type line struct {
	conn
	clock gatewayClock

	backlogMu sync.Mutex
	reserves  []linkReserve // guarded by backlogMu
}

// linkReserve is output for a link that is still in a room's outbox.
type linkReserve struct {
	port  *port
	bytes int
	after uint64 // the journal entry that it waits for
	at    time.Time
}

// Queued returns the link's backlog in bytes, including reserves.
func (l *line) Queued() int {
	n := l.conn.Queued()
	l.backlogMu.Lock()
	defer l.backlogMu.Unlock()
	if len(l.reserves) == 0 {
		return n
	}
	expired := time.Now().Add(-reserveFor)
	l.reserves = slices.DeleteFunc(l.reserves, func(r linkReserve) bool { return r.at.Before(expired) })
	for _, r := range l.reserves {
		n += r.bytes
	}
	return n
}

func (l *line) reserve(p *port, bytes int, after uint64) {
	l.backlogMu.Lock()
	defer l.backlogMu.Unlock()
	for i := range l.reserves {
		if r := &l.reserves[i]; r.port == p && r.after == after {
			r.bytes += bytes
			return
		}
	}
	l.reserves = append(l.reserves, linkReserve{p, bytes, after, time.Now()})
}

// release drops a port's reserves up to a journal entry, and reports whether it has others.
func (l *line) release(p *port, upTo uint64) (more bool) {
	l.backlogMu.Lock()
	defer l.backlogMu.Unlock()
	l.reserves = slices.DeleteFunc(l.reserves, func(r linkReserve) bool {
		more = more || r.port == p && r.after > upTo
		return r.port == p && r.after <= upTo
	})
	return more
}

var _ stream.Throttle = (*port)(nil)

// Congested implements stream.Throttle.
func (p *port) Congested() bool {
	if p.link.Queued() < maxStateBacklog {
		return false
	}
	p.room.host.metrics.congested.Inc()
	return true
}

// Reserve implements stream.Throttle.
func (p *port) Reserve(bytes int) {
	if l, ok := p.link.(*line); ok && bytes > 0 {
		p.reserves = true
		l.reserve(p, bytes, p.room.actor.Commit().Depends())
	}
}

// releaseReserves drops the reserves for items that have been queued.
func releaseReserves(queued []outItem) {
	upTo := queued[len(queued)-1].After
	for _, it := range queued {
		if p := it.Port; p.reserves {
			p.reserves = p.link.(*line).release(p, upTo)
		}
	}
}

// refusesAttach reports whether the link's backlog is too large for an attach.
func (p *port) refusesAttach() bool {
	if p.link.Queued() < maxAttachBacklog {
		return false
	}
	p.room.host.metrics.congested.Inc()
	return true
}

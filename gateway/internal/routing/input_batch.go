package routing

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/poll"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// Inputs for a room that has sent a peer.Deadline stay in the link's queue until shortly before the room's tick. Any
// other write to the link takes them along, so messages keep their order.

const (
	// maxInputBatch is the size of the link's queue from which no input waits.
	maxInputBatch = 16 << 10
	// clockInterval is the maximum time between two messages of peer.KindClock while there are inputs.
	clockInterval = 500 * time.Millisecond
	// readLead makes a loop read a little before the batch of inputs is written, so that both share a wake-up.
	readLead = peer.DeadlineLead + 50*time.Microsecond
)

// inputBatch writes a link's queue at the earliest time that any input in it requires. Times count from Config.Start.
// It is safe for concurrent use.
type inputBatch struct {
	lastInput atomic.Int64 // when the last input that could wait arrived
	clockDue  atomic.Int64

	mu    sync.Mutex
	until time.Duration // when to write; 0 if no input is waiting; guarded by mu
	timer *timer.Timer  // set for until; nil until an input has waited; guarded by mu
}

// onDeadlineLocked handles a room's Deadline.
func (r *route) onDeadlineLocked(body []byte) error {
	d, err := peer.DecodeDeadline(body)
	if err != nil {
		return err
	}
	if r.deadline = d; d.Every == 0 {
		r.host.link.Flush()
	}
	return nil
}

// sendInputLocked sends an input from c's reader to the room, in time for its next tick. mu is held for reading.
func (r *route) sendInputLocked(c *Client, head, payload []byte) error {
	h, now := r.host, c.Now()
	b, at, wait := &h.inputs, c.Since(now), time.Duration(0)
	if d := r.deadline; d.Valid(at) && d.Epoch == r.at.Epoch {
		wait = d.Wait(at)
		c.ReadBy(now, poll.Deadline{At: r.router.start.Add(d.At), Every: d.Every, Lead: readLead})
	} else if c.ReadPromptly() && c.RoomCount() > 1 {
		c.AlwaysReadPromptly() // or the next input for another room would defer the connection again
	}
	if int64(at) >= b.clockDue.Load() {
		b.queueClock(h.link, at)
	} else if wait > 0 && b.gains(h.link, at, wait) {
		_, err := h.link.Queue(peer.KindInput, head, payload)
		b.writeBy(r.router, h.link, now, wait)
		r.router.metrics.InputsBatched.Inc()
		return err
	}
	return c.send(h.link, peer.KindInput, head, payload)
}

// queueClock queues a message of peer.KindClock, which the caller must flush.
func (b *inputBatch) queueClock(l *link.Link, at time.Duration) {
	b.clockDue.Store(int64(at + clockInterval))
	var body [8]byte
	_, _ = l.Queue(peer.KindClock, peer.AppendClock(body[:0], at), nil) // the host can do without
}

// gains reports whether an input is likely to share a write if it waits. One that does not only adds a wake-up.
func (b *inputBatch) gains(l *link.Link, at, wait time.Duration) bool {
	gap, queued := at-time.Duration(b.lastInput.Swap(int64(at))), l.Queued()
	return queued < maxInputBatch && (queued > 0 || gap < wait)
}

// writeBy makes sure that the link's queue is written within wait.
func (b *inputBatch) writeBy(rt *Router, l *link.Link, now time.Time, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.timer == nil {
		a := rt.cfg.Alarms.New()
		if !rt.group.Spawn(func() { b.run(rt.group.Context().Done(), l, a) }) {
			l.Flush()
			return
		}
		b.timer = a
	}
	if until := now.Sub(rt.start) + wait; b.until == 0 || until < b.until {
		b.until = until
		b.timer.Set(now, wait)
	}
}

// run writes the batches, until the link is down or done is closed.
func (b *inputBatch) run(done <-chan struct{}, l *link.Link, a *timer.Timer) {
	for {
		select {
		case <-done:
			return
		case <-l.Done():
			return
		case <-a.C:
		}
		b.mu.Lock()
		due := b.until
		b.until = 0
		b.mu.Unlock()
		if due > 0 && l.Queued() > 0 {
			b.queueClock(l, due)
		}
		l.Flush()
	}
}

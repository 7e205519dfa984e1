package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms/internal/engine/outbox"
)

// This file sends a room's output. All of it passes through the room's outbox, so that one place enforces the lease and the
// journal.

type (
	outputBox = outbox.Box[*port]
	outItem   = outbox.Item[*port]
)

// share ends a batch by encoding the shared state. Call it before each emit or flush that may follow new output.
func (r *room) share(now time.Time) {
	r.actor.Share(now)
	r.out.EndBatch()
}

// emit waits for a valid lease, and then sends the output whose journal entries are durable. After an error the
// instance ends. The output stays in the outbox, because a room that is stopped may send more, which builds on it.
func (r *room) emit(ctx context.Context) error {
	n := r.out.Sendable(r.save.Released())
	if n == 0 {
		return nil
	}
	if err := r.host.lease.AwaitValid(ctx); err != nil {
		return err
	}
	if !r.awaitsVerdict() {
		r.flushSome(n)
	}
	return nil
}

// flush sends everything in the outbox.
func (r *room) flush() {
	if n := r.out.Len(); n > 0 {
		r.flushSome(n)
	}
}

// flushSome sends the first n items. A room that is responding to an event writes to one link itself, which lowers
// latency. Otherwise the links' goroutines write, which batches the output of rooms that tick together.
func (r *room) flushSome(n int) {
	fault.Point("output.before-send")
	items := r.out.Items()[:n]
	bytes, outputs := 0, 0
	var own conn
	if r.in.answers {
		own, r.in.answers = items[0].Port.link, false
	}
	for i := range items {
		it := &items[i]
		body := r.out.Body(it)
		if !it.Port.down {
			r.send(it.Port, it.Kind, body, it.Port.link == own)
			r.out.Delivered += uint64(r.actor.Roster().Out.ClientBytes(it.Port, it.Kind, body))
		}
		if it.Kind == peer.KindOutput {
			outputs++
		}
		bytes += len(body)
	}
	if own != nil {
		own.Flush()
	}
	releaseReserves(items)
	r.out.Sent += uint64(bytes)
	r.host.metrics.sent(n, outputs, bytes)
	fault.Point("output.sent")
	r.out.Shift(n)
}

// send sends one message. If that fails, later messages would arrive with a gap, so it closes the link. The gateway
// then attaches its members again, and each resumes from its last message.
func (r *room) send(p *port, kind peer.Kind, body []byte, flushes bool) {
	var err error
	if flushes {
		_, err = p.link.Queue(kind, body, nil)
	} else {
		err = p.link.Send(kind, body, nil)
	}
	if err == nil {
		return
	}
	p.down = true
	p.link.Close(fmt.Errorf("send for room %s: %w", r.id, err))
	r.host.metrics.broken.Inc()
}

package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
)

// outbox buffers a room's output during a batch of events. All output passes through emit, so that one place enforces
// the lease and the journal.
type outbox struct {
	items []outItem
	bytes []byte
	ahead []outItem // shared state, to be inserted at begun
	begun int       // index of the batch's first item
	first int       // offset of the batch's first byte
	sent  uint64    // total bytes sent to gateways

	delivered uint64 // bytes for clients since the last step ended
}

type outItem struct {
	port    *port
	kind    peer.Kind
	at, end uint32 // range in outbox.bytes
	after   uint64 // the journal entry that must be stored first
}

// emitAbove is the size at which output is flushed in the middle of a batch. A single handler call may exceed it.
const emitAbove = 256 << 10

func (o *outbox) add(p *port, kind peer.Kind, head, tail []byte, after uint64) {
	o.items = append(o.items, o.pack(p, kind, head, tail, after))
}

func (o *outbox) addAhead(p *port, kind peer.Kind, head, tail []byte, after uint64) {
	o.ahead = append(o.ahead, o.pack(p, kind, head, tail, after))
}

func (o *outbox) pack(p *port, kind peer.Kind, head, tail []byte, after uint64) outItem {
	at := uint32(len(o.bytes))
	o.bytes = append(append(o.bytes, head...), tail...)
	return outItem{p, kind, at, uint32(len(o.bytes)), after}
}

// endBatch inserts the batch's shared state before its messages.
func (o *outbox) endBatch() {
	if len(o.ahead) > 0 {
		o.items = slices.Insert(o.items, o.begun, o.ahead...)
		clear(o.ahead)
		o.ahead = o.ahead[:0]
	}
	o.begun, o.first = len(o.items), len(o.bytes)
}

// Bytes returns the size of the output that has not been sent.
func (o *outbox) Bytes() int { return len(o.bytes) }

// grown returns the bytes of output in the current batch.
func (o *outbox) grown() int { return len(o.bytes) - o.first }

func (o *outbox) reset() {
	clear(o.items)
	clear(o.ahead)
	o.items, o.ahead, o.bytes, o.begun = o.items[:0], o.ahead[:0], o.bytes[:0], 0
	o.first = 0
	if cap(o.bytes) > 2*emitAbove {
		o.bytes = nil
	}
}

// shrink frees the buffers if they are empty.
func (o *outbox) shrink() {
	if len(o.items)+len(o.ahead) == 0 {
		*o = outbox{sent: o.sent, delivered: o.delivered}
	}
}

// sendable counts the items that may be sent when the journal is durable up to stored. Items' dependencies never
// decrease, so order is preserved.
func (o *outbox) sendable(stored uint64) int {
	n := 0
	for n < len(o.items) && o.items[n].after <= stored {
		n++
	}
	return n
}

// shift removes the first n items.
func (o *outbox) shift(n int) {
	if n == len(o.items) {
		o.reset()
		return
	}
	rest := copy(o.items, o.items[n:])
	clear(o.items[rest:])
	o.items, o.begun = o.items[:rest], max(0, o.begun-n)
	at := uint32(len(o.bytes)) // shared state is sent first, but its bytes come last
	for i := range o.items {
		at = min(at, o.items[i].at)
	}
	o.bytes = append(o.bytes[:0], o.bytes[at:]...)
	o.first = max(0, o.first-int(at))
	for i := range o.items {
		o.items[i].at -= at
		o.items[i].end -= at
	}
}

// Open releases all items from their dependency on the journal.
func (o *outbox) Open() {
	for i := range o.items {
		o.items[i].after = 0
	}
}

// share ends a batch by encoding the shared state. Call it before each emit or flush that may follow new output.
func (r *room) share(now time.Time) {
	r.actor.Share(now)
	r.out.endBatch()
}

// emit waits for a valid lease, and then sends the output whose journal entries are durable. After an error the
// instance ends. The output stays in the outbox, because a room that is stopped may send more, which builds on it.
func (r *room) emit(ctx context.Context) error {
	n := r.out.sendable(r.save.Released())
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
	if n := len(r.out.items); n > 0 {
		r.flushSome(n)
	}
}

// flushSome sends the first n items. A room that is responding to an event writes to one link itself, which lowers
// latency. Otherwise the links' goroutines write, which batches the output of rooms that tick together.
func (r *room) flushSome(n int) {
	fault.Point("output.before-send")
	bytes, outputs := 0, 0
	var own conn
	if r.in.answers {
		own, r.in.answers = r.out.items[0].port.link, false
	}
	for _, it := range r.out.items[:n] {
		if !it.port.down {
			r.send(it.port, it.kind, r.out.bytes[it.at:it.end], it.port.link == own)
			r.out.delivered += uint64(r.actor.ClientBytes(it.port, it.kind, r.out.bytes[it.at:it.end]))
		}
		if it.kind == peer.KindOutput {
			outputs++
		}
		bytes += int(it.end - it.at)
	}
	if own != nil {
		own.Flush()
	}
	releaseReserves(r.out.items[:n])
	r.out.sent += uint64(bytes)
	r.host.metrics.sent(n, outputs, bytes)
	fault.Point("output.sent")
	r.out.shift(n)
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

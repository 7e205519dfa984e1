package socket

import "github.com/limpet-games/limpet/wire"

// Deltas of shared state can be dropped while they are queued. The caller decides when, and gets the client a catch-up state.

// takeAsksLocked reports whether the caller must call Handler.OwedWritten, once it has released the lock. Asking any earlier
// would let the state grow old in the queue.
func (o *Outbox) takeAsksLocked() bool {
	isWritten := (o.emptyLocked() || o.owedSent) && !o.unsentLocked()
	if !o.asks || !isWritten {
		return false
	}
	o.asks, o.owedSent = false, false
	return true
}

// DeltaBytes returns the size of a room's queued deltas.
func (o *Outbox) DeltaBytes(h wire.Handle) (n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.backlog == nil {
		return 0
	}
	for _, f := range o.queue {
		if f != nil && f.class == delta && f.id.handle == h {
			n += len(f.b)
		}
	}
	return n
}

// Fill reports whether the queue is empty, and whether it takes up more than a small part of the outbox.
func (o *Outbox) Fill() (empty, crowded bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.emptyLocked(), o.crowdedLocked()
}

// DropDeltas drops a room's deltas that are queued for a slow client behind the last catch-up state, and puts an Owed
// frame in their place. waits reports that state was queued, and left that the next delta must be dropped too.
func (o *Outbox) DropDeltas(h wire.Handle) (waits, left bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sealed || o.backlog == nil {
		return false, false
	}
	at := -1
	for i := len(o.queue) - 1; i >= 0; i-- {
		f := o.queue[i]
		if f == nil || f.id.handle != h || f.class != delta && f.class != catchUp || i == 0 && o.off > 0 {
			continue
		}
		if waits = true; !o.congestedLocked() || f.class == catchUp {
			break
		}
		o.drops().State.Inc()
		o.dropLocked(i)
		at = i
	}
	if !waits || !o.congestedLocked() {
		return waits, false
	}
	f := Encode(wire.Owed{Handle: h})
	f.Count(o.c.srv.metrics, 1)
	o.pushLocked(f)
	if last := len(o.queue) - 1; at >= 0 {
		o.queue[at], o.queue[last] = f, nil
		o.queue = o.queue[:last]
	}
	f.Release()
	o.asks = true
	return true, true
}

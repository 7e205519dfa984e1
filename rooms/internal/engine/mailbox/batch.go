package mailbox

import (
	"maps"
	"time"
)

// Batch holds the events that a room takes in one step.
type Batch[E any, S comparable] struct {
	Entries []Entry[E]
	bytes   []byte         // payloads
	dropped map[S]struct{} // senders of inputs that were dropped
}

// Entry is an event in a batch.
type Entry[E any] struct {
	Event   E
	at, end uint32 // the payload's range in Batch.bytes
}

func (t *Batch[E, S]) add(ev *E, payload []byte) {
	at := uint32(len(t.bytes))
	t.bytes = append(t.bytes, payload...)
	t.Entries = append(t.Entries, Entry[E]{*ev, at, uint32(len(t.bytes))})
}

// Payload returns the payload of one of the batch's entries. It is valid until the batch is reused.
func (t *Batch[E, S]) Payload(e *Entry[E]) []byte { return t.bytes[e.at:e.end] }

// Bytes returns the size of all payloads.
func (t *Batch[E, S]) Bytes() int { return len(t.bytes) }

// Dropped returns the number of senders whose inputs did not fit.
func (t *Batch[E, S]) Dropped() int { return len(t.dropped) }

// Buffer capacities that a quiet box may keep.
const (
	keepBytes  = 16 << 10
	keepEvents = 256
)

// reset empties a batch for reuse, and frees buffers that are much larger than their last use.
func (t *Batch[E, S]) reset() {
	if cap(t.bytes) > keepBytes && len(t.bytes) < cap(t.bytes)/4 {
		t.bytes = nil
	}
	if cap(t.Entries) > keepEvents && len(t.Entries) < cap(t.Entries)/4 {
		t.Entries = nil
	}
	clear(t.Entries) // they refer to attaches and ports
	t.Entries, t.bytes, t.dropped = t.Entries[:0], t.bytes[:0], nil
}

// resendPause is the delay between the first dropped input and the request to resend. It lets the room catch up, and is
// long enough that the room does not suppress the request as a duplicate.
const resendPause = 250 * time.Millisecond

// Resends decides when to ask for the inputs that a full box has dropped. The zero value has none.
type Resends[E any, S comparable] struct {
	pending *pendingResends[S] // nil in most rooms
}

type pendingResends[S comparable] struct {
	from map[S]struct{}
	at   time.Time
}

// After adds the senders whose inputs did not fit into a batch, and returns those to ask now.
func (r *Resends[E, S]) After(now time.Time, t *Batch[E, S]) map[S]struct{} {
	switch {
	case r.pending != nil:
		maps.Copy(r.pending.from, t.dropped)
	case t.dropped != nil:
		r.pending = &pendingResends[S]{t.dropped, now.Add(resendPause)}
	}
	due := r.pending
	if due == nil || now.Before(due.at) {
		return nil
	}
	r.pending = nil
	return due.from
}

// Next returns when After must be called, or zero if no sender waits.
func (r *Resends[E, S]) Next() time.Time {
	if r.pending == nil {
		return time.Time{}
	}
	return r.pending.at
}

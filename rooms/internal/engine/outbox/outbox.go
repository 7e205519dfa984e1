// Package outbox holds a room's output until it may be sent: to the end of a batch of events, and until the journal has what
// it depends on.
//
// These invariants hold:
//
//  1. Output leaves in order, except that shared state goes ahead of the other messages of its batch.
//  2. Nothing is [Box.Sendable] before its journal entry, or before earlier output, unless the box was opened.
package outbox

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
)

// flushAbove is the size at which output is flushed in the middle of a batch. A single handler call may exceed it.
const flushAbove = 256 << 10

// Box buffers the output of one room, for ports of type P. The zero value is empty. The room's loop owns it.
type Box[P any] struct {
	items []Item[P]
	bytes []byte
	ahead []Item[P] // shared state, to be inserted at begun
	begun int       // index of the batch's first item
	first int       // offset of the batch's first byte

	// Counters of the box's owner.
	Sent      uint64 // total bytes sent to gateways
	Delivered uint64 // bytes for clients since the last step ended
}

// Item is one message.
type Item[P any] struct {
	Port    P
	Kind    peer.Kind
	at, end uint32 // range in Box.bytes
	After   uint64 // the journal entry that must be stored first
}

// Add copies a message, which waits for the journal entry after.
func (o *Box[P]) Add(p P, kind peer.Kind, head, tail []byte, after uint64) {
	o.items = append(o.items, o.pack(p, kind, head, tail, after))
}

// AddAhead is like Add, for shared state.
func (o *Box[P]) AddAhead(p P, kind peer.Kind, head, tail []byte, after uint64) {
	o.ahead = append(o.ahead, o.pack(p, kind, head, tail, after))
}

func (o *Box[P]) pack(p P, kind peer.Kind, head, tail []byte, after uint64) Item[P] {
	at := uint32(len(o.bytes))
	o.bytes = append(append(o.bytes, head...), tail...)
	return Item[P]{p, kind, at, uint32(len(o.bytes)), after}
}

// EndBatch inserts the batch's shared state before its messages.
func (o *Box[P]) EndBatch() {
	if len(o.ahead) > 0 {
		o.items = slices.Insert(o.items, o.begun, o.ahead...)
		clear(o.ahead)
		o.ahead = o.ahead[:0]
	}
	o.begun, o.first = len(o.items), len(o.bytes)
}

// Full reports whether the current batch has so much output that it should end.
func (o *Box[P]) Full() bool { return len(o.bytes)-o.first > flushAbove }

// Len counts the messages, without the shared state of the current batch.
func (o *Box[P]) Len() int { return len(o.items) }

// Bytes returns the size of all output in the box.
func (o *Box[P]) Bytes() int { return len(o.bytes) }

// Items returns the messages that Len counts. They are valid until the box changes.
func (o *Box[P]) Items() []Item[P] { return o.items }

// Body returns the bytes of one of the Items.
func (o *Box[P]) Body(it *Item[P]) []byte { return o.bytes[it.at:it.end] }

// Sendable counts the items that may be sent when the journal is durable up to stored.
func (o *Box[P]) Sendable(stored uint64) int {
	n := 0
	for n < len(o.items) && o.items[n].After <= stored {
		n++
	}
	return n
}

// Shift removes the first n items.
func (o *Box[P]) Shift(n int) {
	if n == len(o.items) {
		o.Reset()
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
func (o *Box[P]) Open() {
	for i := range o.items {
		o.items[i].After = 0
	}
}

// Reset drops all output.
func (o *Box[P]) Reset() {
	clear(o.items)
	clear(o.ahead)
	o.items, o.ahead, o.bytes = o.items[:0], o.ahead[:0], o.bytes[:0]
	o.begun, o.first = 0, 0
	if cap(o.bytes) > 2*flushAbove {
		o.bytes = nil
	}
}

// Shrink frees the buffers if they are empty.
func (o *Box[P]) Shrink() {
	if len(o.items)+len(o.ahead) == 0 {
		*o = Box[P]{Sent: o.Sent, Delivered: o.Delivered}
	}
}

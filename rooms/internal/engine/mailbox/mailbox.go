// Package mailbox wakes a room: for its events, which a [Box] queues, and for its deadlines, which a [Timer] keeps.
//
// A room has no goroutine between its steps. It rests in its box, which puts it into the run queue when it is woken. These
// invariants hold:
//
//  1. Events are taken in the order in which they were put. Only the host's own events overtake the others.
//  2. Inputs, packets and control events have separate limits, so a flood of one never blocks the others.
//  3. No event is dropped silently: its caller gets a [Result], and the room learns who must resend inputs.
//  4. No wake-up is lost, and the room is in the run queue at most once.
package mailbox

import (
	"sync"

	"github.com/limpet-games/limpet/rooms/internal/engine/runqueue"
)

// Limits on the packets in a box. Further ones are dropped, and retransmitted.
const (
	MaxPackets     = 8192
	MaxPacketBytes = 4 << 20
)

// Result is the result of putting an event into a box.
type Result uint8

// The results.
const (
	Queued  Result = iota
	Dropped        // the box is full; the room will ask the sender to resend
	Overrun        // the box is full, and the event cannot be resent
	Gone           // the instance has ended
)

// Queue runs the rooms that are woken.
type Queue interface {
	Add(runqueue.Job, runqueue.Lane)
}

// Box queues a room's events of type E. S identifies a sender of inputs. Its methods are safe for concurrent use.
//
// If a Put method returns true for wake, the caller must call Wake, immediately or after further puts. Only one caller per
// batch gets true.
type Box[E any, S comparable] struct {
	maxInputs, maxBytes, maxControls int
	queue                            Queue

	mu                                     sync.Mutex
	next                                   Batch[E, S]
	inputs, controls, packets, packetBytes int32
	internal                               []E // the host's own events

	inputsWait bool // they do not wake the room, which handles them at its next tick
	woken      bool // a caller of a Put method is already responsible for waking the room
	closed     bool
	signaled   bool // the room must take another step

	resting runqueue.Job  // nil while the room is running or in the run queue
	waiter  chan struct{} // capacity 1; nil until the room has had to wait in a step
}

// New returns the box of a room with up to so many members. It takes so many inputs, with so many bytes together.
func New[E any, S comparable](q Queue, inputs, bytes, members int) *Box[E, S] {
	return &Box[E, S]{
		queue: q, maxInputs: inputs, maxBytes: bytes,
		maxControls: max(1024, 4*members), // all members may join and leave simultaneously
	}
}

// Limits returns the number of inputs that the box takes, and their bytes.
func (b *Box[E, S]) Limits() (inputs, bytes int) { return b.maxInputs, b.maxBytes }

// PutInput queues an event that can be resent or may be lost, and copies payload. mayWait means that it need not wake a
// room that lets its inputs wait.
func (b *Box[E, S]) PutInput(ev *E, from S, payload []byte, mayWait bool) (_ Result, wake bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.closed:
		return Gone, false
	case int(b.inputs) >= b.maxInputs || len(b.next.bytes)+len(payload) > b.maxBytes:
		return b.dropLocked(from)
	}
	b.inputs++
	b.next.add(ev, payload)
	halfFull := 2*int(b.inputs) > b.maxInputs || 2*len(b.next.bytes) > b.maxBytes
	return Queued, b.wakesLocked(!mayWait || !b.inputsWait || halfFull)
}

// dropLocked records the sender of a dropped input, once.
func (b *Box[E, S]) dropLocked(from S) (_ Result, wake bool) {
	if b.next.dropped == nil {
		b.next.dropped = map[S]struct{}{}
	}
	if _, known := b.next.dropped[from]; !known && len(b.next.dropped) >= b.maxControls {
		return Overrun, false
	}
	b.next.dropped[from] = struct{}{}
	return Dropped, b.wakesLocked(true)
}

// PutControl queues an event such as an attach.
func (b *Box[E, S]) PutControl(ev E) (_ Result, wake bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed && int(b.controls) >= b.maxControls {
		return Overrun, false
	}
	b.controls++
	return b.putLocked(&ev)
}

// PutPacket queues the event for a packet of the given size from another room.
func (b *Box[E, S]) PutPacket(ev E, size int) (_ Result, wake bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed && (b.packets >= MaxPackets || int(b.packetBytes)+size > MaxPacketBytes) {
		return Overrun, false
	}
	b.packets, b.packetBytes = b.packets+1, b.packetBytes+int32(size)
	return b.putLocked(&ev)
}

// PutAlways queues an event however full the box is. The caller must bound such events, for example to one per port.
func (b *Box[E, S]) PutAlways(ev E) (_ Result, wake bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.putLocked(&ev)
}

func (b *Box[E, S]) putLocked(ev *E) (_ Result, wake bool) {
	if b.closed {
		return Gone, false
	}
	b.next.add(ev, nil)
	return Queued, b.wakesLocked(true)
}

// wakesLocked returns true at most once per batch.
func (b *Box[E, S]) wakesLocked(now bool) bool {
	now = now && !b.woken
	b.woken = b.woken || now
	return now
}

// Post queues one of the host's own events, and wakes the room. The room handles these first, even while it is paused. The
// caller must bound them.
func (b *Box[E, S]) Post(ev E) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed {
		b.internal = append(b.internal, ev)
	}
	b.wakeLocked()
}

// TakePosted returns the host's own events, and reuses the given slice.
func (b *Box[E, S]) TakePosted(used []E) []E {
	clear(used)
	b.mu.Lock()
	defer b.mu.Unlock()
	used, b.internal = b.internal, used[:0]
	return used
}

// Take returns the queued events, and reuses the previous batch's buffers.
func (b *Box[E, S]) Take(used Batch[E, S]) Batch[E, S] {
	used.reset()
	b.mu.Lock()
	defer b.mu.Unlock()
	used, b.next = b.next, used
	b.inputs, b.controls, b.packets, b.packetBytes = 0, 0, 0, 0
	b.woken = false
	return used
}

// Len counts the queued events.
func (b *Box[E, S]) Len() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.next.Entries)
}

// LetInputsWait sets whether inputs may wait for the room's next tick.
func (b *Box[E, S]) LetInputsWait(wait bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inputsWait = wait
	if b.wakesLocked(!wait && len(b.next.Entries) > 0) {
		b.wakeLocked()
	}
}

// CanWait reports whether all queued events may wait for the room's next tick.
func (b *Box[E, S]) CanWait() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.inputsWait && !b.woken
}

// Shrink frees the buffers, unless they have events.
func (b *Box[E, S]) Shrink() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.next.Entries)+len(b.next.dropped)+len(b.internal) == 0 {
		b.next, b.internal = Batch[E, S]{}, nil
	}
}

// Close rejects all further events, and returns the queued ones.
func (b *Box[E, S]) Close() Batch[E, S] {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	left := b.next
	b.next = Batch[E, S]{}
	return left
}

// CloseIfEmpty closes the box unless events are queued, and reports whether it has.
func (b *Box[E, S]) CloseIfEmpty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.next.Entries)+len(b.internal) > 0 {
		return false
	}
	b.closed = true
	return true
}

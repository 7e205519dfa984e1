package engine

import (
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/engine/runqueue"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// event is an entry in a room's mailbox. Most events are inputs, so the type fits into a cache line.
type event struct {
	kind       eventKind
	timed      bool   // a view time precedes the payload
	displaced  bool   // of a detach: see peer.IsDisplaced
	silent     bool   // of a detach: see peer.IsSilent
	at, end    uint32 // the payload's range in eventBatch.bytes
	port       *port
	who        peer.Who
	n          wire.Input // number of an input or leave; start of a skip; nonce of an echo
	*eventData            // nil if the kind has none
}

// eventData is the payload of an event other than an input. The host's own events always have one.
type eventData struct {
	to       wire.Input // end of a skip; for a request, the last one whose response the client has
	attach   *peer.Attach
	floor    wire.Epoch // reclaim
	grant    *grant     // reclaimed
	err      error      // saved, closed, reclaimed
	move     *departure
	command  *roomCommand
	handover *handoverRun
	reserve  *reserveRequest
	result   actor.Result // of outside work
	packet   *mail.Packet
	reports  *[]rollcall.Member
	arrived  *time.Time // ages, and an attach with a Silence
}

// input returns the frame of an event that has an input number.
func (ev *event) input(payload []byte) backlog.Input {
	in := backlog.Input{Port: ev.port, Who: ev.who, N: ev.n, Payload: payload}
	if ev.timed {
		in.View, in.Payload = peer.CutView(payload)
	}
	switch ev.kind {
	case evRequest:
		in.Kind, in.To = backlog.Request, ev.to
	case evSkip:
		in.Kind, in.To = backlog.Skip, ev.to
	case evLeave:
		in.Kind = backlog.Leave
	}
	return in
}

type eventKind uint8

const (
	evAttach eventKind = iota
	evInput
	evRequest // an input that expects a response
	evSkip
	evLeave
	evDetach
	evEcho        // the response to a probe
	evBehind      // the member needs a full state
	evPortDown    // the gateway released the handle, or its link closed
	evPortAway    // the gateway is in a handover
	evSaved       // result of a checkpoint
	evClosed      // result of a tombstone
	evReclaim     // the store lost the room, or an epoch that a caller saw
	evFenced      // another claim holds the room
	evReclaimed   // result of the claim that evReclaim started
	evSaveAgain   // the store lost data, of any room
	evMove        // migrate to another host
	evCommand     // see Command
	evHandOver    // hand over to the host's next process
	evReserve     // a seat reservation
	evTransferred // result of a transfer to another room
	evTargetFound // result of a target request
	evPacket      // from another room
	evAdmitted    // result of the admit function
	evRollCall    // result of a roll call
	evAges        // of the inputs that a client resends
	eventKinds
)

// eventNames are labels of limpet_room_events_total, so they stay when constants are renamed.
var eventNames = [eventKinds]string{
	evAttach: "attach", evInput: "input", evRequest: "request", evSkip: "skip", evLeave: "leave",
	evDetach: "detach", evBehind: "behind", evPortDown: "port_down", evPortAway: "port_away",
	evSaved: "saved", evClosed: "closed", evReclaim: "reclaim", evFenced: "fenced", evReclaimed: "reclaimed",
	evSaveAgain: "save_again", evMove: "move", evCommand: "act", evHandOver: "hand_over",
	evReserve: "reserve", evTransferred: "led", evTargetFound: "target_found", evPacket: "packet",
	evAdmitted: "admitted",
	evEcho:     "echo",
	evRollCall: "roll_call",
	evAges:     "ages",
}

// putResult is the result of mailbox.put.
type putResult uint8

const (
	queued  putResult = iota
	dropped           // the mailbox is full; the loop will ask the sender to resend
	overrun           // the mailbox is full, and the event cannot be resent
	gone              // the instance has ended
)

// mailbox queues a room's events in order. Inputs and control events have separate limits, so a flood of one never
// blocks the other. It always accepts one evPortDown or evPortAway per port, and the host's own events, of which there
// is at most one per kind plus the commands, which their callers limit.
type mailbox struct {
	maxInputs, maxBytes, maxControls int

	mu          sync.Mutex
	next        eventBatch
	inputs      int
	controls    int
	packets     int
	packetBytes int
	inputsWait  bool    // they do not wake the room, which handles them at its next tick
	woken       bool    // a caller of put is already responsible for waking the room
	internal    []event // the host's own events
	closed      bool

	signaled bool          // the room must take another step
	resting  *room         // nil while the room is running or in the run queue
	waiter   chan struct{} // capacity 1; nil until the room has had to wait in a step
}

// eventBatch holds the events that the loop takes in one step.
type eventBatch struct {
	events      []event
	bytes       []byte                     // payloads
	droppedFrom map[droppedSender]struct{} // senders of inputs that were dropped
}

// droppedSender is a member that must resend inputs.
type droppedSender struct {
	port *port
	who  peer.Who
}

func newMailbox(inputs, bytes, members int) *mailbox {
	return &mailbox{
		maxInputs: inputs, maxBytes: bytes,
		maxControls: max(1024, 4*members), // all members may join and leave simultaneously
	}
}

// put queues an event and copies payload. If wake is true, the caller must wake the room, immediately or after further
// puts. Only one caller per batch gets true.
func (b *mailbox) put(ev event, payload []byte) (v putResult, wake bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return gone, false
	}
	if v := b.countLocked(ev, len(payload)); v != queued {
		return v, b.wakesLocked(v == dropped)
	}
	ev.at = uint32(len(b.next.bytes))
	b.next.bytes = append(b.next.bytes, payload...)
	ev.end = uint32(len(b.next.bytes))
	b.next.events = append(b.next.events, ev)
	mayWait := b.inputsWait && ev.kind == evInput && !ev.timed
	halfFull := 2*b.inputs > b.maxInputs || 2*len(b.next.bytes) > b.maxBytes
	return queued, b.wakesLocked(!mayWait || halfFull)
}

// wakesLocked returns true at most once per batch.
func (b *mailbox) wakesLocked(now bool) bool {
	now = now && !b.woken
	b.woken = b.woken || now
	return now
}

// countLocked counts an event unless the mailbox is full. Inputs, requests, skips and leaves are numbered, so they can
// be resent, and echoes and ages may be lost. Packets have limits of their own. All others are control events.
func (b *mailbox) countLocked(ev event, size int) putResult {
	switch ev.kind {
	case evPortDown, evPortAway, evAdmitted: // one per port or application
	case evInput, evRequest, evSkip, evLeave, evEcho, evAges:
		if b.inputs >= b.maxInputs || len(b.next.bytes)+size > b.maxBytes {
			return b.dropLocked(droppedSender{ev.port, ev.who})
		}
		b.inputs++
	case evPacket:
		size = ev.packet.Size()
		if b.packets >= maxPackets || b.packetBytes+size > maxPacketBytes {
			return overrun
		}
		b.packets, b.packetBytes = b.packets+1, b.packetBytes+size
	default:
		if b.controls >= b.maxControls {
			return overrun
		}
		b.controls++
	}
	return queued
}

// dropLocked records the sender of a dropped input, once.
func (b *mailbox) dropLocked(l droppedSender) putResult {
	if b.next.droppedFrom == nil {
		b.next.droppedFrom = map[droppedSender]struct{}{}
	}
	if _, known := b.next.droppedFrom[l]; !known && len(b.next.droppedFrom) >= b.maxControls {
		return overrun
	}
	b.next.droppedFrom[l] = struct{}{}
	return dropped
}

// putInternal queues one of the host's own events. The room handles these first, even while it is paused.
func (b *mailbox) putInternal(ev event) {
	if ev.eventData == nil {
		ev.eventData = new(eventData)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed {
		b.internal = append(b.internal, ev)
	}
	b.wakeLocked()
}

// takeInternal returns the queued internal events, and reuses the given slice.
func (b *mailbox) takeInternal(used []event) []event {
	clear(used)
	b.mu.Lock()
	defer b.mu.Unlock()
	used, b.internal = b.internal, used[:0]
	return used
}

// wake makes the room check its mailbox. It never blocks.
func (b *mailbox) wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wakeLocked()
}

func (b *mailbox) wakeLocked() {
	b.signaled = true
	b.resumeLocked()
}

// resume makes the room look at its timer.
func (b *mailbox) resume() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.resumeLocked()
}

func (b *mailbox) resumeLocked() {
	if r := b.resting; r != nil {
		b.resting = nil
		r.host.table.queue.Add(r, b.laneLocked())
		return
	}
	select {
	case b.waiter <- struct{}{}:
	default:
	}
}

func (b *mailbox) laneLocked() runqueue.Lane {
	if b.signaled {
		return runqueue.Events
	}
	return runqueue.Timers
}

// takeSignal reports whether the room was woken since the last call.
func (b *mailbox) takeSignal() (signaled bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	signaled, b.signaled = b.signaled, false
	return signaled
}

// rest leaves the room to the run queue. The caller must not touch it again.
func (b *mailbox) rest(r *room) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.resting = r; b.signaled || r.timer.rung.Load() {
		b.resumeLocked()
	}
}

// ready returns a channel for a room that waits without resting. It receives after every later wake or resume, and may do so
// without one.
func (b *mailbox) ready() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiter == nil {
		b.waiter = make(chan struct{}, 1)
		b.waiter <- struct{}{}
	}
	return b.waiter
}

// shrink frees the buffers, unless they have events.
func (b *mailbox) shrink() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.next.events)+len(b.next.droppedFrom)+len(b.internal) == 0 {
		b.next, b.internal = eventBatch{}, nil
	}
}

// take returns the queued events, and reuses the previous batch's buffers.
func (b *mailbox) take(used eventBatch) eventBatch {
	used.reset()
	b.mu.Lock()
	defer b.mu.Unlock()
	used, b.next = b.next, used
	b.inputs, b.controls, b.packets, b.packetBytes = 0, 0, 0, 0
	b.woken = false
	return used
}

// letInputsWait sets whether inputs may wait for the room's next tick.
func (b *mailbox) letInputsWait(wait bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inputsWait = wait
	if b.wakesLocked(!wait && len(b.next.events) > 0) {
		b.wakeLocked()
	}
}

// canWait reports whether all queued events may wait for the room's next tick.
func (b *mailbox) canWait() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.inputsWait && !b.woken
}

// Buffer capacities that a quiet mailbox may keep.
const (
	keepBytes  = 16 << 10
	keepEvents = 256
)

// reset empties a batch for reuse, and frees buffers that are much larger than their last use.
func (t *eventBatch) reset() {
	if cap(t.bytes) > keepBytes && len(t.bytes) < cap(t.bytes)/4 {
		t.bytes = nil
	}
	if cap(t.events) > keepEvents && len(t.events) < cap(t.events)/4 {
		t.events = nil
	}
	clear(t.events) // they refer to attaches and ports
	t.events, t.bytes, t.droppedFrom = t.events[:0], t.bytes[:0], nil
}

// close rejects all further events, and returns the queued ones.
func (b *mailbox) close() eventBatch {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	left := b.next
	b.next = eventBatch{}
	return left
}

// closeIfEmpty closes the mailbox unless events are queued.
func (b *mailbox) closeIfEmpty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.next.events)+len(b.internal) > 0 {
		return false
	}
	b.closed = true
	return true
}

// waiting counts the queued events.
func (b *mailbox) waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.next.events)
}

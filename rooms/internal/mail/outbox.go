package mail

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// maxOutboxBytes limits the data of the messages that have no outcome. One lane may use half of that, and half of
// rooms.MaxOutbox, so that an unreachable target does not block the others.
const maxOutboxBytes = 256 << 10

const (
	minRetry, maxRetry = 250 * time.Millisecond, 5 * time.Second // without a response
	minResend          = 2 * time.Millisecond                    // after a response that calls for another attempt
	maxHeldRetry       = 400 * time.Millisecond                  // two attempts find a room within its shortest stay
	minProbe, maxProbe = 5 * time.Second, time.Minute            // of a target that has deferred outcomes
	stuckAfter         = 5 * time.Second                         // without an outcome, until a lane no longer counts against the others
	releaseAfter       = time.Second                             // without messages, until a lane is released
)

// outbox holds the messages that have no outcome yet.
type outbox struct {
	lanes   map[wire.RoomID]*lane
	count   int // of messages
	bytes   int
	pending int // messages that are not acknowledged
	parked  int // lanes that only wait for deferred outcomes

	touched []*lane // changed since the last Mark
	ready   []*lane // may have something to transmit
	slowest *lane   // had waited longest at the last sweep; may be nil

	young []Address // the targets of released lanes that accept only bound attempts, oldest first
}

// maxYoung limits outbox.young.
const maxYoung = 64

// lane holds the messages for one room name.
type lane struct {
	room    wire.RoomID
	pending []Message // not acknowledged, in order
	open    []Message // deferred by the target, in order
	bytes   int

	view, stored laneView
	version      uint64 // of the first Mark that covers all its changes

	sent    int     // pending messages that were transmitted
	attempt Attempt // the last one; its stamp is at least that of any earlier attempt for this room
	heard   uint64  // as last transmitted
	awaited uint64  // the last message that was passed to Await
	renew   int64   // if not 0, nothing is transmitted until a stamp of at least this is stored, and the binding

	scheduled bool // it is in outbox.ready
	retry     bool // the next batch is a retry
	rejected  bool // the target has dropped some of the transmitted messages
	held      bool // one of the two rooms must move to another build; see Held
	confirm   bool // the target is waiting for heard
	release   bool // the target is to be released
	parked    bool // it was released, and only waits for deferred outcomes

	due   time.Time
	since time.Time // of the last progress
	why   string    // the last known reason for the lack of progress
}

// laneView is what a lane knows about its target.
type laneView struct {
	bound wire.Incarnation // 0 if unknown
	last  uint64           // the messages up to this one have outcomes, or are deferred
	heard uint64           // the Seq of the last outcome
}

// Send adds a message to the outbox, or returns rooms.ErrOutboxFull. It copies data. A replay must pass the same time,
// and then gets the same result.
func (b *Box) Send(now time.Time, to wire.RoomID, service Service, data []byte) error {
	o := &b.out
	l := o.lanes[to]
	if l != nil && (len(l.pending)+len(l.open) >= rooms.MaxOutbox/2 || l.bytes+len(data) > maxOutboxBytes/2) || !o.fits(l, len(data), now) {
		return rooms.ErrOutboxFull
	}
	b.state.stamp = max(b.state.stamp, now.UnixMilli())
	if l == nil {
		l = b.lane(to)
		l.view.bound = o.takeYoung(to)
	}
	if len(l.pending) == 0 {
		o.unpark(l)
		l.release, l.due, l.since = false, b.after(minRetry), b.room.Now()
	}
	o.add(l, &l.pending, Message{N: b.Number(), Service: service, Sent: now.UnixMilli(), Data: bytes.Clone(data), Author: b.author})
	b.touchLane(l)
	b.urgent = true
	return nil
}

// Await records that a player waits for the outcome of the message that was just sent to a room. Both rooms are then
// Awaited whenever they have something to store for it. That is only a hint, so it is not saved.
func (b *Box) Await(to wire.RoomID) { b.out.lanes[to].awaited, b.awaited = b.state.last, true }

// isAwaited reports whether a player waits for one of the pending messages.
func (l *lane) isAwaited() bool { return len(l.pending) > 0 && l.pending[0].N <= l.awaited }

// Expect tells the box which incarnation the next message to a room will probably reach. It is only a hint; see keepYoung.
func (b *Box) Expect(to Address) {
	if b.out.lanes[to.Room] == nil {
		b.out.takeYoung(to.Room)
		b.out.keepYoung(to, b.room.Now())
	}
}

// keepYoung remembers a target while it is new, which saves the next lane a round trip and a write to bind to it.
func (o *outbox) keepYoung(to Address, now time.Time) {
	old := func(a Address) bool { return int64(a.Incarnation) < now.Add(-newFor).UnixMilli() }
	if o.young = slices.DeleteFunc(o.young, old); !old(to) {
		o.young = append(o.young[max(0, len(o.young)+1-maxYoung):], to)
	}
}

// takeYoung returns and forgets what keepYoung has remembered of a room, or 0.
func (o *outbox) takeYoung(room wire.RoomID) (bound wire.Incarnation) {
	if i := slices.IndexFunc(o.young, func(a Address) bool { return a.Room == room }); i >= 0 {
		bound = o.young[i].Incarnation
		o.young = slices.Delete(o.young, i, i+1)
	}
	return bound
}

// fits reports whether the outbox has space for a message to l, which may be nil. Stuck lanes count only against each
// other, so the outbox can reach twice its limits.
func (o *outbox) fits(l *lane, size int, now time.Time) bool {
	within := func(count, bytes int) bool { return count < rooms.MaxOutbox && bytes+size <= maxOutboxBytes }
	count, bytes := o.count, o.bytes
	if within(count, bytes) {
		return true
	}
	before := now.Add(-stuckAfter).UnixMilli()
	if l != nil && l.stuck(before) || !within(count-rooms.MaxOutbox, bytes-maxOutboxBytes) {
		return false
	}
	for _, other := range o.lanes {
		if other.stuck(before) {
			if count, bytes = count-len(other.pending)-len(other.open), bytes-other.bytes; within(count, bytes) {
				return true
			}
		}
	}
	return false
}

// stuck reports whether l has a message without an outcome that was sent before a time, in Unix milliseconds.
func (l *lane) stuck(before int64) bool {
	return len(l.pending) > 0 && l.pending[0].Sent < before || len(l.open) > 0 && l.open[0].Sent < before
}

// OfGame reports whether the game has sent m, and not the runtime.
func (m Message) OfGame() bool { return m.Service == Game }

// DropSent forgets the game's messages that have no outcome. Call it before anything is transmitted.
func (b *Box) DropSent() {
	for _, l := range b.sortedLanes() {
		for _, list := range []*[]Message{&l.pending, &l.open} {
			for i, m := range slices.Backward(*list) {
				if m.OfGame() {
					b.out.remove(l, list, i)
				}
			}
		}
		b.touchLane(l)
		b.rest(l)
	}
}

// lane returns the lane for a room, which it creates if necessary.
func (b *Box) lane(room wire.RoomID) *lane {
	l := b.out.lanes[room]
	if l == nil {
		l = &lane{room: room, attempt: Attempt{Stamp: b.state.stamp}, since: b.room.Now()}
		b.out.lanes[room] = l
	}
	return l
}

// add appends m to l.pending or l.open.
func (o *outbox) add(l *lane, list *[]Message, m Message) {
	*list = append(*list, m)
	o.count, o.bytes, l.bytes = o.count+1, o.bytes+len(m.Data), l.bytes+len(m.Data)
	if list == &l.pending {
		o.pending++
	}
}

// remove takes a message from l.pending or l.open.
func (o *outbox) remove(l *lane, list *[]Message, i int) Message {
	m := (*list)[i]
	if i == 0 {
		(*list)[0], *list = Message{}, (*list)[1:]
	} else {
		*list = slices.Delete(*list, i, i+1)
	}
	o.count, o.bytes, l.bytes = o.count-1, o.bytes-len(m.Data), l.bytes-len(m.Data)
	if list == &l.pending {
		o.pending--
		l.sent = max(0, l.sent-1)
	}
	return m
}

// find returns the list and the index of message n, or nil. Of the pending messages, only the first can be found.
func (l *lane) find(n uint64) (list *[]Message, i int) {
	if len(l.pending) > 0 && l.pending[0].N == n {
		return &l.pending, 0
	}
	if i, ok := slices.BinarySearchFunc(l.open, n, func(m Message, n uint64) int { return cmp.Compare(m.N, n) }); ok {
		return &l.open, i
	}
	return nil, 0
}

func (o *outbox) schedule(l *lane) {
	if !l.scheduled {
		l.scheduled, o.ready = true, append(o.ready, l)
	}
}

func (o *outbox) unpark(l *lane) {
	if l.parked {
		l.parked = false
		o.parked--
	}
}

// touchLane includes l in the next Mark.
func (b *Box) touchLane(l *lane) {
	if l.version != b.state.version {
		l.version, b.out.touched = b.state.version, append(b.out.touched, l)
	}
	b.changed = true
}

// hurry asks for l's changes to be stored now.
func (b *Box) hurry(l *lane) {
	if l.version == b.state.version {
		b.urgent, b.awaited = true, b.awaited || l.isAwaited()
	}
}

// resolve applies a Resolved event.
func (b *Box) resolve(from Address, n uint64, code Code) (Message, bool) {
	l := b.out.lanes[from.Room]
	if l == nil {
		return Message{}, false
	}
	list, i := l.find(n)
	if list == nil {
		return Message{}, false
	}
	m := b.out.remove(l, list, i)
	l.held = false
	if code == Deferred && (m.OfGame() || !b.state.closed) {
		b.out.add(l, &l.open, m)
		l.view.bound = from.Incarnation // a replay lacks the binding of a lane that was empty at the checkpoint
	}
	if list == &l.pending || len(l.pending) == 0 {
		l.since, l.why, l.due = b.room.Now(), "", b.after(minRetry)
		if l.rejected {
			b.resendSoon(l, "")
		}
	}
	b.touchLane(l)
	b.rest(l)
	return m, true
}

// bind applies a Bound event.
func (b *Box) bind(to Address, stamp int64) {
	l := b.lane(to.Room)
	if l.view.bound != to.Incarnation {
		l.view, l.heard = laneView{bound: to.Incarnation}, 0
	}
	b.state.stamp = max(b.state.stamp, stamp)
	b.touchLane(l)
	b.rest(l)
}

// rest schedules the release of a lane that has no pending messages.
func (b *Box) rest(l *lane) {
	if len(l.pending) > 0 {
		return
	}
	b.out.unpark(l)
	l.renew, l.rejected, l.due = 0, false, b.after(releaseAfter)
	if b.state.closed || len(b.out.lanes) > 2*rooms.MaxOutbox {
		l.release = true
		b.hurry(l)
	}
}

// maxRetry returns the longest pause between attempts.
func (l *lane) maxRetry() time.Duration {
	if l.held {
		return maxHeldRetry
	}
	return maxRetry
}

// sweepLanes runs the timers of lanes.
func (b *Box) sweepLanes() {
	var due []*lane
	b.out.slowest = nil
	for _, l := range b.out.lanes {
		if l.due.After(b.room.Now()) {
			b.wakeAt(l.due)
		} else {
			due = append(due, l)
		}
		if len(l.pending) > 0 && (b.out.slowest == nil || l.since.Before(b.out.slowest.since)) {
			b.out.slowest = l
		}
	}
	slices.SortFunc(due, compareLanes)
	for _, l := range due {
		if len(l.pending) > 0 {
			l.retry, l.rejected, l.sent = l.retry || l.sent > 0 && !l.rejected, false, 0
		} else {
			l.retry, l.release = l.parked, true
		}
		l.due = b.after(b.backoff(l.since, minRetry, l.maxRetry()))
		b.out.schedule(l)
	}
}

// transmit sends what a lane has to send, as far as it is stored.
func (b *Box) transmit(l *lane) {
	if l.renew != 0 {
		if l.stored.bound != l.view.bound || b.stored.stamp < l.renew {
			return
		}
		l.renew, l.sent = 0, 0
	}
	end := l.sent
	for end < len(l.pending) && l.pending[end].N <= b.stored.last { // rule 1
		end++
	}
	switch {
	case end > l.sent:
		l.attempt = Attempt{Stamp: max(b.stored.stamp, 1), Bound: l.stored.bound, Last: l.pending[end-1].N}
		p := b.batch(l, l.attempt)
		if l.isAwaited() {
			p.Flags |= Hurry
		}
		if p.Messages = slices.Clone(l.pending[l.sent:end]); l.sent > 0 {
			p.Prev = l.pending[l.sent-1].N
		} else if due := b.after(minRetry); due.After(l.due) { // the wait for the store is not the target's
			l.due = due
		}
		l.sent = end
	case l.release && len(l.pending) == 0:
		b.releaseLane(l)
	case l.confirm && l.stored.heard > l.heard:
		b.batch(l, Attempt{Bound: l.stored.bound})
	}
}

// batch queues an empty batch, which confirms what the lane has stored (rule 4).
func (b *Box) batch(l *lane, a Attempt) *Packet {
	known := l.stored
	p := &Packet{From: b.self, To: Address{Room: l.room}, Attempt: a, Last: known.last, Heard: known.heard}
	if l.retry {
		p.Flags = Retry
	}
	l.retry, l.heard, l.confirm = false, known.heard, l.confirm && known.heard < l.view.heard
	b.send = append(b.send, p)
	return p
}

// releaseLane lets the target forget this room, once the lane is stored. If the packet is lost, the target asks again.
func (b *Box) releaseLane(l *lane) {
	if l.version > b.stored.version {
		b.hurry(l)
		return
	}
	if l.view.bound != 0 {
		b.batch(l, Attempt{Stamp: l.attempt.Stamp, Bound: l.view.bound}).Flags |= Release
	}
	b.out.unpark(l)
	if l.release = false; len(l.open) == 0 {
		delete(b.out.lanes, l.room)
		b.out.keepYoung(Address{l.room, l.view.bound}, b.room.Now())
		return
	}
	l.parked, l.due = true, b.after(b.backoff(l.since, minProbe, maxProbe))
	b.out.parked++
}

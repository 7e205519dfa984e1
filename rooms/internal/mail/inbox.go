package mail

import (
	"bytes"
	"slices"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// maxAckBytes limits the outcomes in one packet. Only deferred ones can exceed maxOutcomeBytes.
const maxAckBytes = 1 << 20

const (
	// newFor is how long a new incarnation accepts only attempts that are bound to it. Older ones may have been meant
	// for its predecessor, whose floor it does not know. It is also the clock error that this tolerates.
	newFor = time.Minute
	// forgetAfter is the time from a sender's release until it raises the floor. Meanwhile the attempts that other
	// senders stamped at about the same time arrive, and need no renewal.
	forgetAfter = time.Second
	// fewReleased is the number of released senders that are not worth a wake-up: a later event forgets them.
	fewReleased = 8
	// renewalWait is how long a room waits for a sender to renew an attempt. If it unloaded or was deleted as unused
	// before that, the renewed attempt could be stale again.
	renewalWait = 10 * time.Second

	minRemind, maxRemind = 3 * time.Second, 30 * time.Second // of a sender that has not released its record
)

// inbox holds what a room must remember about its senders.
type inbox struct {
	senders  map[Address]*sender
	floor    int64 // the highest stamp of any forgotten sender
	bytes    int   // of outcomes
	released int   // senders
	late     int   // senders with deferred outcomes to confirm
	archived int   // senders

	stalled, stalledBytes int // senders, and their outcomes
	line                  line

	renewalDue time.Time // zero unless it waits for a renewed attempt

	expiring []expiry  // oldest first
	touched  []*sender // changed since the last Mark
	ready    []*sender // may need an ack
}

type expiry struct {
	*sender
	at time.Time
}

// sender is the record of one incarnation that has sent messages.
type sender struct {
	from     Address
	stamp    int64     // the highest of its attempts, as far as known
	outcomes []Outcome // not confirmed, by Seq; empty replies are omitted unless they were deferred
	bytes    int

	view, stored senderView
	version      uint64 // of the first Mark that covers all its changes
	told         uint64 // the Seq of the last outcome that was transmitted
	late         uint64 // the Seq of the last deferred outcome, until it is confirmed

	scheduled bool // it is in inbox.ready
	retry     bool // the next ack is a reminder
	released  bool
	stalled   bool   // it has not responded for stalledAfter
	archived  string // if not empty, the sender is archived, and this tells operators so

	due   time.Time // of the next reminder; if it is released, when it is forgotten
	since time.Time // of its last change
	turn  time.Time // when it last began to count toward maxSenders
}

// senderView is what a sender can be told.
type senderView struct {
	last uint64 // the last message accepted
	seq  uint64 // of the last outcome
}

// handleBatch handles a sender's batch.
func (b *Box) handleBatch(p *Packet) {
	if !b.handleConfirmation(p) {
		return
	}
	var last uint64
	if s := b.in.senders[p.From]; s != nil {
		last = s.view.last
	}
	news := p.Messages
	for len(news) > 0 && news[0].N <= last {
		news = news[1:]
	}
	var flags Flags
	var reason string
	switch {
	case len(news) == 0, b.state.closed:
	case !b.isFresh(p.Attempt):
		flags, b.in.renewalDue = Stale, b.after(renewalWait)
	case p.Prev > last: // rule 3
	default:
		for i := 0; i < len(news) && !b.state.closed && flags == 0; i++ {
			var e Event
			e, flags, reason = b.screen(p, news[i:])
			if flags == 0 && !b.room.Commit(e) {
				return
			}
			b.awaited = b.awaited || (flags == 0 && p.Is(Hurry))
		}
	}
	// A sender that has released this incarnation only checks that it exists. An ack would start it again if it has unloaded.
	asks := p.Is(Retry) && (!p.Is(Release) || p.Attempt.Bound != b.self.Incarnation)
	if flags != 0 || asks || len(news) < len(p.Messages) || len(news) > 0 && b.stored.closed {
		ack := b.ack(p.From, flags, 0)
		ack.Attempt, ack.Reason = p.Attempt, reason
	}
}

// handleConfirmation drops what a batch's sender no longer needs. It returns false if the room has failed.
func (b *Box) handleConfirmation(p *Packet) bool {
	s := b.in.senders[p.From]
	if s == nil || s.released || p.Attempt.Bound != b.self.Incarnation {
		return true
	}
	if len(s.outcomes) > 0 && s.outcomes[0].Seq <= p.Heard && !b.room.Commit(Event{Kind: Confirmed, Peer: p.From, N: p.Heard}) {
		return false
	}
	// A batch with messages has the latest stamp, like a release.
	releases := p.Is(Release) || len(p.Messages) > 0 && b.turnIsOver(s)
	if releases && s.view.last <= p.Last && len(s.outcomes) == 0 {
		return b.room.Commit(Event{Kind: Released, Peer: p.From, Stamp: p.Attempt.Stamp})
	}
	return true
}

// isFresh reports whether an attempt cannot be a duplicate of one that this room, or an earlier one of its name, has
// forgotten (rule 5). An incarnation is the store's time at its creation.
func (b *Box) isFresh(a Attempt) bool {
	bound := a.Bound == b.self.Incarnation || a.Bound == 0 && a.Stamp > int64(b.self.Incarnation)+newFor.Milliseconds()
	return bound && a.Stamp > b.in.floor
}

// screen returns the event for the first of the next messages of p, or the flags and the reason of an ack that postpones it.
func (b *Box) screen(p *Packet, next []Message) (Event, Flags, string) {
	m := &next[0]
	e := Event{Kind: Received, Peer: p.From, N: m.N, Stamp: p.Attempt.Stamp, Service: m.Service, Data: m.Data}
	if !b.admit(p.From) {
		return e, Busy, b.in.blame(b.self)
	}
	gate, ok := b.room.(Gate)
	if !ok {
		return e, 0, ""
	}
	e, held := gate.ScreenMessage(p, m, e)
	switch {
	case held != "":
		b.in.renewalDue = b.after(renewalWait) // a room that unloads cannot move
		return e, Busy | Held, wire.Clip(held, wire.MaxReasonLen)
	case !e.Skipped && !gate.Ready(p, next):
		return e, Busy, ""
	}
	return e, 0, ""
}

// sender returns the record of a sender for a change, which it creates if necessary.
func (b *Box) sender(from Address) *sender {
	s := b.in.senders[from]
	switch {
	case s == nil:
		s = &sender{from: from, turn: b.room.Now()}
		b.in.senders[from] = s
	case s.released:
		s.released, s.turn = false, b.room.Now()
		b.in.released--
	case s.stalled:
		s.turn = b.room.Now()
		b.in.setStalled(s, false)
	}
	b.in.setArchived(s, "")
	s.since = b.room.Now()
	b.touchSender(s)
	return s
}

// touchSender includes s in the next Mark, after which it gets an ack.
func (b *Box) touchSender(s *sender) {
	if s.version != b.state.version {
		s.version, b.in.touched = b.state.version, append(b.in.touched, s)
	}
	s.due = time.Time{}
	b.changed, b.urgent = true, true
}

func (in *inbox) schedule(s *sender) {
	if !s.scheduled {
		s.scheduled, in.ready = true, append(in.ready, s)
	}
}

// accept applies a Received event.
func (b *Box) accept(from Address, n uint64, stamp int64) {
	s := b.sender(from)
	s.view.last, s.stamp, b.in.renewalDue = n, max(s.stamp, stamp), time.Time{}
}

// Conclude gives a message that was just received its outcome, which may be Deferred. It copies data.
func (b *Box) Conclude(from Address, n uint64, code Code, data []byte) {
	if code != Replied || len(data) > 0 {
		b.addOutcome(from, n, code, data)
	}
}

// Respond gives a deferred message its final outcome. It copies data.
func (b *Box) Respond(from Address, n uint64, code Code, data []byte) {
	s := b.addOutcome(from, n, code, data)
	if s.late == 0 {
		b.in.late++
	}
	s.late = s.view.seq
}

func (b *Box) addOutcome(from Address, n uint64, code Code, data []byte) *sender {
	s := b.sender(from)
	s.view.seq = b.Number()
	s.outcomes = append(s.outcomes, Outcome{Seq: s.view.seq, N: n, Code: code, Data: bytes.Clone(data), Author: b.author})
	b.in.count(s, outcomeOverhead+len(data))
	return s
}

func (in *inbox) count(s *sender, bytes int) {
	if s.bytes, in.bytes = s.bytes+bytes, in.bytes+bytes; s.stalled {
		in.stalledBytes += bytes
	}
}

// Unconfirmed reports whether the sender of message n may not have stored its outcome, which must not be an empty reply.
func (b *Box) Unconfirmed(from Address, n uint64) bool {
	s := b.in.senders[from]
	return s != nil && slices.ContainsFunc(s.outcomes, func(o Outcome) bool { return o.N == n })
}

// dropOutcomes applies a Confirmed event.
func (b *Box) dropOutcomes(from Address, heard uint64) {
	s := b.in.senders[from]
	if s == nil {
		return
	}
	for len(s.outcomes) > 0 && s.outcomes[0].Seq <= heard {
		b.in.count(s, -outcomeOverhead-len(s.outcomes[0].Data))
		s.outcomes[0], s.outcomes = Outcome{}, s.outcomes[1:]
	}
	if s.late != 0 && s.late <= heard {
		s.late = 0
		b.in.late--
	}
}

// release applies a Released event.
func (b *Box) release(from Address, stamp int64) {
	s := b.in.senders[from]
	if s == nil || s.released {
		return
	}
	b.dropOutcomes(from, s.view.seq)
	b.in.setStalled(s, false)
	b.in.setArchived(s, "")
	s.released, s.outcomes, s.stamp, s.due = true, nil, max(s.stamp, stamp), b.room.Now().Add(forgetAfter)
	b.in.released++
	b.in.expiring = append(b.in.expiring, expiry{s, s.due})
	b.forgetReleased()
	if len(b.in.senders)+len(b.out.lanes) <= fewReleased {
		b.wakeAt(b.room.Now()) // the sweep cancels the reminder
	}
}

// forgetReleased deletes the records of the senders that were released long enough ago.
func (b *Box) forgetReleased() {
	in := &b.in
	for len(in.expiring) > 0 && (len(in.expiring) > maxSenders || !in.expiring[0].at.After(b.room.Now())) {
		e := in.expiring[0]
		in.expiring[0], in.expiring = expiry{}, in.expiring[1:]
		if e.released && e.due.Equal(e.at) && in.senders[e.from] == e.sender {
			in.floor = max(in.floor, e.stamp) // rule 5
			delete(in.senders, e.from)
			in.released--
		}
	}
	switch {
	case len(in.expiring) > fewReleased:
		b.wakeAt(in.expiring[0].at)
	case len(in.senders) == 0 && cap(in.expiring) > 0: // a map never shrinks
		in.senders, in.expiring = map[Address]*sender{}, nil
	}
}

// sweepSenders reminds the senders that have not released their records.
func (b *Box) sweepSenders() {
	if !b.in.renewalDue.After(b.room.Now()) {
		b.in.renewalDue = time.Time{}
	}
	b.wakeAt(b.in.renewalDue)
	var due []*sender
	for _, s := range b.in.senders {
		switch {
		case s.released || s.due.IsZero():
		case s.due.After(b.room.Now()):
			b.wakeAt(s.due)
		default:
			due = append(due, s)
		}
	}
	slices.SortFunc(due, compareSenders)
	for _, s := range due {
		s.retry = true
		b.in.setStalled(s, b.room.Now().Sub(s.since) >= stalledAfter)
		b.in.schedule(s)
	}
}

// acknowledge tells a sender what is stored of its messages.
func (b *Box) acknowledge(s *sender) {
	if s.released {
		return
	}
	if s.retry {
		b.ack(s.from, Retry|Hurry, 0)
	} else {
		b.ack(s.from, 0, s.told)
	}
	least, most := minRemind, maxRemind
	if s.late != 0 || b.state.closed {
		least, most = minRetry, maxRetry
	}
	if s.since.IsZero() {
		s.since = b.room.Now()
	}
	s.retry, s.due = false, b.after(b.backoff(s.since, least, most))
}

// ack queues an ack of what is stored (rule 2). It omits the outcomes up to told.
func (b *Box) ack(to Address, flags Flags, told uint64) *Packet {
	p := &Packet{Flags: Ack | flags, From: b.self, To: to, Floor: b.in.floor}
	b.send = append(b.send, p)
	if b.stored.closed {
		p.Flags |= Closed
	}
	s := b.in.senders[to]
	if s == nil {
		return p
	}
	known := s.stored
	crowded := b.in.bytes-b.in.stalledBytes > maxOutcomeBytes/4 || s.bytes > maxOutcomeBytes/4 ||
		len(b.in.senders)-b.in.released-b.in.stalled > maxSenders/2 || b.in.line.queued > 0
	if !s.released && (crowded || s.late != 0 || b.state.closed) {
		p.Flags |= Hurry
	}
	size := 0
	for _, o := range s.outcomes {
		switch {
		case o.Seq <= told:
			p.After = o.Seq
		case o.Seq > known.seq:
		case size > maxAckBytes:
			p.Flags &^= Closed
			return p
		default:
			p.Outcomes, size, s.told = append(p.Outcomes, o), size+outcomeOverhead+len(o.Data), o.Seq
		}
	}
	p.Last = known.last
	return p
}

// ackReturned handles an ack that has not reached its sender.
func (b *Box) ackReturned(p *Packet) {
	s := b.in.senders[p.To]
	switch {
	case s == nil || s.released:
	case p.Returned == Gone:
		b.room.Commit(Event{Kind: Released, Peer: p.To, Stamp: b.room.Now().UnixMilli()})
	case p.Returned == Archived:
		b.in.setArchived(s, p.Reason)
	case p.Returned == Moved && !s.due.IsZero():
		s.due = earlier(s.due, b.after(b.backoff(s.since, minResend, maxRemind)))
	}
}

// setArchived records whether a sender is archived. Its record then stays, because it would repeat its messages when it
// returns, but does not keep the room in memory: the sender starts the room again.
func (in *inbox) setArchived(s *sender, why string) {
	if s.archived != "" {
		in.archived--
	}
	if s.archived = why; why == "" {
		return
	}
	if in.archived++; s.late != 0 {
		s.late = 0
		in.late--
	}
}

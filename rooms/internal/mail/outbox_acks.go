package mail

import (
	"cmp"
	"time"
)

// renewAhead is how far a renewed stamp is above the target's floor, which may rise again before the stamp arrives. It
// is less than forgetAfter, or renewals would push floors ahead of the clock.
const renewAhead = forgetAfter / 2

// handleAck handles a target's acknowledgment.
func (b *Box) handleAck(p *Packet) {
	l := b.out.lanes[p.From.Room]
	if l == nil {
		if !p.Is(Hurry) {
			return
		}
		l = b.lane(p.From.Room) // the target has missed its release
	}
	if !b.follow(l, p) {
		return
	}
	if p.After > l.view.heard { // outcomes are missing, so ask for all
		b.batch(l, Attempt{Bound: l.stored.bound}).Flags |= Retry
		return
	}
	before := l.view
	for i := range p.Outcomes {
		o := &p.Outcomes[i]
		if !b.resolveUpTo(l, o.N-1, Replied) {
			return
		}
		list, at := l.find(o.N)
		isNew := list != nil && (list == &l.pending || o.Code != Deferred)
		e := Event{Kind: Resolved, Peer: p.From, N: o.N, Stamp: int64(o.Author), Code: o.Code, Data: o.Data}
		if isNew && !b.commitOutcome(l, &(*list)[at], e, o.Author == p.Build) {
			return
		}
		l.view.heard = max(l.view.heard, o.Seq)
	}
	if !b.resolveUpTo(l, p.Last, Replied) {
		return
	}
	if l.view.last = max(l.view.last, p.Last); l.view != before {
		b.touchLane(l)
		b.rest(l)
	}
	b.heed(l, p)
}

// commitOutcome commits the outcome of a message. It returns false if the room has failed or holds the outcome. The
// lane then confirms neither that one nor any after it, so the target keeps and repeats them.
func (b *Box) commitOutcome(l *lane, sent *Message, e Event, fresh bool) bool {
	held := ""
	if gate, ok := b.room.(Gate); ok {
		e, held = gate.ScreenOutcome(sent, e, fresh)
	}
	if held != "" {
		l.held, l.why = true, "its reply waits here: "+held
		b.in.renewalDue = b.after(renewalWait) // a room that unloads cannot move
		return false
	}
	return b.room.Commit(e)
}

// follow binds a lane to the incarnation that sent an ack. It returns false if the ack must be ignored.
func (b *Box) follow(l *lane, p *Packet) bool {
	bound := l.view.bound
	switch {
	case bound == p.From.Incarnation:
		return true
	case bound > p.From.Incarnation && p.Attempt.Bound != bound: // a delayed packet of an earlier incarnation
		return false
	}
	// A room ends only after its senders have stored their outcomes, so the earlier one accepted no pending message.
	return b.abandon(l) && b.room.Commit(Event{Kind: Bound, Peer: p.From})
}

// heed acts on the flags of an ack.
func (b *Box) heed(l *lane, p *Packet) {
	switch {
	case len(l.pending) == 0:
	case p.Is(Closed) && p.Attempt.Last > 0 && b.isRecent(p.Attempt):
		if !b.resolveUpTo(l, p.Attempt.Last, NoRoom) {
			return
		}
	case p.Is(Closed):
		b.resendSoon(l, "the room is closing")
	case p.Is(Stale) && (l.attempt.Bound != p.From.Incarnation || l.attempt.Stamp <= p.Floor):
		stamp := max(b.room.Now().UnixMilli(), p.Floor+renewAhead.Milliseconds())
		if b.state.stamp <= p.Floor && !b.room.Commit(Event{Kind: Bound, Peer: p.From, Stamp: stamp}) {
			return
		}
		if l.renew = p.Floor + 1; b.stored.stamp < l.renew {
			b.touchLane(l)
		}
		b.hurry(l)
		b.out.schedule(l)
	case p.Is(Busy):
		l.held = p.Is(Held)
		b.resendSoon(l, cmp.Or(p.Reason, "its inbox is full, or its Admit is running"))
	}
	if p.Is(Hurry) {
		l.confirm, l.release = true, len(l.pending) == 0
		b.hurry(l)
		b.out.schedule(l)
	}
}

// isRecent reports whether a response to a can still prove that no room accepts its messages. A room that was created
// since is too new for any unbound attempt so far.
func (b *Box) isRecent(a Attempt) bool { return b.state.stamp-a.Stamp < newFor.Milliseconds()/2 }

// batchReturned handles a batch that has not reached its target.
func (b *Box) batchReturned(p *Packet) {
	l := b.out.lanes[p.To.Room]
	switch {
	case l == nil:
	case p.Returned == Moved:
		b.resendSoon(l, "the room is moving or closing")
	case p.Returned != Gone:
		l.held, l.why = false, p.Reason
	case p.Last == 0 && len(l.pending) > 1 && p.Attempt.Last > l.pending[0].N: // an earlier message may create the room
		b.resendSoon(l, "the room does not exist yet")
	case p.Attempt.Bound == l.view.bound && b.abandon(l) && b.isRecent(p.Attempt):
		b.resolveUpTo(l, p.Attempt.Last, NoRoom)
	}
}

// resendSoon retransmits the pending messages without waiting for the usual timeout.
func (b *Box) resendSoon(l *lane, why string) {
	if len(l.pending) > 0 {
		l.rejected, l.why, l.due = true, why, earlier(l.due, b.after(b.backoff(l.since, minResend, l.maxRetry())))
	}
}

// resolveUpTo gives the pending messages up to n an outcome without data. It returns false as commitOutcome does.
func (b *Box) resolveUpTo(l *lane, n uint64, code Code) bool {
	for len(l.pending) > 0 && l.pending[0].N <= n {
		if !b.commitOutcome(l, &l.pending[0], Event{Kind: Resolved, Peer: Address{Room: l.room}, N: l.pending[0].N, Code: code}, false) {
			return false
		}
	}
	return true
}

// abandon fails the deferred messages of a target that has ended without closing its box: it had no durability, or an
// operator deleted it. It returns false as commitOutcome does.
func (b *Box) abandon(l *lane) bool {
	for len(l.open) > 0 {
		if !b.commitOutcome(l, &l.open[0], Event{Kind: Resolved, Peer: Address{Room: l.room}, N: l.open[0].N, Code: NoRoom}, false) {
			return false
		}
	}
	return true
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

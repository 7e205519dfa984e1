package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// expectInterval is the minimum time between identical Expect frames.
const expectInterval = 200 * time.Millisecond

// maxInput limits input numbers, so that a skip cannot overflow the counter.
const maxInput wire.Input = 1<<53 - 1

// Input handles input n of the member that w identifies. It ignores an input
// from a connection that no longer holds the member, acknowledges a duplicate
// again, and asks for a resend after a gap. payload is not retained.
func (r *Room) Input(now time.Time, p Port, w peer.Who, n wire.Input, payload []byte) {
	m := r.due(now, p, w, n)
	if m == nil {
		return
	}
	if r.isPoison(Poison{m.id, m.instance, n}) {
		r.skipInput(m, n)
		r.tellFailed(m, n, failedText)
		return
	}
	if err := r.checkFields(OnInput, m, payload); err != nil {
		r.skipInput(m, n)
		r.rejectInput(m, n, err)
		return
	}
	if !r.tryAction(m.action(inputAction, n, payload)) {
		r.skipInput(m, n)
		r.tellFailed(m, n, cooldownText)
		return
	}
	r.recordInput(m, Entry{Kind: EntryInput, Input: n, Data: payload})
	r.applyInput(m, n, payload)
	r.endAction()
}

// skipInput counts an input as applied without passing it to the handler.
func (r *Room) skipInput(m *member, n wire.Input) {
	r.recordInput(m, Entry{Kind: EntrySkip, Input: n})
	m.applied = n
	r.share.Invalidate()
	r.ack(m)
	r.commit.Changed()
}

func (r *Room) applyInput(m *member, n wire.Input, payload []byte) {
	m.applied = n
	r.ack(m)
	r.commit.Changed()
	r.onInput(m, n, payload)
}

// Skip discards the member's inputs with the numbers from through to, at the
// client's request.
func (r *Room) Skip(now time.Time, p Port, w peer.Who, from, to wire.Input) {
	if from == 0 || from > to || to > maxInput {
		return
	}
	m := r.holder(now, p, w)
	if m == nil || m.InTransit() {
		return
	}
	if from > m.applied+1 {
		r.expect(m)
		return
	}
	if to > m.applied {
		r.recordInput(m, Entry{Kind: EntrySkip, Input: to})
		m.applied = to
		r.share.Invalidate()
		r.commit.Changed()
	}
	r.ack(m)
	r.out.tell(m, wire.Skipped{Handle: m.port.Handle, From: from, To: to}.Append(r.out.scratch[:0]))
}

// Leave handles a member's final input, which ends the membership.
func (r *Room) Leave(now time.Time, p Port, w peer.Who, n wire.Input) {
	if r.feed != nil && peer.IsSpectator(w.Member) && r.beginEvent(now) {
		r.feed.Leave(p, w)
		return
	}
	m := r.due(now, p, w, n)
	if m == nil {
		return
	}
	poisoned := r.isPoison(Poison{m.id, m.instance, n})
	r.recordInput(m, Entry{Kind: EntryLeave, Input: n, Flag: poisoned})
	m.applied = n
	r.leave(m, n, poisoned)
}

// holder starts an event and returns the member that w identifies. It returns
// nil if w's connection does not hold the member, or if the room has failed or
// closed.
func (r *Room) holder(now time.Time, p Port, w peer.Who) *member {
	if !r.beginEvent(now) || r.ending.on {
		return nil
	}
	m := r.members[w.Member]
	if !m.heldBy(p, w) {
		return nil
	}
	m.proved = m.gen
	return m
}

// due is like holder, but also requires n to be the member's next input. For a
// duplicate or a gap, it replies to the client and returns nil.
func (r *Room) due(now time.Time, p Port, w peer.Who, n wire.Input) *member {
	m := r.holder(now, p, w)
	switch {
	case m == nil:
		return nil
	case n <= m.applied:
		r.ack(m)
		return nil
	case m.InTransit(): // the client keeps the input, and Stay asks for it
		return nil
	case n > m.applied+1:
		r.expect(m)
		return nil
	}
	return m
}

// expect asks the client to resend from the next input. Every input after a gap
// triggers it, so it repeats the request only after expectInterval.
func (r *Room) expect(m *member) {
	next := m.applied + 1
	if g := r.gaps[m.id]; g.next == next && r.wall.Sub(g.at) < expectInterval {
		return
	}
	if r.gaps == nil {
		r.gaps = map[wire.MemberID]gap{}
	}
	r.gaps[m.id] = gap{next, r.wall}
	r.out.tell(m, wire.Expect{Handle: m.port.Handle, Next: next}.Append(r.out.scratch[:0]))
}

const failedText = "the room's handler failed on this input"

func (r *Room) tellFailed(m *member, n wire.Input, text string) {
	f := wire.Failed{Handle: m.port.Handle, N: n, Code: wire.CodeInputFailed, Text: text}
	r.out.tell(m, f.Append(r.out.scratch[:0]))
}

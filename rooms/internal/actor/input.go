package actor

import (
	"iter"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// Receive handles a numbered frame, at once or in its turn after an outage. The payload is not retained.
func (r *Room) Receive(now time.Time, in backlog.Input) {
	if r.outage.Waits() {
		if m := r.holder(now, in.Port, in.Who); m != nil { // otherwise it may be a spectator
			r.outage.Receive(m, in)
			return
		}
	}
	r.handleInput(now, &in)
}

func (r *Room) handleInput(now time.Time, in *backlog.Input) {
	if r.lag != nil {
		r.lag.Claim(in.View)
	}
	switch in.Kind {
	case backlog.Plain:
		r.Input(now, in.Port, in.Who, in.N, in.Payload)
	case backlog.Request:
		r.Request(now, in.Port, in.Who, in.N, in.To, in.Payload)
	case backlog.Skip:
		r.Skip(now, in.Port, in.Who, in.N, in.To)
	case backlog.Leave:
		r.Leave(now, in.Port, in.Who, in.N)
	case backlog.StepAway:
		r.StepAway(now, in.Port, in.Who, in.N)
	}
	if r.lag != nil {
		r.lag.Claim(0)
	}
}

// Input handles input n of the member that w identifies. It ignores an input
// from a connection that no longer holds the member, acknowledges a duplicate
// again, and asks for a resend after a gap. payload is not retained.
func (r *Room) Input(now time.Time, p Port, w peer.Who, n wire.Input, payload []byte) {
	m := r.nextInput(now, p, w, n)
	if m == nil {
		return
	}
	if r.calls.Poison.Has(m.InputID(n)) {
		r.skipInput(m, n)
		r.members.Out.TellFailed(m, n, wire.CodeInputFailed, call.FailedText)
		return
	}
	argument, err := r.calls.CheckInput(m, payload)
	if err != nil {
		r.skipInput(m, n)
		r.calls.RejectInput(m, n, err)
		return
	}
	if !r.calls.TryAction(call.ActionOf(call.InputAction, m, n, payload)) {
		r.skipInput(m, n)
		r.members.Out.TellFailed(m, n, wire.CodeInputFailed, call.CooldownText)
		return
	}
	r.recordInput(m, journal.Entry{Kind: journal.Input, Input: n, Data: payload})
	r.applyInput(m, n, payload, argument)
	r.calls.EndAction()
}

// skipInput counts an input as applied without passing it to the handler.
func (r *Room) skipInput(m *member.Member, n wire.Input) {
	r.recordInput(m, journal.Entry{Kind: journal.Skip, Input: n})
	m.Applied = n
	r.env.Share.Invalidate()
	r.members.Out.Ack(m)
	r.env.Commit.Changed()
}

func (r *Room) applyInput(m *member.Member, n wire.Input, payload []byte, argument any) {
	m.Applied = n
	r.members.Out.Ack(m)
	r.env.Commit.Changed()
	r.calls.Input(m, n, payload, argument)
}

// Skip discards the member's inputs with the numbers from through to, at the
// client's request.
func (r *Room) Skip(now time.Time, p Port, w peer.Who, from, to wire.Input) {
	if from == 0 || from > to || to > member.MaxInput {
		return
	}
	m := r.holder(now, p, w)
	if m == nil || m.InTransit() {
		return
	}
	if from > m.Applied+1 {
		r.members.Out.Expect(m)
		return
	}
	if to > m.Applied {
		r.recordInput(m, journal.Entry{Kind: journal.Skip, Input: to})
		m.Applied = to
		r.env.Share.Invalidate()
		r.env.Commit.Changed()
	}
	r.members.Out.Ack(m)
	r.members.Out.Tell(m, wire.Skipped{Handle: m.Handle(), From: from, To: to}.Append(r.members.Out.Scratch()))
}

// Leave handles a member's final input, which ends the membership.
func (r *Room) Leave(now time.Time, p Port, w peer.Who, n wire.Input) {
	if r.rare.spectating != nil && peer.IsSpectator(w.Member) && r.beginEvent(now) {
		r.members.Out.Feed.Leave(p, w)
		return
	}
	m := r.nextInput(now, p, w, n)
	if m == nil {
		return
	}
	poisoned := r.calls.Poison.Has(m.InputID(n))
	r.recordInput(m, journal.Entry{Kind: journal.Leave, Input: n, Flag: poisoned})
	m.Applied = n
	r.leave(m, n, poisoned)
}

// Request handles input n of the member that w identifies as a request.
// answered confirms the responses up to that input. For a duplicate, the room
// resends the response.
func (r *Room) Request(now time.Time, p Port, w peer.Who, n, answered wire.Input, payload []byte) {
	m := r.holder(now, p, w)
	if m == nil {
		return
	}
	r.responses.Confirm(m.WireID, answered)
	if n <= m.Applied {
		r.members.Out.Ack(m)
		if !r.mail.Defers(m.WireID, n) {
			r.responses.Repeat(m, n)
		}
		return
	}
	if r.nextInput(now, p, w, n) == nil {
		return
	}
	switch outdated := r.calls.CheckFields(call.OnRequest, m, payload); {
	case outdated != nil:
		r.skipInput(m, n)
		r.responses.Respond(m, n, wire.CodeBadRequest, []byte(r.calls.NoteInvalid(m, outdated)))
	case r.calls.Poison.Has(m.InputID(n)):
		r.skipInput(m, n)
		r.responses.Respond(m, n, wire.CodeInputFailed, []byte(call.FailedText))
	case !r.calls.Handles(route.Request):
		r.skipInput(m, n)
		r.responses.Respond(m, n, wire.CodeBadRequest, []byte(stream.Reason(route.Reject(r.env.Kind.Routes, route.Request, payload).Error())))
	case r.mail.DefersTooMany(m.WireID):
		r.skipInput(m, n)
		r.responses.Respond(m, n, wire.CodeBusy, []byte(messaging.ManyDeferred))
	case !r.calls.TryAction(call.ActionOf(call.RequestAction, m, n, payload)):
		r.skipInput(m, n)
		r.responses.Respond(m, n, wire.CodeInputFailed, []byte(call.CooldownText))
	default:
		r.recordInput(m, journal.Entry{Kind: journal.Input, Input: n, Data: payload, Flag: true})
		r.applyRequest(m, n, payload)
		r.calls.EndAction()
	}
}

// applyRequest calls the handler and sends its response. A kind without a
// route for requests gets here only when replaying the journal of another build.
func (r *Room) applyRequest(m *member.Member, n wire.Input, payload []byte) {
	m.Applied = n
	r.members.Out.Ack(m)
	r.env.Commit.Changed()
	if !r.calls.Handles(route.Request) {
		return
	}
	asker := m.Port() // the handler may remove the member
	data, err := r.calls.Request(m, n, payload)
	r.mail.EndRoute()
	if r.env.Failure != nil {
		return
	}
	defer r.Announce()
	defer r.mail.ReportUnsent()
	if !r.mail.EndRequest(err) && (err == nil || !m.Gone()) {
		return
	}
	code, data := r.calls.ResponseOf(m, data, r.calls.Returned(call.OnRequest, r.calls.LastType(), err))
	r.responses.Respond(m, n, code, data)
	if m.Gone() && asker != nil && (r.env.Closed() || r.members.Transit.Out.Has(m.WireID)) { // after a kick, the kick replaces the response
		r.responses.RespondAt(asker, peer.Who{Handle: asker.Handle(), Member: m.WireID, Generation: m.Gen}, n, code, data)
	}
}

// holder starts an event and returns the member that w identifies. It returns
// nil if w's connection does not hold the member, or if the room has failed or
// closed.
func (r *Room) holder(now time.Time, p Port, w peer.Who) *member.Member {
	if !r.beginEvent(now) || r.env.Closed() {
		return nil
	}
	m := r.members.Get(w.Member)
	if !m.HeldBy(p, w) {
		return nil
	}
	m.Proved = m.Gen
	return m
}

// nextInput is like holder, but also requires n to be the member's next input. For a
// duplicate or a gap, it replies to the client and returns nil.
func (r *Room) nextInput(now time.Time, p Port, w peer.Who, n wire.Input) *member.Member {
	m := r.holder(now, p, w)
	switch {
	case m == nil:
		return nil
	case n <= m.Applied:
		r.members.Out.Ack(m)
		return nil
	case m.InTransit(): // the client keeps the input, and Stay asks for it
		return nil
	case n > m.Applied+1:
		r.members.Out.Expect(m)
		return nil
	}
	return m
}

// recordInput is like Env.Record, for an entry that advances a member's input counter.
func (r *Room) recordInput(m *member.Member, e journal.Entry) {
	e.Member = m.WireID
	r.outage.Applied(m.WireID, e.Input)
	if r.lag != nil && e.Kind == journal.Input {
		e.Age = r.lag.Accept(m)
	}
	r.env.Record(e)
	if r.env.Recording() {
		r.members.Out.MarkEntry(m, e.Input)
	}
}

// Echo handles a client's response to a probe.
func (r *Room) Echo(now time.Time, p Port, w peer.Who, nonce uint32) {
	m := r.holder(now, p, w)
	if m == nil {
		return
	}
	r.outage.NoteEcho(m, nonce)
	r.seating.NoteAlive(m)
	if r.lag != nil {
		r.lag.Echo(m, nonce)
	}
}

// Ages handles a client's report of how old its inputs were at the host time arrived. It counts only after an outage.
func (r *Room) Ages(arrived time.Time, p Port, w peer.Who, ages iter.Seq2[wire.Input, time.Duration]) {
	if m := r.holder(arrived, p, w); m != nil {
		r.outage.Ages(arrived, m, ages)
	}
}

package outage

import (
	"encoding/binary"
	"iter"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// This file connects a backlog.Backlog to a room. After an outage that has cut everybody off, the room holds
// inputs until its members are back, and then handles them by their times. playback.go adds the ticks.

const (
	// maxHold is how long a room without ticks holds an input, in case an earlier one is still to come.
	maxHold = time.Second
	// linkTimeout is how long a gateway may have been dead before its link breaks.
	linkTimeout = 2500 * time.Millisecond
)

// lateInputs is the part of state for the inputs that the outage has delayed.
type lateInputs struct {
	backlog.Backlog
	holding   bool      // inputs go to the Backlog
	releaseAt time.Time // in a room without ticks, once an input is held
	lostSince time.Time // no input that the room lacks is older
	current   sentInput
}

// sentInput is the time of the last late input that was passed to the handler.
type sentInput struct {
	member wire.MemberID
	n      wire.Input
	at     deadline.Instant
}

// Receive handles a numbered frame of m at once or in its turn, in a room that Waits. The payload is not retained.
func (p *Part) Receive(m *member.Member, in backlog.Input) {
	switch {
	case p.mayBeEmptied(m, &in):
		p.members.Out.Expect(m)
	case !p.holdInput(m, in):
		p.handleLate(&in, p.state.inputs.Sent(m.WireID, in.N, p.env.Clock.Wall))
	}
}

// Applied notes that the room has applied a member's inputs up to n.
func (p *Part) Applied(id wire.MemberID, n wire.Input) {
	if w := p.waiting(); w != nil {
		w.Applied(p.env.Clock.Wall, id, n)
	}
}

// handleLate handles an input that was sent at the given time.
func (p *Part) handleLate(in *backlog.Input, sent time.Time) {
	m := p.members.Get(in.Who.Member)
	isNext := p.env.Runs() && m.HeldBy(in.Port, in.Who) && in.N == m.Applied+1
	if isNext && sent.Before(p.env.Clock.Wall) {
		be := binary.BigEndian
		data := be.AppendUint64(be.AppendUint64(nil, uint64(m.WireID)), uint64(in.N))
		p.env.Record(journal.Entry{Kind: journal.Sent, Data: be.AppendUint64(data, uint64(deadline.InstantOf(sent)))})
		p.state.inputs.current = sentInput{m.WireID, in.N, deadline.InstantOf(sent)}
	}
	p.room.Handle(p.env.Clock.HostTime(p.env.Clock.Wall), in)
}

// ReplaySent replays a journal.Sent.
func (p *Part) ReplaySent(e *journal.Entry) error {
	in := wire.NewReader(e.Data)
	p.ownState().inputs.current = sentInput{wire.MemberID(in.U64("member")), wire.Input(in.U64("n")), deadline.Instant(in.U64("time"))}
	return in.Err()
}

// SentTime implements rooms.SentTime.
func (p *Part) SentTime(m *member.Member) time.Time {
	if handled, _ := p.calls.Poisoned(); p.state != nil && handled.Member == m.WireID {
		if in := p.state.inputs.current; in.member == m.WireID && in.n == handled.N {
			return in.at.Time().UTC()
		}
	}
	return p.env.Clock.Now.UTC()
}

// loseInputs records that a fault may have lost the inputs since the given time.
func (p *Part) loseInputs(since time.Time) {
	p.state.inputs.lostSince = deadline.Earlier(p.state.inputs.lostSince, since)
}

// holdInputs begins to hold inputs, because a fault has cut all members off. After a planned move, only ticks are worth that.
func (p *Part) holdInputs(cause Cause) {
	if p.env.Ticks.On || cause != Moved {
		p.state.inputs.holding = true
	}
}

// lastReceived returns the number of m's last input that is applied or held.
func (p *Part) lastReceived(m *member.Member) wire.Input {
	return max(m.Applied, p.state.inputs.Last(m.WireID))
}

// holdInput reports whether an input is held, now or since an earlier arrival. The usual rules deal with all others.
func (p *Part) holdInput(m *member.Member, in backlog.Input) bool {
	l, last := &p.state.inputs, p.lastReceived(m)
	switch {
	case !l.holding, m.InTransit(), in.Last() <= m.Applied, in.N > last+1:
		return false
	case in.Last() <= last:
		return true
	case !l.Hold(p.env.Clock.Wall, in):
		p.ReleaseInputsOf(m)
		return false
	}
	p.state.wait.Applied(p.env.Clock.Wall, m.WireID, in.Last())
	if !p.env.Ticks.On && l.releaseAt.IsZero() {
		l.releaseAt = p.env.Clock.Wall.Add(maxHold)
	}
	return true
}

// ReleaseInputsOf handles the held inputs of one member ahead of their turn.
func (p *Part) ReleaseInputsOf(m *member.Member) {
	if p.state != nil {
		p.handleHeld(p.state.inputs.Take(m.WireID))
	}
}

func (p *Part) handleHeld(held []backlog.Held) {
	for i := range held {
		p.handleLate(&held[i].Input, held[i].Sent)
	}
}

// releaseInputs handles all held inputs if that is due. next is the phase that the wait has reached.
func (p *Part) releaseInputs(next clock.Phase) {
	l := &p.state.inputs
	heldLongEnough := !l.releaseAt.IsZero() && !l.releaseAt.After(p.env.Clock.Wall)
	if !l.holding || (next == clock.Paused && !heldLongEnough) {
		return
	}
	l.holding, l.releaseAt = false, time.Time{}
	var ids []wire.MemberID
	for _, m := range p.members.Recent() {
		ids = append(ids, m.WireID)
	}
	if p.env.Ticks.On {
		p.playBack(l.Take(ids...), next == clock.Running)
	} else {
		p.handleHeld(l.Take(ids...))
	}
}

// forgetInputs drops what m's previous connection has sent. Its client resends that.
func (p *Part) forgetInputs(m *member.Member) {
	if p.state != nil {
		p.state.inputs.Forget(m.WireID)
	}
}

// Attached follows the confirmation of m's new connection.
func (p *Part) Attached(m *member.Member) {
	p.forgetInputs(m)
	p.tellTiming(m, false)
}

// tellTiming makes the client of a room report the ages of the inputs that it resends, and if asks is set, those
// of its outstanding ones now.
func (p *Part) tellTiming(m *member.Member, asks bool) {
	if p.hides {
		p.members.Out.Tell(m, wire.Timing{Handle: m.Handle(), Ticks: p.env.Ticks.On, Asks: asks}.Append(p.members.Out.Scratch()))
	}
}

// Ages handles a client's report of how old its inputs were at the host time arrived. It counts only after an outage.
func (p *Part) Ages(arrived time.Time, m *member.Member, ages iter.Seq2[wire.Input, time.Duration]) {
	if p.Waits() {
		p.state.inputs.Report(p.env.Clock.RoomTime(arrived), m.WireID, ages)
	}
}

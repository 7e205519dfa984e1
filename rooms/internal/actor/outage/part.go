package outage

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/timer"
	"github.com/limpet-games/limpet/wire"
)

// Room is what a Part needs of its room.
type Room interface {
	// Handle handles a numbered frame at the host time now, as if there were no outage.
	Handle(now time.Time, in *backlog.Input)
	// Drop records that members are disconnected, and tells the handler.
	Drop([]*member.Member)
	// RunTick runs the next tick, with a journal entry if recorded is set.
	RunTick(recorded bool)
	// Due returns the first deadline that the game can notice, or zero, and Fire handles those that have come.
	Due() time.Time
	Fire()
}

// Part is the part for outages.
//
// Invariant: the room's clock has a hold only while state is set.
type Part struct {
	part.Base
	env     *env.Env
	calls   *call.Caller
	members *member.Roster
	timers  *timer.Set
	room    Room

	state    *state // nil unless the room holds something back
	pulsedAt deadline.Instant
	hides    bool // see Configure, as for the next
	pulses   bool
}

// state is the state of a room during an outage and the wait that follows it.
type state struct {
	wait      *Wait // nil before the room runs, and during a replay
	saved     bool  // a checkpoint has the hold, and must be replaced once that ends
	announced bool  // see notice.go
	inputs    lateInputs
	rewind    Rewind
}

// NewPart returns a part that lets members follow a migration, and hides nothing else until Configure.
func NewPart(e *env.Env, calls *call.Caller, members *member.Roster, timers *timer.Set, room Room) Part {
	return Part{env: e, calls: calls, members: members, timers: timers, room: room}
}

// Configure is called once the room is loaded. If hides is set, the room waits for the members that a fault has cut off, and the
// host must serve TakeRollCall. If pulses is set, it stores its time regularly.
func (p *Part) Configure(hides, pulses bool) { p.hides, p.pulses = hides, pulses }

// InUse reports whether the part has duties.
func (p *Part) InUse() bool {
	return p.hides || p.state != nil || p.members.Out.FollowUntil() != 0
}

// Reset forgets the outage, and ends its hold without any effect.
func (p *Part) Reset() { p.state, p.env.Clock.Hold = nil, clock.Hold{} }

// Tick ends the waits that are over.
func (p *Part) Tick() {
	p.advanceWait()
	if until := p.members.Out.FollowUntil(); until != 0 && !p.Waits() && until <= deadline.InstantOf(p.env.Clock.Wall) {
		p.endFollowing()
	}
}

// WaitEnds returns when a room that Waits needs a Tick. Its timers and grace periods do not count meanwhile.
func (p *Part) WaitEnds() time.Time {
	return deadline.Earlier(p.state.wait.Next(), p.state.inputs.releaseAt)
}

func (p *Part) ownState() *state {
	if p.state == nil {
		p.state = new(state)
	}
	return p.state
}

// waiting returns the room's wait, or nil.
func (p *Part) waiting() *Wait {
	if p.state == nil {
		return nil
	}
	return p.state.wait
}

// Waits reports whether the room is waiting for its members after an outage.
func (p *Part) Waits() bool { return p.waiting() != nil }

func (p *Part) ownWait() *Wait {
	o := p.ownState()
	if o.wait == nil {
		o.wait = New(p.env.Clock.Wall, p.env.Ticks.On, p.env.Kind.Grace)
		o.wait.StopsClock = p.calls.Recovers()
	}
	return o.wait
}

// Hides reports whether the room would hide an outage now.
func (p *Part) Hides() bool { return p.hides && p.env.Runs() }

// endFollowing disconnects the remaining followers.
func (p *Part) endFollowing() {
	p.members.Out.StopAwaiting()
	if p.env.Runs() {
		p.room.Drop(p.members.Out.ClosePort(member.Discard{}))
	}
}

// CutOff makes followers of connected members.
func (p *Part) CutOff(ms []*member.Member, cause Cause) {
	if len(ms) == 0 {
		return
	}
	for _, m := range ms {
		p.members.MakeFollower(m)
	}
	p.members.Out.AwaitFollowers()
	if !p.Hides() {
		return
	}
	w := p.ownWait()
	for _, m := range ms {
		w.Lose(p.env.Clock.Wall, m.WireID)
		p.forgetInputs(m)
	}
	p.loseInputs(p.env.Clock.Wall.Add(-linkTimeout))
	if len(p.members.Out.Followers()) == p.members.Connected() {
		w.Interrupt(p.env.Clock.Wall, cause, p.env.Clock.Wall)
		p.holdInputs(cause)
	}
	p.raiseHold(w.Phase())
}

// Displace cuts off a member whose gateway has sent its client elsewhere. If the client was silent by then, the others do not
// wait for it.
func (p *Part) Displace(m *member.Member, silent bool) {
	p.CutOff([]*member.Member{m}, GatewayLost)
	if silent {
		p.ownWait().LoseSilent(m.WireID)
	}
}

// hasClock reports whether a pause holds anything back.
func (p *Part) hasClock() bool { return p.env.Ticks.On || !p.room.Due().IsZero() || p.calls.Recovers() }

// NoticesStall reports whether the room would hide that its host has stood still.
func (p *Part) NoticesStall() bool {
	return p.Hides() && p.members.Connected() > 0 && (p.hasClock() || p.Waits())
}

// Stall begins an outage in which members keep their connections, in a room that NoticesStall. It has lasted from since until
// the room's Wall. seen is the room's Now from before.
func (p *Part) Stall(since, seen, now time.Time) {
	paused := p.pausedSince(since, seen, now)
	p.ownWait().Interrupt(p.env.Clock.Wall, Stalled, paused.Since.Time())
	p.loseInputs(paused.Since.Time())
	p.holdInputs(Stalled)
	if !p.env.Clock.Paused() {
		p.setHold(paused, false)
	}
	for m := range p.members.Out.Bound {
		if !m.IsFollower() {
			p.tellTiming(m, true)
			p.awaitInputs(m, 0)
		}
	}
}

// resendProbe is the nonce of the probes whose echoes follow a client's resent inputs.
const resendProbe = 0

func (p *Part) awaitInputs(m *member.Member, sent peer.InputMark) {
	if m.InTransit() { // its inputs wait for the transfer
		sent = peer.MarkInput(m.Applied)
	}
	p.state.inputs.Expect(m.WireID, p.state.inputs.lostSince, sent)
	if p.state.wait.Attached(p.env.Clock.Wall, m.WireID, sent, p.lastReceived(m)) {
		p.members.Out.Probe(m, resendProbe)
	}
}

// NoteEcho passes a client's response to a probe to the wait.
func (p *Part) NoteEcho(m *member.Member, nonce uint32) {
	w := p.waiting()
	if w == nil || nonce != resendProbe {
		return
	}
	if w.Echoed(p.env.Clock.Wall, m.WireID) {
		p.members.Out.Probe(m, resendProbe)
	}
}

// NoteAttach passes the outcome of an attach to the wait. decided is false if it may still be waiting for the admit function.
func (p *Part) NoteAttach(port stream.Port, a *peer.Attach, decided bool) {
	w := p.waiting()
	if w == nil || peer.IsSpectator(a.Member) {
		return
	}
	switch m := p.members.Get(a.Member); {
	case m == nil && decided:
		w.Settle(a.Member)
	case m == nil, !m.IsBound(), m.Port() != port: // another attach may succeed
	case a.At == wire.Position{}: // a new client has nothing to resend
		p.awaitInputs(m, peer.MarkInput(m.Applied))
		p.repeatPause(m)
	default:
		p.awaitInputs(m, a.Sent)
		p.noteShown(a)
		p.repeatPause(m)
	}
}

// Forget ends the wait for a member that was disconnected or removed.
func (p *Part) Forget(id wire.MemberID) {
	if w := p.waiting(); w != nil {
		w.Settle(id)
	}
}

// TakeRollCall reports whether the host must ask the gateways for the room's members, and pass the result to RollCalled.
func (p *Part) TakeRollCall() (_ rollcall.Room, ask bool) {
	w := p.waiting()
	if w == nil || !w.TakeRollCall(p.env.Clock.Wall) {
		return rollcall.Room{}, false
	}
	restored := w.Cause() == Restored || w.Cause() == Rewound
	return rollcall.Room{ID: p.env.Room, Epoch: p.env.Epoch, Incarnation: p.env.Incarnation, Restored: restored}, true
}

// RollCalled handles the result of a roll call. It takes effect in the next Tick.
func (p *Part) RollCalled(reports []rollcall.Member) {
	w := p.waiting()
	if w == nil {
		return
	}
	var coming []wire.MemberID
	for _, report := range reports {
		switch m := p.members.Get(report.ID); {
		case m != nil && report.Generation < m.Gen: // about an earlier connection
		case report.Left:
			w.Left(report.ID)
		case m == nil, !m.IsBound(), m.IsFollower():
			coming = append(coming, report.ID)
		}
	}
	w.Answered(coming)
}

// advanceWait releases what need not be held any longer. The handler gets the held inputs, then Recovered, then Dropped,
// and then its timers.
func (p *Part) advanceWait() {
	e, w := p.env, p.waiting()
	if w == nil || !e.Runs() {
		return
	}
	phase := w.Advance(e.Clock.Wall)
	p.announcePause()
	p.releaseInputs(phase)
	if !e.Runs() {
		return
	}
	if phase != clock.Paused && e.Clock.Paused() {
		p.state.rewind = Rewind{}
		p.setHold(clock.Hold{Phase: clock.TimersHeld}, true)
	}
	if phase != clock.Running || !e.Runs() {
		return
	}
	var absent []*member.Member
	for _, id := range w.Absentees(e.Clock.Wall) {
		if m := p.members.Get(id); m != nil && m.IsFollower() {
			absent = append(absent, m)
		}
	}
	p.room.Drop(absent)
	if !e.Runs() {
		return
	}
	p.setHold(clock.Hold{}, false)
	if len(p.members.Out.Followers()) == 0 {
		p.endFollowing()
	} else {
		p.members.Out.AwaitFollowers() // there may have been no gateway for them until now
	}
	if !e.Commit.Journaling() {
		p.room.Fire()
	}
}

package member

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// This file sends the frames that concern one connection. Unless a method says otherwise, its member must be bound.

// Scratch returns an empty buffer for a small frame. It is valid until the next call of the Output.
func (o *Output) Scratch() []byte { return o.scratch[:0] }

// Handle returns the handle for m's frames.
func (m *Member) Handle() wire.Handle { return m.port.Handle }

// Tell sends a client frame to m's connection.
func (o *Output) Tell(m *Member, frame []byte) { o.TellAt(m.port.Port, m.Who(), frame) }

// TellAt is like Tell, for a connection that may have lost its member.
func (o *Output) TellAt(p stream.Port, w peer.Who, frame []byte) {
	p.Send(peer.KindTell, peer.AppendTell(o.Head[:0], w), frame)
}

// Probe asks m's client for an echo.
func (o *Output) Probe(m *Member, nonce uint32) {
	o.Tell(m, wire.Probe{Handle: m.Handle(), Nonce: nonce}.Append(o.Scratch()))
}

// TellFailed reports that m's input n has failed. m need not be bound.
func (o *Output) TellFailed(m *Member, n wire.Input, code wire.Code, text string) {
	if m.port != nil {
		o.Tell(m, wire.Failed{Handle: m.Handle(), N: n, Code: code, Text: text}.Append(o.Scratch()))
	}
}

// SendAttached confirms the membership to m's new connection.
func (o *Output) SendAttached(m *Member, at wire.Attach) {
	o.admitted = true
	at = o.env.Describe(at)
	at.Applied, at.Durable = m.Applied, m.durableInput()
	m.Owe()
	m.port.Port.Send(peer.KindAttached, peer.AppendAttached(o.Head[:0], m.Who(), at), nil)
	if m.Applied > 0 { // the last ack may have been lost, and the client's code may wait for it
		o.Ack(m)
	}
	if o.storePaused {
		o.tellStore(m)
	}
}

// Admitted reports whether this instance has confirmed a membership to any client.
func (o *Output) Admitted() bool { return o.admitted }

// SendReplaced notifies m's connection that another one holds the membership now.
func (o *Output) SendReplaced(m *Member, why error) {
	m.detach()
	m.port.Port.Send(peer.KindLeft, stream.AppendLeft(o.Head[:0], m.Who(), why), nil)
}

// SendGone notifies every gateway that the room has closed.
func (o *Output) SendGone(reason string) {
	for _, q := range o.portList {
		g := peer.Gone{Handle: q.Handle, Epoch: o.env.Epoch, Code: wire.CodeRoomClosed, Text: reason}
		q.Port.Send(peer.KindGone, g.Append(o.Head[:0]), nil)
	}
}

// StoreRunning notifies members if durable acks have paused or resumed.
func (o *Output) StoreRunning(running bool) {
	if o.storePaused != running || !o.env.Commit.Checkpointed() {
		return
	}
	o.storePaused = !running
	for m := range o.Bound {
		o.tellStore(m)
	}
}

func (o *Output) tellStore(m *Member) {
	o.Tell(m, wire.Store{Handle: m.Handle(), Running: !o.storePaused}.Append(o.Scratch()))
}

// expectInterval is the minimum time between identical Expect frames.
const expectInterval = 200 * time.Millisecond

// gap records the last Expect frame sent to a member.
type gap struct {
	next wire.Input
	at   time.Time
}

// Expect asks the client to resend from the next input. Every input after a gap
// triggers it, so it repeats the request only after expectInterval.
func (o *Output) Expect(m *Member) {
	next := m.Applied + 1
	if g := o.gaps[m.WireID]; g.next == next && o.env.Clock.Wall.Sub(g.at) < expectInterval {
		return
	}
	if o.gaps == nil {
		o.ownRare().gaps = map[wire.MemberID]gap{}
	}
	o.gaps[m.WireID] = gap{next, o.env.Clock.Wall}
	o.Tell(m, wire.Expect{Handle: m.port.Handle, Next: next}.Append(o.scratch[:0]))
}

// Expects reports whether the client of a member has been asked to resend from input n.
func (o *Output) Expects(id wire.MemberID, n wire.Input) bool { return o.gaps[id].next == n }

// ForgetGap lets the next Expect ask at once.
func (o *Output) ForgetGap(id wire.MemberID) { delete(o.gaps, id) }

package roomtest

import (
	"bytes"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// This file is a Player's side of the protocol.

// gateway returns the gateway that p uses.
func (p *Player) gateway() *gateway { return p.rt.gateways[int(p.id)%len(p.rt.gateways)] }

// join attaches a new player. If its user has a seat, it takes that, as a gateway does.
func (p *Player) join() {
	m := p.rt.actor.Roster().SeatOf(p.user)
	if m == nil {
		p.attach(peer.WhyJoin)
		return
	}
	offered := func() bool {
		a := p.request(peer.WhyJoin)
		return p.rt.actor.OfferSeat(p.rt.w.now, member.Discard{}, &a) == reason.HeldSeat
	}
	if !offered() { // the seat's last change is not saved yet
		p.rt.Checkpoint()
		if !offered() {
			p.attach(peer.WhyJoin)
			return
		}
	}
	p.id = m.WireID
	a := p.request(peer.WhyJoin)
	a.Seat = peer.SeatExisting | peer.SeatTake
	p.attachWith(a)
}

func (p *Player) attach(why peer.Why) {
	p.rt.load()
	p.attachWith(p.request(why))
}

func (p *Player) request(why peer.Why) peer.Attach {
	a := peer.Attach{
		Handle: p.gateway().handle, Member: p.id, Generation: p.gen, Instance: p.instance, Why: why,
		At: p.at, Room: p.rt.id(), User: p.user, Data: p.data, Claims: p.claims, Sent: peer.MarkInput(p.sent),
	}
	if why != peer.WhyJoin {
		a.Incarnation = p.rt.incarnation
	}
	return a
}

func (p *Player) attachWith(a peer.Attach) {
	p.conn, p.asking, p.err = p.gateway(), true, nil
	p.rt.actor.Attach(p.rt.w.now, p.conn, a)
	if p.lag.rtt != 0 {
		p.rt.actor.SetRTT(p.rt.w.now, p.id, p.lag.rtt)
	}
	p.rt.check()
}

func (p *Player) attached(gen wire.Generation, a wire.Attach) {
	p.asking, p.gen = false, gen
	if a.How == wire.HowResumed {
		if a.Count != p.count || a.Seq > p.at.Seq {
			p.broken("resumed at sequence %d with %d messages, but the client is at %d with %d", a.Seq, a.Count, p.at.Seq, p.count)
		}
		p.at.Epoch = a.Epoch
	} else {
		p.at, p.count = wire.Position{Epoch: a.Epoch, Seq: a.Seq}, a.Count
		if !p.following {
			p.unread = nil
		}
		if a.How != wire.HowJoined {
			p.resync++
		}
	}
	p.shared.on, p.shared.owed, p.shared.pieces = a.Shares, a.Shares, nil
	p.following = false
	p.durable = 0
	p.forget(a.Durable)
	p.resendFrom = a.Applied + 1
}

func (p *Player) refused(e *wire.Error) {
	retry := e.Code == wire.CodeBusy && !p.rt.w.lone() || e.Code == wire.CodeUnavailable
	if retry && (p.following || p.at != wire.Position{}) {
		p.conn, p.asking, p.resendFrom = nil, false, 0
		p.reconnectAfter(time.Duration(max(e.RetryMS, 1)) * time.Millisecond)
		return
	}
	p.err = e
	p.end(e.Code, e.Text)
}

// reconnectAfter makes the player reconnect on its own, as a client does.
func (p *Player) reconnectAfter(d time.Duration) {
	p.retries++
	this := p.retries
	p.rt.w.after(d, func() {
		if p.retries == this && p.conn == nil && p.code == wire.CodeNone {
			p.Back()
		}
	})
}

// gotFrame handles a frame for the client.
func (p *Player) gotFrame(frame []byte) {
	switch wire.TypeOf(frame) {
	case wire.TypeMessage, wire.TypeLatest, wire.TypeEphemeral:
		m, err := wire.DecodeMessage(frame)
		if err != nil {
			p.broken("%v", err)
		}
		if m.Type == wire.TypeMessage {
			if m.Seq <= p.at.Seq {
				p.broken("message %d arrived after %d", m.Seq, p.at.Seq)
			}
			p.at.Seq = m.Seq
			p.count++
		}
		p.put(m)
	case wire.TypeState:
		p.gotState(frame)
	case wire.TypeAnswer:
		f, err := wire.DecodeAnswer(frame)
		if err != nil {
			p.broken("%v", err)
		}
		if f.N == p.sent && p.answer == nil { // a restored room responds again
			f.Payload = bytes.Clone(f.Payload)
			p.answer = &f
		}
	case wire.TypeFailed:
		f, err := wire.DecodeFailed(frame)
		if err != nil {
			p.broken("%v", err)
		}
		if f.N == p.sent {
			p.failed = wire.Refuse(f.Code, f.Text)
		}
	case wire.TypeExpect:
		f, err := wire.DecodeExpect(frame)
		if err != nil {
			p.broken("%v", err)
		}
		p.resendFrom = f.Next
	}
}

func (p *Player) acked(a peer.MemberAck) {
	if a.Count != p.count {
		p.broken("received %d of %d reliable messages", p.count, a.Count)
	}
	p.forget(a.Durable)
}

func (p *Player) forget(durable wire.Input) {
	if durable == p.durable { // as in most acks
		return
	}
	p.durable = durable
	for n := range p.kept {
		if n <= durable {
			delete(p.kept, n)
			delete(p.sentAt, n)
			delete(p.requests, n)
			delete(p.lag.views, n)
		}
	}
}

// broken fails the test because the room violated a delivery guarantee.
func (p *Player) broken(format string, args ...any) {
	p.rt.t.Helper()
	p.rt.t.Fatalf("delivery guarantee violated for %q: "+format, append([]any{p.user}, args...)...)
}

func (p *Player) end(code wire.Code, text string) {
	p.conn, p.asking, p.resendFrom = nil, false, 0
	p.code, p.reason = code, text
	clear(p.kept)
}

// resend sends the inputs that the room does not have.
func (p *Player) resend() {
	p.rt.t.Helper()
	n := p.resendFrom
	p.resendFrom = 0
	if p.conn != nil && p.rt.actor.Outage().Waits() {
		p.rt.actor.Ages(p.rt.w.now, p.conn, p.who(), p.ages)
	}
	for ; n <= p.sent && p.conn != nil; n++ {
		if b, ok := p.kept[n]; ok {
			p.transmit(n, b)
		}
	}
}

func (p *Player) transmit(n wire.Input, b []byte) {
	p.rt.t.Helper()
	in := backlog.Input{Port: p.conn, Who: p.who(), N: n, View: p.lag.views[n], Payload: b}
	switch {
	case b == nil && p.stepsAway:
		in.Kind = backlog.StepAway
	case b == nil:
		in.Kind = backlog.Leave
	case p.requests[n]:
		in.Kind, in.To = backlog.Request, n-1
	}
	p.rt.actor.Receive(p.rt.w.now, in)
	p.rt.check()
}

func (p *Player) who() peer.Who {
	return peer.Who{Handle: p.conn.handle, Member: p.id, Generation: p.gen}
}

// ages iterates over the inputs that are not yet durable, and how long ago they were sent.
func (p *Player) ages(yield func(wire.Input, time.Duration) bool) {
	for n := p.durable + 1; n <= p.sent; n++ {
		if at, ok := p.sentAt[n]; ok && !yield(n, p.rt.w.now.Sub(at)) {
			return
		}
	}
}

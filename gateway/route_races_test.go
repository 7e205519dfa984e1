package gateway

import (
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// wantCutOff checks that the connection is closed for a resume, and is told nothing before.
func (p *player) wantCutOff() {
	p.t.Helper()
	if msg, err := p.read(); !websocket.IsCloseError(err, int(wire.CloseCutOff)) {
		p.t.Errorf("got %x, %v; want close code %d", msg, err, wire.CloseCutOff)
	}
}

func (a attachment) refuseAsOwnClient() {
	refusal := peer.AppendRefused(nil, a.who(a.Generation), wire.CodeOf(reason.Refuse(reason.SameClient)))
	_ = a.link.Send(peer.KindRefused, refusal, reason.SameClient.Append(nil)) // the test then misses its effect
}

// The response to an attach of a session that has ended is not the one that the member's next connection waits for.
func TestResumeIsNotAnsweredForAnEndedConnection(t *testing.T) {
	accept := func(a attachment) { a.accept(a.Generation, 10, wire.HowResumed, 99) }
	for name, c := range map[string]struct {
		responseLost bool // the client's token is one generation behind the ended session
		dismissed    bool // the room ends the session; otherwise the client does
		respond      func(attachment)
	}{
		"attached":                     {respond: accept},
		"attached, ahead of the token": {respond: accept, responseLost: true},
		"refused":                      {respond: attachment.refuseAsOwnClient},
		"dismissed, then refused":      {respond: attachment.refuseAsOwnClient, dismissed: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, h := start(t), startHost(t, "h#1")
				n.dir.put(h.at(room, 10))
				p, q, other := n.connect(), n.connect(), n.connect()
				other.join(h, 10) // it keeps the room at the gateway
				j, a := p.join(h, 10)
				resume := wire.Resume{Ref: 1, Token: j.Token, Data: []byte("hi")}
				if c.responseLost {
					p = n.connect()
					p.send(resume)
					h.nextAttach().accept(2, 10, wire.HowResumed, 0)
					p.nextJoined()
				}
				a.link.Close(nil)
				old := h.nextAttach()
				if second := h.nextAttach(); second.Member == j.Member {
					old = second
				}
				if c.dismissed {
					must(t, old.link.Send(peer.KindLeft, peer.AppendLeft(nil, old.who(1), wire.CodeReplaced, peer.ReplacedByItself), nil))
				} else {
					must(t, p.ws.Close())
				}
				networkOf(t).settle()
				q.send(resume)
				networkOf(t).settle()
				c.respond(old)
				w := h.nextAttach().accept(5, 10, wire.HowResumed, 0)
				back := q.nextJoined()
				q.send(input{Handle: back.Handle, N: 1})
				if got, _, _, _ := peer.DecodeInput(h.next(peer.KindInput).body); got != w || back.Seq != 0 {
					t.Errorf("resumed at %d as %+v, want 0 and %+v", back.Seq, got, w)
				}
			})
		})
	}
}

func TestResumeBesideDeadConnectionsDoesNotWait(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		j, _ := n.connect().join(h, 10)
		for gen := wire.Generation(2); gen < 6; gen++ { // each response is lost, and no connection closes
			p, began := n.connect(), time.Now()
			p.send(wire.Resume{Ref: 1, Token: j.Token, Data: []byte("hi")})
			h.nextAttach().accept(gen, 10, wire.HowResumed, 0)
			p.nextJoined()
			if took := time.Since(began); took >= 20*time.Millisecond {
				t.Errorf("generation %d took %v", gen, took)
			}
		}
	})
}

func TestOutdatedResumeOfTheSameClientIsNotToldReplaced(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p, late := n.connect(), n.connect()
		j, a := p.join(h, 10)
		late.send(wire.Resume{Ref: 1, Token: j.Token, Data: []byte("hi")})
		h.nextAttach().refuseAsOwnClient()
		late.wantCutOff()
		a.say(10, 1, "still here")
		p.nextMessage(1)
	})
}

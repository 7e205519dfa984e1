package gateway

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// speak connects a client of a minor version.
func (n *node) speak(minor uint8) *player {
	n.t.Helper()
	p := n.dial()
	p.send(wire.Hello{Minor: minor, Instance: wire.Instance{1}})
	p.next(wire.TypeWelcome)
	return p
}

// share answers that the member is attached to a room that shares state.
func (a attachment) share(gen wire.Generation, e wire.Epoch, how wire.How) {
	a.link.Send(peer.KindAttached, peer.AppendAttached(nil, a.who(gen), wire.Attach{
		How: how, Host: a.host.id, Epoch: e, Incarnation: 7, Shares: true,
	}), nil)
}

// show sends a piece of state to all, or to those listed.
func (a attachment) show(e wire.Epoch, f wire.State, listed ...wire.MemberID) {
	f.Handle = a.Handle
	to := peer.ToAll
	if len(listed) > 0 {
		to = peer.ToOnly
	}
	a.link.Send(peer.KindOutput, peer.AppendOutputHead(nil, a.Handle, e, to, listed), f.Append(nil))
	networkOf(a.host.t).settle() // state that waits for a writer would be left out
}

// showAlone sends a piece that the member alone sees.
func (a attachment) showAlone(f wire.State) {
	f.Handle = a.Handle
	a.link.Send(peer.KindTell, f.Append(peer.AppendTell(nil, a.who(1))), nil)
	networkOf(a.host.t).settle()
}

// nextPiece reads the fragments of a piece of state that has size bytes.
func (p *player) nextPiece(size int) (f wire.State, err error) {
	p.t.Helper()
	var body []byte
	for {
		f, err = wire.DecodeState(p.next(wire.TypeState))
		body = append(body, f.Body...)
		if err != nil || len(body) >= size || f.Flags&wire.StateMore == 0 {
			f.Body = body
			return f, err
		}
	}
}

func (p *player) nextState(want wire.State) {
	p.t.Helper()
	f, err := p.nextPiece(len(want.Body))
	if err != nil || f.Flags != want.Flags || f.Version != want.Version || string(f.Body) != string(want.Body) {
		p.t.Fatalf("state %+v, %v, want %+v", f, err, want)
	}
}

func (p *player) joinShared(h *fakeHost) (wire.Joined, attachment) {
	p.t.Helper()
	p.send(wire.Join{Ref: 5, Mode: wire.ModeJoin, Kind: room.Kind(), Name: room.Name(), Data: []byte("hi")})
	a := h.nextAttach()
	a.share(1, 10, wire.HowJoined)
	j := p.nextJoined()
	if !j.Shares {
		p.t.Fatal("joined does not say that the room shares")
	}
	return j, a
}

func TestStateFollowsItsMember(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.speak(wire.Minor)
		j, a := p.joinShared(h)
		whole := wire.State{Flags: wire.StateCatchesUp | wire.StateWhole, Version: 50, Body: []byte("all")}
		own := wire.State{Flags: whole.Flags | wire.StateMore, Body: []byte("my hand")}
		change := wire.State{Version: 60, Body: []byte("one card")}
		a.show(10, change) // it has nothing yet that could change
		a.say(10, 1, "hello")
		a.showAlone(own)
		a.show(10, whole, a.Member)
		a.show(10, change)
		p.nextMessage(1)
		p.nextState(own)
		p.nextState(whole)
		p.nextState(change)

		a.link.Close(nil)
		b := h.nextAttach()
		if want := (wire.StatePosition{StateEpoch: 10, Version: 60}); b.State != want {
			t.Errorf("attached again from %+v, want %+v", b.State, want)
		}
		b.share(1, 10, wire.HowResumed)
		if f := p.nextAttached(); !f.Shares {
			t.Error("attached does not say that the room shares")
		}
		b.show(10, change)
		b.show(10, whole)
		p.nextState(whole)

		p.ws.Close()
		h.next(peer.KindDetach)
		q, at := n.speak(wire.Minor), wire.StatePosition{StateEpoch: 10, Version: 55}
		q.send(wire.Resume{Ref: 1, Token: j.Token, Data: []byte("hi"), State: at})
		c := h.nextAttach()
		if c.State != at {
			t.Errorf("resumed from %+v, want %+v", c.State, at)
		}
		c.accept(2, 10, wire.HowResumed, 0) // the room shares no longer
		q.nextJoined()
		c.show(10, whole)
		c.link.Close(nil)
		if d := h.nextAttach(); d.State != (wire.StatePosition{}) {
			t.Errorf("attached again from %+v, want none", d.State)
		}
	})
}

// A client that reads nothing is owed state, and no more than that waits for it, while messages go on. When it has
// read them it gets what catches up.
func TestSlowClientIsOwedState(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) { l.SendBuffer = 8 << 10 })), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		slow, quick := n.speak(wire.Minor), n.speak(wire.Minor)
		setReadBuffer(t, slow.ws.NetConn(), 8<<10)
		slow.joinShared(h)
		_, a := quick.joinShared(h)
		f := wire.State{Flags: wire.StateCatchesUp, Version: 1, Body: make([]byte, 8<<10)}
		a.show(10, f)
		quick.nextState(f)
		for f.Flags = 0; testutil.ToFloat64(n.metrics.Out[wire.TypeOwed]) == 0; quick.nextState(f) {
			if f.Version++; f.Version > 1000 {
				t.Fatal("it was never owed state")
			}
			a.show(10, f)
		}
		owedAt := f.Version
		for range 100 {
			f.Version++
			a.show(10, f)
			quick.nextState(f)
		}
		a.say(10, 1, "hello")
		quick.nextMessage(1)
		if bytes := pending(n.Gateway); bytes > 100 {
			t.Errorf("%d bytes wait", bytes)
		}
		var last wire.Version
		for {
			msg, err := slow.read()
			if err != nil {
				t.Fatal(err)
			}
			if wire.TypeOf(msg) == wire.TypeOwed {
				break
			}
			got, err := wire.DecodeState(msg)
			if err == nil && got.Flags&wire.StateMore != 0 {
				continue
			}
			if err != nil || got.Version != last+1 {
				t.Fatalf("version %d after %d, %v", got.Version, last, err)
			}
			last = got.Version
		}
		slow.nextMessage(1)
		who, at, err := peer.DecodeBehind(h.next(peer.KindBehind).body)
		if err != nil || at.StateEpoch != 10 || at.Version > last || last >= owedAt {
			t.Fatalf("asked from %+v, %v, with %d read and state owed at %d", at, err, last, owedAt)
		}
		f.Flags = wire.StateCatchesUp
		a.show(10, f, who.Member)
		slow.nextState(f)
		f.Flags, f.Version = 0, f.Version+1
		a.show(10, f)
		slow.nextState(f)
	})
}

// A state that takes a slow client longer than the room needs for its next changes arrives all the same.
func TestLargeStateIsNotLeftOut(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) { l.SendBuffer = 8 << 10 })), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.speak(wire.Minor)
		setReadBuffer(t, p.ws.NetConn(), 16<<10)
		_, a := p.joinShared(h)
		const pieces = 16 // several times what may wait of a member's own
		f := wire.State{Flags: wire.StateCatchesUp | wire.StateWhole | wire.StateMore, Body: make([]byte, wire.MaxPayload)}
		for range pieces - 1 {
			a.show(10, f, a.Member)
		}
		f.Flags, f.Version = wire.StateCatchesUp|wire.StateWhole, 1
		a.show(10, f, a.Member)
		until(t, "changes are left out", func() bool {
			f.Version++
			a.show(10, wire.State{Version: f.Version, Body: f.Body})
			return testutil.ToFloat64(n.metrics.Out[wire.TypeOwed]) > 0
		})
		for i := range pieces {
			got, err := p.nextPiece(wire.MaxPayload)
			if err != nil || len(got.Body) != wire.MaxPayload || got.Flags&wire.StateMore == 0 != (i == pieces-1) {
				t.Fatalf("piece %d: flags %d, %d bytes, %v", i, got.Flags, len(got.Body), err)
			}
		}
		p.next(wire.TypeOwed)
		if _, at, err := peer.DecodeBehind(h.next(peer.KindBehind).body); err != nil || at.Version != 1 {
			t.Errorf("asked from version %d, %v, want 1", at.Version, err)
		}
	})
}

// Otherwise a client that needs more than one tick to read the state would get nothing but full states.
func TestDeltasWaitBehindALargeState(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) { l.SendBuffer = 8 << 10 })), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.speak(wire.Minor)
		setReadBuffer(t, p.ws.NetConn(), 64<<10)
		_, a := p.joinShared(h)
		const full = wire.StateCatchesUp | wire.StateWhole
		all := slices.Repeat([]wire.State{{Flags: full | wire.StateMore, Body: make([]byte, wire.MaxPayload)}}, 8)
		all = append(all, wire.State{Flags: full, Version: 1, Body: []byte("end")})
		for v := range wire.Version(20) {
			all = append(all, wire.State{Version: 2 + v, Body: []byte("x")})
		}
		for _, f := range all {
			a.show(10, f)
		}
		for _, f := range all {
			p.nextState(f)
		}
	})
}

//go:build integration

package gateway

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/clientversion"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// die has a gateway that has handed over end without its sockets, as an exec would.
func (n *node) die() {
	n.t.Helper()
	n.stopMesh()
	var all []*conn
	for _, l := range n.loops.all {
		for _, c := range l.Watched() {
			l.Remove(int(c.out.fd), c)
			c.onLoop = false
			n.handover.park(c)
		}
	}
	for _, c := range n.handover.parked {
		if c.pending == nil || c.pending.upgraded {
			all = append(all, c)
			fd, err := unix.Open("/dev/null", unix.O_RDWR|unix.O_CLOEXEC, 0)
			if err != nil {
				n.t.Fatal(err)
			}
			c.out.close()
			c.out.fd = int32(fd)
		} else {
			n.http.remove(c.from.addr())
			n.pending.remove(c.pending)
			n.group.untrack()
		}
	}
	n.handover.parked = all
	n.TakeBack()
	go n.stop() // a goroutine that waits for a full socket ends only when its client reads
}

// passOn has another gateway take up the connections of n.
func (n *node) passOn(change ...func(*Config)) *node {
	n.t.Helper()
	return n.successor(change...).serve()
}

// successor is passOn, except that the other gateway does not serve yet.
func (n *node) successor(change ...func(*Config)) *node {
	n.t.Helper()
	l, err := n.HandOver(n.t.Context(), 0)
	if err != nil {
		n.t.Fatal(err)
	}
	fd, err := unix.Dup(l.File)
	if err != nil {
		n.t.Fatal(err)
	}
	n.die()
	return newNode(n.t, slices.Insert(change, 0, noLinger, func(c *Config) { c.Legacy, c.Directory = &HandoverState{File: fd}, n.dir })...)
}

// olderHosts is for a gateway whose hosts don't answer when it asks them to keep their output.
func olderHosts(c *Config) { c.timeouts.hold = time.Millisecond }

// keepingHost starts the room's host, which keeps what it says while n restarts. It calls goesOn, which may be nil, before
// it says so.
func (n *node) keepingHost(goesOn func()) *fakeHost {
	n.t.Helper()
	h := &fakeHost{t: n.t, id: "host#1", got: make(chan message, 1<<16), keeps: true, goesOn: goesOn}
	h.open("127.0.0.1:0")
	n.dir.put(h.at(room, 5))
	return h
}

// onLoops counts the connections that loops read.
func (n *node) onLoops() (all int) {
	for _, l := range n.loops.all {
		all += l.Len()
	}
	return all
}

func TestConnectionsPassToTheNextProcess(t *testing.T) {
	g, h := start(t, olderHosts), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	idle, plays, half, silent := g.connect(), g.connect(), g.connect(), g.dial()
	fresh := g.dialTCP()
	until(t, "the fresh connection is there", func() bool { return g.onLoops() == 5 })

	plays.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1", Data: []byte("red")})
	first := h.nextAttach()
	first.accept(1, 5, wire.HowJoined, 2)
	joined := plays.nextJoined()
	first.say(5, 3, "three")
	plays.nextMessage(3)
	ping := clientFrame(finBinary, echo(7))
	half.ws.NetConn().Write(ping[:6])
	until(t, "half a message is read", func() bool { return g.onLoops() == 4 })

	next := g.passOn()

	again := h.nextAttach()
	if again.Handle != first.Handle || again.Member != first.Member || again.Why != peer.WhyReattach ||
		again.At != (wire.Position{Epoch: 5, Seq: 3}) || string(again.Data) != "red" || again.Conn != first.Conn {
		t.Errorf("attached again as %+v, after %+v", again.Attach, first.Attach)
	}
	again.accept(1, 5, wire.HowResumed, 3)
	plays.nextAttached()
	again.say(5, 4, "four")
	plays.nextMessage(4)
	plays.send(input{Handle: joined.Handle, N: 1, Payload: []byte("left")})
	h.next(peer.KindInput)

	half.ws.NetConn().Write(ping[6:])
	half.next(wire.TypePong)
	idle.sendBytes(echo(8))
	idle.next(wire.TypePong)
	silent.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}, Agent: "test"})
	silent.next(wire.TypeWelcome)
	fmt.Fprintf(fresh, "GET / HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"+
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: limpet.v1\r\n\r\n", g.addr)
	var answer [64]byte
	if k, err := fresh.Read(answer[:]); err != nil || !bytes.HasPrefix(answer[:k], []byte("HTTP/1.1 101")) {
		t.Errorf("handshake after the restart: %q, %v", answer[:k], err)
	}
	until(t, "the pause is over", func() bool { return next.HandoverStats().Pause > 0 })
	if got := next.HandoverStats(); got.Restarts != 1 || got.Connections != 4 || got.Parted != 0 {
		t.Errorf("handed over: %+v", got)
	}
}

// With a host that keeps what it says, members go on without being attached again.
func TestMembersGoOnAtTheirHosts(t *testing.T) {
	g := start(t)
	h := g.keepingHost(nil)
	stays, leaves := g.connect(), g.connect()
	var members []attachment
	for _, p := range []*player{stays, leaves} {
		p.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1"})
		a := h.nextAttach()
		a.accept(1, 5, wire.HowJoined, 2)
		p.nextJoined()
		members = append(members, a)
	}
	next := g.passOn()
	a := members[0]
	a.link = h.next(peer.KindGoOn).from
	a.say(5, 3, "three")
	stays.nextMessage(3)
	stays.send(input{Handle: a.Handle, N: 1, Payload: []byte("left")})
	if m := <-h.got; m.kind != peer.KindInput {
		t.Errorf("after the restart came a message %#x", m.kind)
	}
	leaves.ws.Close()
	if w, err := peer.DecodeDetach(h.next(peer.KindDetach).body); err != nil || w.Member != members[1].Member {
		t.Errorf("detached %+v, %v", w, err)
	}
	if _, err := next.HandOver(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	next.TakeBack()
	h.next(peer.KindGoOn)
	a.say(5, 4, "four")
	stays.nextMessage(4)
}

// What players do before their rooms go on is not lost, although nothing has their clients send it again. Members whose
// connections did not pass on are gone at the host, as are their rooms here.
func TestNothingIsLostBeforeAHostGoesOn(t *testing.T) {
	g, answer := start(t), make(chan struct{})
	h := g.keepingHost(func() { <-answer })
	g.dir.put(h.at("chat/r2", 5))
	stays, leaves := g.connect(), g.connect()
	joined, _ := stays.join(h, 5)
	left, _ := leaves.joinRoom(h, "chat/r2", 5)
	for _, c := range g.conns.all() {
		c.mu.Lock()
		leaving := c.sessionLocked(left.Handle) != nil
		c.mu.Unlock()
		if leaving {
			c.out.mu.Lock()
			c.out.sealed = true // as if it were closing
			c.out.mu.Unlock()
		}
	}
	next := g.passOn()
	stays.send(input{Handle: joined.Handle, N: 1, Payload: []byte("left")})
	time.Sleep(50 * time.Millisecond) // in which it would be read
	close(answer)
	if m := h.next(peer.KindRelease); u32(m.body) != uint32(left.Handle) {
		t.Errorf("released %x, want %d", m.body, left.Handle)
	}
	h.next(peer.KindInput)
	if _, ok := next.Where("chat/r2"); ok {
		t.Error("a room without members stays")
	}
}

// A member whose client goes while its host takes long to answer is detached there in the end.
func TestMembersGoneBeforeAHostGoesOn(t *testing.T) {
	g, answer := start(t), make(chan struct{})
	h := g.keepingHost(func() { <-answer })
	stays, leaves := g.connect(), g.connect()
	stays.join(h, 5)
	_, gone := leaves.join(h, 5)
	next := g.successor(func(c *Config) { c.timeouts.continuation = time.Millisecond })
	if _, err := next.mesh.Link(t.Context(), h.id, h.addr); err != nil { // so that only the answer is late
		t.Fatal(err)
	}
	next.serve()
	leaves.ws.NetConn().Close()
	until(t, "its connection ends", func() bool { return next.Connections() == 1 }) // the wait for the host is over
	close(answer)
	if w, err := peer.DecodeDetach(h.next(peer.KindDetach).body); err != nil || w.Member != gone.Member {
		t.Errorf("detached %+v, %v", w, err)
	}
}

// A sweep that comes before a host's answer does not attach its members anew.
func TestSweepWaitsForAHostToGoOn(t *testing.T) {
	g, answer := start(t), make(chan struct{})
	h := g.keepingHost(func() { <-answer })
	p := g.connect()
	joined, _ := p.join(h, 5)
	next := g.passOn()
	next.sweepRoutes(time.Now(), false)
	until(t, "the sweep's dials are over", func() bool { return next.hosts.redials.count() == 0 })
	close(answer)
	p.send(input{Handle: joined.Handle, N: 1, Payload: []byte("left")})
	h.next(peer.KindInput) // that of a member who waits for an attach would be dropped
}

// A gateway may restart again before its members have gone on.
func TestRestartAfterARestart(t *testing.T) {
	g, answer := start(t), make(chan struct{})
	h := g.keepingHost(func() { <-answer })
	p := g.connect()
	joined, _ := p.join(h, 5)
	next := g.passOn()
	time.AfterFunc(50*time.Millisecond, func() { close(answer) })
	next = next.passOn()
	p.send(input{Handle: joined.Handle, N: 1, Payload: []byte("left")})
	h.next(peer.KindInput)
	if got := next.HandoverStats(); got.Restarts != 2 || got.Connections != 1 {
		t.Errorf("handed over: %+v", got)
	}
}

// A list that takes long is cut short, and answered all the same.
func TestListsDuringAHandover(t *testing.T) {
	g := start(t, func(c *Config) { c.timeouts.lists = time.Millisecond })
	g.dir.mu.Lock()
	g.dir.onList = func(directory.Query) error {
		until(t, "the list is cut short", func() bool {
			g.handover.mu.Lock()
			defer g.handover.mu.Unlock()
			return g.handover.listCtx == nil
		})
		return nil
	}
	g.dir.mu.Unlock()
	p := g.connect()
	p.send(wire.List{Ref: 1, Kind: "chat", Most: 5})
	until(t, "the hosts are asked", func() bool { return len(g.dir.listed()) == 1 })
	g.passOn()
	p.next(wire.TypeRooms)
}

// What a slow client has not taken yet comes to it from the next process, whole and in order.
func TestUnsentOutputPassesOn(t *testing.T) {
	g, h := start(t, olderHosts), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	p := g.connect()
	p.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1"})
	a := h.nextAttach()
	a.accept(1, 5, wire.HowJoined, 0)
	p.nextJoined()
	big := bytes.Repeat([]byte("x"), 60_000)
	sent := wire.Seq(0)
	waits := func() bool {
		for _, c := range g.conns.all() {
			if n, _ := c.out.depth(); n > 100_000 {
				return true
			}
		}
		return false
	}
	for !waits() {
		sent++
		a.output(5, peer.ToOnly, []wire.MemberID{a.Member}, wire.Message{Type: wire.TypeMessage, Seq: sent, Payload: big})
		time.Sleep(time.Millisecond)
	}
	g.passOn()
	again := h.nextAttach()
	if again.At.Seq > sent {
		t.Errorf("position %d of %d", again.At.Seq, sent)
	}
	for seq := wire.Seq(1); seq <= again.At.Seq; seq++ {
		if m := p.nextMessage(seq); len(m.Payload) != len(big) {
			t.Fatalf("message %d has %d bytes", seq, len(m.Payload))
		}
	}
	again.accept(1, 5, wire.HowResumed, again.At.Seq)
	p.nextAttached()
}

// If no other process takes the connections, the gateway goes on with them.
func TestTakeBack(t *testing.T) {
	g, h := start(t, olderHosts), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	idle, plays := g.connect(), g.connect()
	plays.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1"})
	h.nextAttach().accept(1, 5, wire.HowJoined, 0)
	plays.nextJoined()
	ping := clientFrame(finBinary, echo(7))
	idle.ws.NetConn().Write(ping[:6])
	for range 3 {
		if _, err := g.HandOver(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := g.HandOver(t.Context(), 0); err == nil {
			t.Error("handed over twice")
		}
		g.TakeBack()
		h.nextAttach().accept(1, 5, wire.HowResumed, 0)
		plays.nextAttached()
	}
	for _, c := range g.conns.all() {
		if !closesOnExec(c) {
			t.Error("a socket would stay open in every program that this one runs")
		}
	}
	idle.ws.NetConn().Write(ping[6:])
	idle.next(wire.TypePong)
	g.connect()
}

func closesOnExec(c *conn) bool {
	flags, err := unix.FcntlInt(uintptr(c.out.fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC != 0
}

// A socket that stays open without a connection in the next process would leave its client waiting.
func TestOnlySocketsThatPassStayOpen(t *testing.T) {
	g := start(t)
	g.connect()
	g.connect()
	all := g.conns.all()
	passes, breaks := all[0], all[1]
	breaks.out.close()
	if _, err := g.HandOver(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if closesOnExec(passes) || !closesOnExec(breaks) {
		t.Errorf("an exec closes the socket that passes: %t; the broken one: %t", closesOnExec(passes), closesOnExec(breaks))
	}
	g.TakeBack()
	next := g.passOn()
	until(t, "the next process closes its sockets at an exec", func() bool {
		return next.Connections() == 1 && closesOnExec(next.conns.all()[0])
	})
}

// An older next process would take a spectator for a member.
func TestSpectatorsAreNotHandedOver(t *testing.T) {
	g, h := start(t, olderHosts), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	fan := g.connectCurrent()
	fan.send(spectate)
	h.nextAttach().accept(1, 5, wire.HowJoined, 0)
	fan.nextJoined()
	if _, err := g.HandOver(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if !closesOnExec(g.conns.all()[0]) {
		t.Error("the spectator's socket survives the exec")
	}
	g.TakeBack()
}

// A join that comes while the gateway prepares is asked for again; one in flight is waited for.
func TestJoinsDuringAHandover(t *testing.T) {
	g, h := start(t, olderHosts), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	p := g.connect()
	p.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1"})
	a := h.nextAttach()
	handed := make(chan error, 1)
	go func() {
		_, err := g.HandOver(t.Context(), 0)
		handed <- err
	}()
	until(t, "the handover begins", g.handover.begun)
	p.send(wire.Join{Ref: 2, Kind: "chat", Name: "r2"})
	if f, err := wire.DecodeError(p.next(wire.TypeError)); err != nil || f.Ref != 2 || f.Error.Code != wire.CodeBusy || f.Error.RetryMS == 0 {
		t.Errorf("a join during the handover: %+v, %v", f, err)
	}
	a.accept(1, 5, wire.HowJoined, 0)
	p.nextJoined()
	if err := <-handed; err != nil {
		t.Fatal(err)
	}
	g.TakeBack()
}

// A join that does not end is given up.
func TestHandoverGivesUpAJoin(t *testing.T) {
	g, h := start(t, olderHosts, func(c *Config) { c.timeouts.joins = time.Millisecond }), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	p := g.connect()
	p.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1"})
	h.nextAttach() // and no answer
	if _, err := g.HandOver(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if f, err := wire.DecodeError(p.next(wire.TypeError)); err != nil || f.Ref != 1 || f.RetryMS == 0 {
		t.Errorf("a join without an end: %+v, %v", f, err)
	}
	g.TakeBack()
	p.sendBytes(echo(9))
	p.next(wire.TypePong)
}

// Only crypto/tls knows the state of its connections: those clients come back, to this gateway or another.
func TestPlayersOverTLSAreToldToResume(t *testing.T) {
	a := newAuthority(t)
	g := startTLS(t, a, noLinger, olderHosts)
	p, _, _ := g.connectTLS(a)
	if _, err := g.HandOver(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if f, err := wire.DecodeGoAway(p.next(wire.TypeGoAway)); err != nil || f.SpreadMS == 0 {
		t.Errorf("told %+v, %v", f, err)
	}
	if code := p.closed(); code != int(wire.CloseShutdown) {
		t.Errorf("closed with %d", code)
	}
	g.TakeBack()
	back, err := g.dialTLS(a.pool(), nil)
	if err != nil {
		t.Fatal(err)
	}
	back.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}, Agent: "test"})
	back.next(wire.TypeWelcome)
}

// A player is pinged while it can still play. If it returns while other connections are closing, it is not refused.
func TestPlayersOverTLSAreCheckedAndThenQueued(t *testing.T) {
	a := newAuthority(t)
	g := startTLS(t, a, olderHosts, func(c *Config) { c.timeouts.pathCheck = never })
	p, _, _ := g.connectTLS(a)
	checked, pong := false, p.ws.PingHandler()
	p.ws.SetPingHandler(func(data string) error {
		checked = checked || (data == pathCheckPayload && !g.handover.begun())
		return pong(data)
	})
	handedOver := make(chan error, 1)
	go func() {
		_, err := g.HandOver(t.Context(), 0)
		handedOver <- err
	}()
	if code := p.closed(); code != int(wire.CloseShutdown) || !checked {
		t.Errorf("closed with %d; checked before: %v", code, checked)
	}
	if g.loops.accepting.TryLock() {
		g.loops.accepting.Unlock()
		t.Error("the gateway accepts connections that it would refuse")
	}
	_ = p.ws.Close() // it ends the gateway's linger
	must(t, <-handedOver)
	g.TakeBack()
}

// What players bring need not be text.
func TestAnyBytesPassOn(t *testing.T) {
	const odd = "\xff\x00\xc3"
	users := func(c *Config) {
		c.Authenticate = func(context.Context, []byte) (Identity, error) {
			return Identity{User: "ann", Kinds: []string{"chat", odd}}, nil
		}
	}
	g, h := start(t, users, olderHosts), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	p := g.connect()
	p.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1", Data: []byte(odd)})
	h.nextAttach().accept(1, 5, wire.HowJoined, 0)
	p.nextJoined()
	g.passOn(users)
	if a := h.nextAttach(); string(a.Data) != odd || a.User != "ann" {
		t.Errorf("attached again as %+v", a.Attach)
	}
}

// A connection whose record can't be read is closed, so that its client resumes. It costs the others nothing.
func TestUnreadableConnectionIsClosedAlone(t *testing.T) {
	g := start(t)
	h := g.keepingHost(nil)
	stays, lost := g.connect(), g.connect()
	_, first := stays.join(h, 5)
	lost.send(wire.Join{Ref: 1, Kind: "chat", Name: "r1", Data: []byte("12345678")})
	h.nextAttach().accept(1, 5, wire.HowJoined, 0)
	lost.nextJoined()
	next := g.passOn(func(c *Config) {
		all := make([]byte, 4<<10)
		unix.Pread(c.Legacy.File, all, 0)
		const length = 100 // beyond the record's end
		if _, err := unix.Pwrite(c.Legacy.File, []byte{length}, int64(bytes.Index(all, []byte("12345678"))-1)); err != nil {
			t.Fatal(err)
		}
	})
	if _, err := lost.read(); !websocket.IsCloseError(err, websocket.CloseAbnormalClosure) {
		t.Errorf("the lost connection reads %v, want its end", err)
	}
	again := h.nextAttach()
	if again.Member != first.Member {
		t.Errorf("attached member %d again, want %d", again.Member, first.Member)
	}
	again.accept(1, 5, wire.HowResumed, 0)
	stays.nextAttached()
	if got := next.HandoverStats(); got.Connections != 1 || got.Parted != 1 {
		t.Errorf("handed over: %+v", got)
	}
}

func TestClientsKeepTheirVersionsThroughAHandover(t *testing.T) {
	g := start(t, olderHosts)
	tooOld, old := g.helloWithVersion("1"), g.helloWithVersion("2")
	tooOld.nextWelcome()
	old.nextWelcome()
	g.passOn(func(c *Config) {
		c.Versions = func() clientversion.Policy {
			return clientversion.Policy{Release: clientversion.Release{Current: "3", Minimum: "2"}}
		}
	})
	tooOld.nextError(wire.CloseOutdated)
	old.nextUpdate("3")
}

// Otherwise the client would move to the second connection that it has opened meanwhile.
func TestLongHandoverShowsThatConnectionsAreAlive(t *testing.T) {
	g := start(t)
	p := g.speak(wire.Minor)
	next := g.successor(limits(func(l *Limits) { l.Heartbeat = time.Hour }))
	next.inherited.haltedAt = time.Now().Add(-keepAliveInterval)
	p.sendBytes(echo(7))
	next.serve()
	p.next(typeAlive)
	p.next(wire.TypePong)
}

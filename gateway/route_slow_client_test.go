package gateway

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A client that does not read costs its bound, is cut to come back later, and
// nobody else waits for it. Its room hears that it is gone.
func TestSlowClientIsCutAlone(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) {
			l.OutboxBytes, l.SendBuffer, l.WriteStall = 128<<10, 8<<10, time.Second
		})), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		slow, quick := n.connect(), n.connect()
		j, _ := slow.join(h, 10)
		_, a := quick.join(h, 10)
		text := make([]byte, 8<<10)
		end := deadline(t)
		for seq := wire.Seq(1); !n.cut(); seq++ {
			a.output(10, peer.ToAll, nil, wire.Message{Type: wire.TypeMessage, Seq: seq, Payload: text})
			sent := time.Now()
			quick.nextMessage(seq)
			if d := time.Since(sent); d > 0 {
				t.Fatalf("message %d took %s", seq, d)
			}
			if time.Now().After(end) {
				t.Fatal("a client that does not read was not cut")
			}
			time.Sleep(time.Millisecond)
		}
		if w, err := peer.DecodeDetach(h.next(peer.KindDetach).body); err != nil || w.Member != j.Member || w.Generation != 1 {
			t.Errorf("the room was told that %+v is gone, %v", w, err)
		}
	})
}

// cut reports whether a connection's end has been decided.
func (n *node) cut() bool {
	return n.Connections() < 2 || slices.ContainsFunc(n.conns.all(), func(c *conn) bool { return c.Closing() })
}

// late is a room with a client that has read nothing until it fell behind, and one
// beside it that reads all.
type late struct {
	*node
	h           *fakeHost
	slow, quick *player
	joined      wire.Joined // of the slow one
	to          attachment
	epoch       wire.Epoch
	seq, last   wire.Seq // that were said; that wait for the slow one
}

func startLate(t testing.TB, change func(*Limits)) *late {
	t.Helper()
	l := &late{h: startHost(t, "h#1"), epoch: 10}
	l.node = start(t, limits(func(m *Limits) {
		m.OutboxBytes, m.SendBuffer = 128<<10, 8<<10
		change(m)
	}))
	l.dir.put(l.h.at(room, 10))
	l.slow, l.quick = l.connect(), l.connect()
	setReadBuffer(t, l.slow.ws.NetConn(), 8<<10)
	l.joined, _ = l.slow.join(l.h, 10)
	_, l.to = l.quick.join(l.h, 10)
	for testutil.ToFloat64(l.metrics.Behind) == 0 {
		if l.say(8 << 10); l.seq > 1000 {
			t.Fatal("it never fell behind")
		}
	}
	l.last = l.seq - 1 // the one that it was behind for is not queued
	return l
}

// say has the room say one thing more, which the quick one hears.
func (l *late) say(size int) {
	l.t.Helper()
	l.seq++
	l.to.output(l.epoch, peer.ToAll, nil, wire.Message{Type: wire.TypeMessage, Seq: l.seq, Payload: make([]byte, size)})
	l.quick.nextMessage(l.seq)
}

// read has the slow one read what waits for it.
func (l *late) read() {
	l.t.Helper()
	for s := wire.Seq(1); s <= l.last; s++ {
		l.slow.nextMessage(s)
	}
}

// asks is the attach of the slow one, from the last message that it has.
func (l *late) asks(h *fakeHost, why peer.Why) attachment {
	l.t.Helper()
	b := h.nextAttach()
	if b.Why != why || b.Member != l.joined.Member || b.At.Seq != l.last || b.Generation != 1 {
		l.t.Fatalf("attach %+v, want %d from message %d", b.Attach, why, l.last)
	}
	return b
}

// A client that fell behind and catches up keeps its connection, and asks its room
// for what it missed from where it is; nothing is sent to it in between, but that
// it waits. To those who watch the gateway it is no room that lost its host.
func TestSlowClientCatchesUp(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		l := startLate(t, func(*Limits) {})
		for range 10 {
			l.say(8 << 10)
		}
		until(t, "it is told to wait", func() bool { return testutil.ToFloat64(l.metrics.Out[wire.TypeWaiting]) > 0 })
		if n := testutil.ToFloat64(l.metrics.Recovering); n != 0 {
			t.Errorf("%v rooms are being found", n)
		}
		l.read()
		b := l.asks(l.h, peer.WhyBehind)
		b.refuse(&wire.Error{Code: wire.CodeBusy}) // then it is asked again
		l.asks(l.h, peer.WhyBehind).accept(1, 10, wire.HowGap, l.seq)
		if f := l.slow.attachedAfterWaiting(wire.CodeBusy); f.How != wire.HowGap || f.Seq != l.seq {
			t.Fatalf("attached: %+v", f)
		}
		l.say(8)
		l.slow.nextMessage(l.seq)
		if l.Connections() != 2 {
			t.Error("it was cut")
		}
		if n := testutil.ToFloat64(l.metrics.Recovering); n != 0 {
			t.Errorf("%v rooms are being found", n)
		}
		l.mustTend(0)
	})
}

func (l *late) mustTend(want int) {
	l.t.Helper()
	if got := l.router.Counts().Swept; got != want {
		l.t.Errorf("the sweep looks after %d rooms, want %d", got, want)
	}
}

// One that is behind when its room loses the host is attached at the next one when
// it has caught up, not before: what it is to get has to have room.
func TestHostDiesWhileAClientIsBehind(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		l := startLate(t, func(*Limits) {})
		next := startHost(t, "h2#1")
		l.dir.mu.Lock()
		l.dir.gone["h#1"] = true
		l.dir.mu.Unlock()
		l.dir.put(next.at(room, 11))
		l.h.stop()
		b := next.nextAttach()
		if b.Why != peer.WhyReattach || b.Member == l.joined.Member {
			t.Fatalf("attach %+v", b.Attach)
		}
		b.accept(1, 11, wire.HowResumed, l.seq)
		l.quick.nextAttached()
		l.to, l.epoch = b, 11
		l.say(8)
		l.mustTend(1)
		l.read()
		l.asks(next, peer.WhyBehind).accept(1, 11, wire.HowGap, l.seq)
		if f := l.slow.attachedAfterWaiting(wire.CodeBusy); f.Epoch != 11 {
			t.Fatalf("attached: %+v", f)
		}
		l.say(8)
		l.slow.nextMessage(l.seq)
	})
}

// attachedAfterWaiting is nextAttached for one who is told to wait, for a reason.
func (p *player) attachedAfterWaiting(why wire.Code) wire.Attached {
	p.t.Helper()
	for {
		msg, err := p.read()
		if err != nil {
			p.t.Fatal(err)
		}
		switch wire.TypeOf(msg) {
		case wire.TypeWaiting:
			if f, err := wire.DecodeWaiting(msg); err != nil || f.Code != why {
				p.t.Fatalf("waiting: %+v, %v, want %v", f, err, why)
			}
		case wire.TypeAttached:
			f, err := wire.DecodeAttached(msg)
			if err != nil {
				p.t.Fatal(err)
			}
			return f
		default:
			p.t.Fatalf("frame %#x, want attached", wire.TypeOf(msg))
		}
	}
}

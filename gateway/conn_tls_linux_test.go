//go:build integration

package gateway

import (
	"bytes"
	"runtime"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// TestIdlePlayersOverTLS: who is quiet holds no goroutine, be it ahead of the hello or later, and is heard when he speaks
// again, also in pieces.
func TestIdlePlayersOverTLS(t *testing.T) {
	a := newAuthority(t)
	n := startTLS(t, a)
	first, j, at := n.connectTLS(a)
	before := runtime.NumGoroutine()
	var players []*player
	for range 30 {
		p, err := n.dialTLS(a.pool(), nil)
		if err != nil {
			t.Fatal(err)
		}
		players = append(players, p)
	}
	until(t, "loops wait for all hellos", func() bool { return n.watched() == 1+len(players) && n.expected() == len(players) && readers() == 0 })
	for _, p := range players {
		p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{2}, Agent: "test"})
		p.next(wire.TypeWelcome)
	}
	until(t, "no goroutine for any of 30 players", func() bool { return runtime.NumGoroutine() < before+len(players) })
	for i, size := range []int{10, 10 << 10, 1, 3000, 5000, 10} { // some fit neither a read nor a record
		first.send(input{Handle: j.Handle, N: wire.Input(i + 1), Payload: bytes.Repeat([]byte{byte(i)}, size)})
	}
	for _, size := range []int{10, 10 << 10, 1, 3000, 5000, 10} {
		if got := at.host.next(peer.KindInput); len(got.body) < size {
			t.Errorf("input of %d bytes, want %d", len(got.body), size)
		}
	}
	for _, p := range players {
		p.ws.Close()
	}
	until(t, "only one connection left", func() bool { return n.Connections() == 1 })
}

// TestTLSClientGoneWhileItsSocketIsFull: what was encrypted for it is given up with its frames.
func TestTLSClientGoneWhileItsSocketIsFull(t *testing.T) {
	a := newAuthority(t)
	n := startTLS(t, a, limits(func(l *Limits) { l.WriteStall = time.Hour; l.SendBuffer = 16 << 10 }))
	p, _, at := n.connectTLS(a)
	out, seq := &n.conns.all()[0].Out, wire.Seq(0)
	until(t, "the socket is full", func() bool {
		if _, frames := out.Depth(); frames >= 3 && testutil.ToFloat64(n.metrics.SocketWaits) > 0 {
			return true
		}
		seq++
		at.say(5, seq, string(make([]byte, 32<<10)))
		return false
	})
	if err := p.ws.Close(); err != nil {
		t.Fatal(err)
	}
	until(t, "its connection has ended", func() bool { return n.Connections() == 0 })
}

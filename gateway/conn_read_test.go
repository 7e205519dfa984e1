//go:build integration && linux

package gateway

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/wire"
)

func TestQuietConnectionsHaveNoGoroutine(t *testing.T) {
	n := start(t)
	const clients = 50
	var all []*rawClient
	for range clients {
		all = append(all, n.greeted())
	}
	until(t, "loops watch all", func() bool { return n.watched() == clients })
	until(t, "no goroutine reads", func() bool { return readers() == 0 })
	for i, c := range all {
		c.write(clientFrame(0x82, echo(uint64(i))), 0)
	}
	for i, c := range all {
		if got, want := c.next(), fmt.Sprint("echo ", i); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	if got := readers(); got != 0 {
		t.Errorf("%d goroutines read whole messages", got)
	}
}

// A loop waits for nobody: a goroutine takes the rest of a message, and the loop
// the connection when that is done.
func TestHalfAMessageIsWaitedForByAGoroutine(t *testing.T) {
	n := start(t)
	c := n.greeted()
	until(t, "a loop watches it", func() bool { return n.watched() == 1 })
	frame := clientFrame(0x82, echo(7))
	c.write(frame[:5], 0)
	until(t, "a goroutine waits", func() bool { return n.watched() == 0 && readers() == 1 })
	c.write(frame[5:], 0)
	if got := c.next(); got != "echo 7" {
		t.Fatal(got)
	}
	until(t, "a loop watches it again", func() bool { return n.watched() == 1 && readers() == 0 })
}

// Those who send too fast wait for themselves.
func TestAFloodDoesNotHoldUpTheLoop(t *testing.T) {
	n := start(t, limits(func(l *Limits) { l.Bytes = 25 }))
	loud, quiet := n.greeted(), n.greeted()
	until(t, "loops watch both", func() bool { return n.watched() == 2 })
	loud.write(clientFrame(0x82, unknown(socket.MaxMessage)), 0) // a debt of more than ten minutes
	if got, want := loud.next(), fmt.Sprintf("frame %#x", byte(wire.TypeError)); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	until(t, "the loud one pays its debt", func() bool { return readers() == 1 })
	quiet.write(clientFrame(0x82, echo(99)), 0)
	if got := quiet.next(); got != "echo 99" {
		t.Error(got)
	}
	if got := readers(); got != 1 {
		t.Errorf("%d goroutines wait, want the loud one's", got)
	}
}

// What a loop has read beyond a client's rate is handled later, in order.
func TestAFloodLosesNothing(t *testing.T) {
	n := start(t, limits(func(l *Limits) { l.Frames = 5 }))
	loud := n.greeted()
	until(t, "a loop watches it", func() bool { return n.watched() == 1 })
	var all []byte
	for i := range 14 {
		all = append(all, clientFrame(0x82, echo(uint64(i)))...)
	}
	loud.write(all, 0)
	for i := 0; i < 14; {
		switch got := loud.next(); got {
		case fmt.Sprint("echo ", i):
			i++
		case fmt.Sprintf("frame %#x", byte(wire.TypeError)): // told that it is too fast
		default:
			t.Fatalf("echo %d: %s", i, got)
		}
	}
}

// readers is how many goroutines read connections.
func readers() int {
	b := make([]byte, 1<<20)
	return strings.Count(string(b[:runtime.Stack(b, true)]), "(*Conn).run(")
}

// A loop pings a silent client and reads its pong without a goroutine, and beyond the budget of control frames.
func TestPongsNeedNoGoroutine(t *testing.T) {
	n := start(t, limits(func(l *Limits) { l.Controls = 2 }))
	p := n.connect()
	c := n.conns.all()[0]
	for range 10 {
		c.Touch(time.Now().Add(-n.limits.Heartbeat))
		n.newHeartbeats().scan(t.Context())
		if err := p.readAlive(t); err != nil { // which answers the ping
			t.Fatal(err)
		}
		until(t, "the pong is heard", func() bool { return c.Idle() < n.limits.Heartbeat/2 })
		if got := readers(); got != 0 || n.watched() != 1 {
			t.Fatalf("%d goroutines read pongs, and loops watch %d connections", got, n.watched())
		}
	}
}

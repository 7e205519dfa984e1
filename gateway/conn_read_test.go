//go:build linux

package gateway

import (
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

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
	n := start(t, limits(func(l *Limits) { l.Frames = 5 }))
	loud, quiet := n.greeted(), n.greeted()
	until(t, "loops watch both", func() bool { return n.watched() == 2 })
	for i := range 14 {
		loud.write(clientFrame(0x82, echo(uint64(i))), 0)
	}
	until(t, "the loud one pays its debt", func() bool { return readers() == 1 })
	quiet.write(clientFrame(0x82, echo(99)), 0)
	if got := quiet.next(); got != "echo 99" {
		t.Error(got)
	}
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

// readAlive reads the frame that comes with a ping.
func (p *player) readAlive(t *testing.T) error {
	t.Helper()
	_, msg, err := p.ws.ReadMessage()
	if err == nil && (len(msg) != 1 || msg[0] != typeAlive) {
		t.Fatalf("a silent client got % x", msg)
	}
	return err
}

// A page in the background says nothing by itself for a minute; its browser answers
// pings. That costs neither a goroutine nor the budget of control frames.
func TestPongsKeepSilentClients(t *testing.T) {
	n := start(t, limits(func(l *Limits) { l.Heartbeat, l.Controls = time.Second, 1 }))
	p := n.connect()
	pings := 0
	answer := p.ws.PingHandler()
	p.ws.SetPingHandler(func(text string) error { pings++; return answer(text) })
	p.ws.SetReadDeadline(time.Now().Add(4 * time.Second))
	var late net.Error
	frames := 0
	for !errors.As(p.readAlive(t), &late) {
		frames++
	}
	if !late.Timeout() {
		t.Fatal(late)
	}
	if pings < 2 || frames != pings {
		t.Errorf("%d pings and %d frames in four heartbeats", pings, frames)
	}
	if c := n.connections()[0]; c.excess.Load() != nil {
		t.Error("its pongs were counted")
	}
	if got := readers(); got != 0 {
		t.Errorf("%d goroutines read pongs", got)
	}
}

//go:build !race

package socket

import (
	"math"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/gateway/internal/poll"
)

// A message goes from its socket to the Handler without an allocation, in one read.
func TestReadingOnALoopDoesNotAllocate(t *testing.T) {
	conns, far := adoptConns(t, 1)
	c := conns[0]
	c.onLoop = true
	frame := append([]byte{0x82, 0x80 | 32, 0, 0, 0, 0}, make([]byte, 32)...) // with a mask of zeros
	events := []poll.Event[*Conn]{{Socket: c}}
	one := func() {
		if _, err := far[0].Write(frame); err != nil {
			t.Fatal(err)
		}
		w := [1]unix.PollFd{{Fd: int32(c.Out.fd), Events: unix.POLLIN}}
		n, err := unix.Poll(w[:], -1)
		for err == unix.EINTR {
			n, err = unix.Poll(w[:], -1)
		}
		if n != 1 {
			t.Fatalf("nothing to read: %v", err)
		}
		c.ownLoop().arrived(events, time.Now())
		c.ownLoop().flush()
	}
	for range 500 {
		one()
	}
	least := math.Inf(1) // of what the process allocates meanwhile, not all is the message's
	for range 5 {
		least = min(least, testing.AllocsPerRun(200, one))
	}
	if least > 0.5 {
		t.Errorf("%.2f allocations a message, want 0", least)
	}
	if c.debt() != 0 || c.handler.(*counter).messages.Load() < 1000 {
		t.Error("the messages were not taken")
	}
}

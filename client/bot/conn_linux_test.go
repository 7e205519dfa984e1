package bot

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

func TestWaitingToReadIsNoLatency(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	p := &player{tally: newTally(), arrival: new(arrival)}
	c, errDial := p.dial(t.Context(), "tcp", ln.Addr().String())
	server, err := ln.Accept()
	if err := errors.Join(errDial, err); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b := make([]byte, 8)
	for try := 0; ; try++ { // the kernel starts to take timestamps in the background
		sent := time.Now()
		if _, err := server.Write([]byte("state")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
		read := time.Now()
		if n, err := c.Read(b); err != nil || string(b[:n]) != "state" {
			t.Fatalf("read %q: %v", b[:n], err)
		}
		at := p.arrival.before(time.Now())
		if at.Before(read) && at.After(sent.Add(-time.Millisecond)) {
			break
		} else if try == 500 {
			t.Fatalf("sent at %v, read at %v, but arrived at %v", sent, read, at)
		}
	}

	_ = c.SetReadDeadline(time.Now())
	if _, err := c.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	_, _ = c.SetReadDeadline(time.Time{}), server.Close()
	if _, err := c.Read(b); err != io.EOF {
		t.Errorf("after the close: %v", err)
	}
}

package gateway

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// TestStormOfConnections: those beyond the rate wait, and none is turned away.
func TestStormOfConnections(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, limits(func(l *Limits) { l.Accepts = 100 }))
		began := time.Now()
		for range 40 {
			n.dial()
		}
		if took := time.Since(began); took < 250*time.Millisecond {
			t.Errorf("40 connections at 100 a second were taken in %v", took)
		}
		until(t, "all are there", func() bool { return n.Connections() == 40 })
	})
}

// TestHandshakesThatStopKeepNoPlace: connections that end, or say nothing more,
// anywhere in their handshake don't keep others from theirs, nor the gateway from its end.
func TestHandshakesThatStopKeepNoPlace(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		a := newAuthority(t)
		n := startTLS(t, a)
		for i := range 40 {
			nc := n.dialTCP()
			c := nc
			if i%2 == 0 {
				c = &muteAfter{Conn: nc, left: 1} // its hello, and no more
			}
			go func() { _ = tls.Client(c, &tls.Config{RootCAs: a.pool(), ServerName: "127.0.0.1"}).Handshake() }() // half of them break off
		}
		for range 3 {
			p, err := n.dialTLS(a.pool(), nil)
			if err != nil {
				t.Fatal(err)
			}
			p.ws.Close()
		}
		began := time.Now()
		n.stop()
		networkOf(t).settle() // in memory these are connections of the HTTP server, which ends them in the background
		if took := time.Since(began); took > n.cfg.timeouts.header/2 || n.counted() != 0 {
			t.Errorf("the end took %s, with %d counted", took, n.counted())
		}
	})
}

// muteAfter is a connection that breaks off after some writes, without a word.
type muteAfter struct {
	net.Conn
	left int
}

func (m *muteAfter) Write(p []byte) (int, error) {
	if m.left == 0 {
		return 0, errors.New("mute")
	}
	m.left--
	return m.Conn.Write(p)
}

func (m *muteAfter) Read(p []byte) (int, error) {
	if m.left == 0 {
		return 0, io.ErrNoProgress
	}
	return m.Conn.Read(p)
}

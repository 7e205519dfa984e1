package gateway

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestConnectionsAreTakenOneByOne(t *testing.T) {
	l := Limits{Accepts: 1000}
	l.setDefaults()
	a := newAcceptPace(&l, false)
	now := time.Now()
	var wait time.Duration
	for range 1100 {
		wait = a.reserve(now)
	}
	if wait < 900*time.Millisecond || wait > 1100*time.Millisecond {
		t.Errorf("the 1100th waits %v", wait)
	}
}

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

func TestPaceFollowsLateness(t *testing.T) {
	l := Limits{Accepts: 1000}
	l.setDefaults()
	a := newAcceptPace(&l, false)
	now := time.Now()
	taken := func() (n int) { // in a second
		for end := now.Add(time.Second); now.Before(end); n++ {
			now = now.Add(a.reserve(now))
		}
		return n
	}
	full := taken()
	factor := 1.0
	for range 20 {
		factor = nextPace(factor, lateAbove+1)
	}
	a.slowDown(factor)
	if n := taken(); factor != slowest || n < full/3 || n > full*2/3 {
		t.Errorf("%d connections a second at %v times the time between them, %d without", n, factor, full)
	}
	for range 20 {
		factor = nextPace(factor, lateAbove)
	}
	a.slowDown(factor)
	if n := taken(); factor != 1 || n < full*8/10 {
		t.Errorf("%d connections a second after a rest, %d before", n, full)
	}
}

// TestLatenessIsMeasured: a look every ten milliseconds while connections come,
// and every hundred when none do, for each look is a wake-up.
func TestLatenessIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		g := &Gateway{metrics: newMetrics(reg), accepts: newAcceptPace(&Limits{Accepts: 100}, false)}
		go g.watchLateness(t.Context())
		count := func() uint64 {
			all, err := reg.Gather()
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range all {
				if f.GetName() == "limpet_gateway_lateness_seconds" {
					return f.GetMetric()[0].GetHistogram().GetSampleCount()
				}
			}
			t.Fatal("lateness is not there")
			return 0
		}
		looks := func() uint64 { // within a second
			before := count()
			time.Sleep(time.Second)
			synctest.Wait()
			return count() - before
		}
		if n := looks(); n < 9 || n > 10 {
			t.Errorf("%d looks while nobody comes", n)
		}
		g.accepts.reserve(time.Now())
		if n := looks(); n < 80 || n > 100 {
			t.Errorf("%d looks while somebody comes", n)
		}
		if n := looks(); n > 20 {
			t.Errorf("%d looks after a lull", n)
		}
		if p := testutil.ToFloat64(g.metrics.pace); p != 1 {
			t.Errorf("pace %v", p)
		}
	})
}

// TestHandshakeSlots: no more than there are compute at once, and every one is given back, however handshakes end.
func TestHandshakeSlots(t *testing.T) {
	c := &conn{g: &Gateway{}}
	c.g.pending.slots = make(handshakeSlots, 2)
	var inside, most atomic.Int32
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			h := &tlsHandshake{c: c, late: make(chan struct{})}
			for range 20 {
				h.acquire()
				for n := inside.Add(1); ; {
					if m := most.Load(); n <= m || most.CompareAndSwap(m, n) {
						break
					}
				}
				inside.Add(-1)
				h.release()
			}
			if i%2 == 0 {
				close(h.late)
			}
			h.acquire()
			h.release()
			h.release()
		})
	}
	wg.Wait()
	if most.Load() > 2 || len(c.g.pending.slots) != 0 {
		t.Errorf("%d inside at once, %d slots kept", most.Load(), len(c.g.pending.slots))
	}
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

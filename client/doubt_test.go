package client

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// test/conformance has the connection states that all clients share. These tests cover what only the Go client has.

// watched returns a member whose connection is watched, and has had a pong.
func watched(t *testing.T, change func(*Config)) *member {
	t.Helper()
	m := joined(t, change)
	m.c.Wake()
	synctest.Wait()
	return m
}

func (c *fakeConn) ignorePings() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mute = true
}

func (m *member) wantTries(n int) {
	m.Helper()
	if got := m.c.Stats().Tries; got != n {
		m.Errorf("%d attempts to connect, want %d", got, n)
	}
}

func TestBlockedHandlerRaisesNoDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := watched(t, func(cfg *Config) {
			record := cfg.OnEvent
			cfg.OnEvent = func(r *Room, e Event) {
				if _, ok := e.(*Ack); ok {
					time.Sleep(4 * time.Second)
				}
				record(r, e)
			}
			cfg.OnStatus = func(_ *Room, s Status) { t.Errorf("status %+v", s) }
		})
		m.conn.send(wire.Ack{Handle: 7})
		time.Sleep(8 * time.Second)
		m.wantTries(1)
	})
}

func TestBusyProcessPostponesADoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, conn := lagging(t)
		m.c.Wake()
		synctest.Wait()
		m.conn.ignorePings()
		conn.readLag.Store(int64(300 * time.Millisecond))
		time.Sleep(4 * time.Second)
		m.wantTries(1)
		conn.readLag.Store(0)
		time.Sleep(time.Second)
		m.wantTries(2)
	})
}

func TestPartsOfAMessageAreSignsOfLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := watched(t, nil)
		m.conn.ignorePings()
		ack := wire.Ack{Handle: 7}.Append(nil)
		for _, b := range append([]byte{0x82, byte(len(ack))}, ack...) {
			time.Sleep(300 * time.Millisecond)
			if _, err := m.conn.ws.NetConn().Write([]byte{b}); err != nil {
				t.Fatal(err)
			}
		}
		next[*Ack](t, m.log)
		m.wantTries(1)
	})
}

func TestBlockedWriterDoesNotDelayTheReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble(t, func(f *fake) { f.queue = 1 })
		m.c.Wake()
		synctest.Wait()
		began := time.Now()
		m.send("more", "than the gateway", "reads")
		m.f.accept()
		if took := time.Since(began); took > 1200*time.Millisecond {
			t.Errorf("replaced after %v", took)
		}
	})
}

func TestCloseEndsAnAttemptBesideTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		m := watched(t, func(cfg *Config) {
			dial := cfg.NetDial
			cfg.NetDial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if hangs.Load() {
					unread, _ := net.Pipe()
					return unread, nil
				}
				return dial(ctx, network, addr)
			}
		})
		hangs.Store(true)
		m.conn.ignorePings()
		time.Sleep(2 * time.Second)
		if s := m.r.Status(); !s.Connected || !s.Unstable {
			t.Errorf("status %+v, want connected and unstable", s)
		}
		began := time.Now()
		m.c.Close()
		if took := time.Since(began); took > 0 {
			t.Errorf("Close took %v", took)
		}
		m.log.none(t)
	})
}

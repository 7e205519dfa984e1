package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// laggard is a connection that decides whether a client's reader or its writer learns of an end first.
type laggard struct {
	net.Conn
	readLag, writeLag atomic.Int64 // nanoseconds from the end of a call to its return
	broken            atomic.Bool  // writes fail
}

func (l *laggard) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	time.Sleep(time.Duration(l.readLag.Load()))
	return n, err
}

func (l *laggard) Write(p []byte) (int, error) {
	if l.broken.Load() {
		return 0, syscall.EPIPE
	}
	n, err := l.Conn.Write(p)
	time.Sleep(time.Duration(l.writeLag.Load()))
	return n, err
}

// lagging returns a member in a bubble, and its first connection.
func lagging(t *testing.T) (*member, *laggard) {
	t.Helper()
	first := &laggard{}
	m := &member{T: t, f: newFake(t), log: newLog()}
	m.c = dial(t, Config{URLs: []string{m.f.url}, OnEvent: m.log.add, NetDial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		nc, err := m.f.dial(ctx, network, addr)
		if err != nil || first.Conn != nil {
			return nc, err
		}
		first.Conn = nc
		return first, nil
	}})
	m.conn = m.f.accept()
	m.join("lobby", atStart)
	next[*Joined](t, m.log)
	synctest.Wait()
	return m, first
}

func TestAnsweredGoodbyeIsNoDrop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, conn := lagging(t)
		conn.writeLag.Store(int64(2 * time.Second))
		m.c.Close()
		m.log.none(t)
	})
}

func TestAnsweredGoodbyeIsStillAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, conn := lagging(t)
		conn.writeLag.Store(int64(2 * time.Second))
		m.conn.send(wire.GoAway{})
		if e := next[*Dropped](t, m.log); e.Code != wire.CloseShutdown {
			t.Errorf("dropped %+v, want %s", e, wire.CloseShutdown)
		}
	})
}

func TestCloseCodeOutranksAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, conn := lagging(t)
		conn.readLag.Store(int64(100 * time.Millisecond))
		conn.broken.Store(true)
		m.conn.closeWith(wire.CloseFlood, "calm down")
		m.send("x")
		if e := next[*Dropped](t, m.log); e.Code != wire.CloseFlood {
			t.Fatalf("dropped %+v, want %s", e, wire.CloseFlood)
		}
		<-m.c.Done()
	})
}

func TestFailedWriteEndsASilentConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, conn := lagging(t)
		conn.broken.Store(true)
		start := time.Now()
		m.send("x")
		if e := next[*Dropped](t, m.log); !errors.Is(e.Err, syscall.EPIPE) || time.Since(start) > time.Second {
			t.Errorf("dropped %+v after %s, want a broken pipe within a second", e, time.Since(start))
		}
	})
}

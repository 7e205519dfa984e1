//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/wire"
)

// slowRate is what the slow reader takes a second, of the five times as much that
// its room sends.
const slowRate = 20 << 10

// slowReader follows a room through a connection that is too slow for it.
type slowReader struct {
	shown atomic.Int64 // the time of the state that it shows, in ms
	cut   atomic.Int64 // connections that were lost
}

func (s *slowReader) event(_ *client.Room, e client.Event) {
	switch e := e.(type) {
	case *client.Shared:
		s.shown.Store(int64(e.Version))
	case *client.Dropped, *client.Left:
		s.cut.Add(1)
	}
}

// slow has one client read too slowly for d. It returns the greatest age of what
// the client showed, and how often it was cut off.
func (r *runner) slow(ctx context.Context, p plan, d time.Duration) (age time.Duration, cut int, err error) {
	sys, err := system.Start(ctx, "limpet", system.Params{
		Dir: r.dir, Binaries: r.programs, Pin: p.Pin, Store: p.Store, Tick: p.Tick, World: "reef",
	})
	if err != nil {
		return 0, 0, err
	}
	defer sys.Stop()
	var s slowReader
	c, err := client.Dial(ctx, client.Config{URLs: []string{"ws://" + sys.Addrs[0].String()}, OnEvent: s.event, NetDial: dialSlow})
	if err != nil {
		return 0, 0, fmt.Errorf("connect the slow client: %w", err)
	}
	defer c.Close()
	if _, err := c.Join(ctx, wire.ModeJoinOrCreate, "reef", "slow", nil); err != nil {
		return 0, 0, fmt.Errorf("join with the slow client: %w", err)
	}
	every := time.NewTicker(20 * time.Millisecond)
	defer every.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); {
		select {
		case <-ctx.Done():
			return 0, 0, ctx.Err()
		case <-every.C:
		}
		if shown := s.shown.Load(); shown > 0 {
			age = max(age, time.Since(time.UnixMilli(shown)))
		}
	}
	if age == 0 {
		return 0, 0, errors.New("the slow client received no state")
	}
	return age, int(s.cut.Load()), nil
}

// dialSlow connects as from behind a slow line, which holds little itself.
func dialSlow(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 2<<10) })
	}}
	c, err := d.DialContext(ctx, network, addr)
	return &slowConn{Conn: c, free: time.Now()}, err
}

// slowConn reads slowRate bytes a second.
type slowConn struct {
	net.Conn
	free time.Time // when the line can take more
}

func (c *slowConn) Read(p []byte) (int, error) {
	time.Sleep(time.Until(c.free))
	n, err := c.Conn.Read(p[:min(len(p), slowRate/50)])
	if now := time.Now(); now.After(c.free) {
		c.free = now
	}
	c.free = c.free.Add(time.Duration(n) * time.Second / slowRate)
	return n, err
}

//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/internal/sys/socket"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// listener is a client that only records the gaps between arrivals. After the join, one loop polls all listeners and
// parses nothing, which leaves the CPUs to the cluster.
type listener struct {
	socket  atomic.Int32 // its descriptor, 0 until it has joined
	last    time.Time    // of something that came; only for hear
	longest atomic.Int64 // between two of them since the last mark, ns
}

// listeners are all of them.
type listeners struct {
	all    []listener
	kind   rooms.Kind
	epoll  int
	closed atomic.Int64 // sockets
	ended  atomic.Bool  // by this program
	done   sync.WaitGroup
}

const (
	listenersPerRoom = 50
	pingEvery        = 5 * time.Second
)

// listen has clients join rooms of fifty at a gateway.
func listen(ctx context.Context, url string, kind rooms.Kind, clients int) (*listeners, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create epoll instance: %w", err)
	}
	l := &listeners{all: make([]listener, clients), kind: kind, epoll: epoll}
	l.done.Go(l.ping)
	l.done.Go(l.hear)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(64)
	for i := range l.all {
		g.Go(func() error { return l.join(ctx, url, i) })
	}
	if err := g.Wait(); err != nil {
		l.end()
		return nil, fmt.Errorf("join: %w", err)
	}
	return l, nil
}

func (l *listeners) join(ctx context.Context, url string, i int) error {
	d := websocket.Dialer{Subprotocols: []string{wire.Subprotocol}, NetDialContext: new(net.Dialer).DialContext}
	ws, _, err := d.DialContext(ctx, url, nil)
	if err != nil {
		return err
	}
	defer ws.Close()
	instance := wire.Instance{byte(i), byte(i >> 8), byte(i >> 16), 1}
	err = errors.Join(
		ws.WriteMessage(websocket.BinaryMessage, wire.Hello{Minor: wire.Minor, Instance: instance}.Append(nil)),
		ws.WriteMessage(websocket.BinaryMessage, wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: l.kind.Name, Name: fmt.Sprint("room-", i/listenersPerRoom)}.Append(nil)))
	for err == nil {
		var b []byte
		if _, b, err = ws.ReadMessage(); err == nil && wire.TypeOf(b) == wire.TypeJoined {
			return l.watch(ws.NetConn().(*net.TCPConn), i)
		}
		if wire.TypeOf(b) == wire.TypeError {
			err = fmt.Errorf("rejected: %q", b)
		}
	}
	return err
}

// watch gives the socket of client i to the loop. It stays open when the connection is closed.
func (l *listeners) watch(c *net.TCPConn, i int) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var fd int
	if failed := raw.Control(func(own uintptr) { fd, err = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) }); failed != nil || err != nil {
		return errors.Join(failed, err)
	}
	l.all[i].socket.Store(int32(fd))
	return unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)})
}

// hear looks at the sockets every millisecond: to be woken by each would cost the gateway that writes to it.
func (l *listeners) hear() {
	events, buf := make([]unix.EpollEvent, len(l.all)), make([]byte, 4096)
	for !l.ended.Load() {
		time.Sleep(time.Millisecond)
		n, _ := unix.EpollWait(l.epoll, events, 0) // interrupted, it finds nothing
		now := time.Now()
		for _, ev := range events[:max(0, n)] {
			c := &l.all[ev.Fd]
			fd := int(c.socket.Load())
			if got, err := socket.Read(uintptr(fd), buf); got <= 0 && err != unix.EAGAIN {
				l.closed.Add(1)
				_ = unix.EpollCtl(l.epoll, unix.EPOLL_CTL_DEL, fd, nil) // the run has already failed
			} else if gap := int64(now.Sub(c.last)); !c.last.IsZero() && gap > c.longest.Load() {
				c.longest.Store(gap)
			}
			c.last = now
		}
	}
}

// ping gives each client's sign of life, spread over the time.
func (l *listeners) ping() {
	ping := wire.AppendPing(nil, wire.TypePing, 0)
	frame := append([]byte{0x82, 0x80 | byte(len(ping)), 0, 0, 0, 0}, ping...) // a mask of zeros changes nothing
	for !l.ended.Load() {
		for i := range l.all {
			if i%(1+len(l.all)/100) == 0 {
				time.Sleep(pingEvery / 100)
			}
			if fd := l.all[i].socket.Load(); fd != 0 {
				_, _ = socket.Write(uintptr(fd), frame) // hear notices one that is closed
			}
		}
	}
}

// takePauses returns each client's longest gap since the previous call, less the tick interval.
func (l *listeners) takePauses() []time.Duration {
	all, usual := make([]time.Duration, len(l.all)), time.Second/time.Duration(l.kind.TickRate)
	for i := range l.all {
		all[i] = max(0, time.Duration(l.all[i].longest.Swap(0))-usual)
	}
	return all
}

func (l *listeners) end() {
	l.ended.Store(true)
	l.done.Wait()
	for i := range l.all {
		if fd := l.all[i].socket.Load(); fd != 0 {
			unix.Close(int(fd))
		}
	}
	unix.Close(l.epoll)
}

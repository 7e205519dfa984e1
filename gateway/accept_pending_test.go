//go:build integration && linux

package gateway

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
	"github.com/limpet-games/limpet/wire"
)

// expected is how many have not said hello.
func (n *node) expected() int { return n.sockets.Counts().Pending }

// A loop answers a handshake that comes at once: no goroutine waits for the hello.
func TestWhoComesHasNoGoroutine(t *testing.T) {
	n := start(t)
	var all []*rawClient
	for range 20 {
		c := n.request(handshakes.Good + "\r\n")
		if resp := c.response(); resp.StatusCode != http.StatusSwitchingProtocols {
			t.Fatal(resp.Status)
		}
		all = append(all, c)
	}
	until(t, "all are WebSockets", func() bool { return n.watched() == len(all) && n.counted() == 0 && n.expected() == len(all) })
	if got := readers(); got != 0 {
		t.Errorf("%d goroutines", got)
	}
	for _, c := range all {
		c.write(clientFrame(0x82, wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}}.Append(nil)), 0)
		if got := c.next(); got != "frame 0x81" {
			t.Fatal(got)
		}
	}
	if got := readers(); got != 0 || n.expected() != 0 {
		t.Errorf("after the hello %d goroutines, %d expected", got, n.expected())
	}
	for _, c := range all {
		c.nc.Close()
	}
	until(t, "all are gone", func() bool { return n.Connections() == 0 && n.watched() == 0 })
}

// An authentication may take its time: nobody waits for it but its own client.
func TestAnAuthenticationDoesNotHoldUpTheLoop(t *testing.T) {
	asked, answer := make(chan string, 2), make(chan error)
	n := start(t, func(c *Config) {
		c.Authenticate = func(ctx context.Context, token []byte) (Identity, error) {
			asked <- string(token)
			if string(token) != "slow" {
				return Identity{User: "ann"}, nil
			}
			select {
			case err := <-answer:
				return Identity{User: "bob"}, err
			case <-ctx.Done():
				return Identity{}, ctx.Err()
			}
		}
	})
	for _, verdict := range []error{nil, errors.New("no")} {
		slow := n.request(handshakes.Good + "\r\n")
		slow.response()
		slow.write(clientFrame(0x82, wire.Hello{Minor: wire.Minor, Token: []byte("slow")}.Append(nil)), 0)
		slow.write(clientFrame(0x82, echo(3)), 0) // without waiting for the welcome
		if got := <-asked; got != "slow" {
			t.Fatal(got)
		}
		quick := n.request(handshakes.Good + "\r\n")
		quick.response()
		quick.write(clientFrame(0x82, wire.Hello{Minor: wire.Minor, Token: []byte("quick")}.Append(nil)), 0)
		if got := quick.next(); got != "frame 0x81" {
			t.Fatal(got)
		}
		<-asked
		answer <- verdict
		if verdict != nil {
			if told, got := slow.next(), slow.next(); told != "frame 0x8e" || got != "close 4502" {
				t.Errorf("refused: %s, %s", told, got)
			}
			continue
		}
		for _, want := range []string{"frame 0x81", "echo 3"} {
			if got := slow.next(); got != want {
				t.Errorf("%s, want %s", got, want)
			}
		}
		until(t, "loops watch both", func() bool { return n.watched() == 2 && readers() == 0 })
	}
}

// Who says nothing is hung up on in time. Who says half of something has as long as
// if the HTTP server had read all of it.
func TestWhoSaysNothingIsHungUpOn(t *testing.T) {
	n := start(t)
	silent, half := n.request(""), n.request("GET / HT")
	until(t, "both are counted", func() bool { return n.counted() == 2 && n.expected() == 1 })
	n.sockets.SweepPending(time.Now().Add(n.cfg.timeouts.header))
	if said, err := io.ReadAll(silent.r); err != nil || len(said) > 0 {
		t.Errorf("not hung up on: %v, %q", err, said)
	}
	until(t, "only the other is counted", func() bool { return n.counted() == 1 && n.expected() == 0 && n.watched() == 0 })
	half.nc.Close()
	until(t, "none is counted", func() bool { return n.counted() == 0 })
}

// A gateway that stops waits for nobody who has not said anything.
func TestTheEndFindsThoseWhoCome(t *testing.T) {
	n := start(t, noLinger)
	silent, upgraded := n.request(""), n.request(handshakes.Good+"\r\n")
	upgraded.response()
	until(t, "both are there", func() bool { return n.expected() == 2 && len(n.conns.all()) == 1 })
	began := time.Now()
	n.stop()
	if took := time.Since(began); took > n.cfg.timeouts.header/2 {
		t.Errorf("took %s", took)
	}
	if _, err := silent.nc.Read(make([]byte, 1)); err == nil {
		t.Error("the silent one heard something")
	}
	if got := upgraded.next(); got != "frame 0x90" {
		t.Errorf("the other heard %s", got)
	}
	if n.counted() != 0 || n.expected() != 0 {
		t.Errorf("%d are counted, %d expected", n.counted(), n.expected())
	}
}

// What a loop refuses is answered by the HTTP server once, and what comes next on
// the connection is a request like any other.
func TestARefusalIsOfOneRequest(t *testing.T) {
	n := start(t, limits(func(l *Limits) { l.Connections = 1 }))
	first := n.greeted()
	c := n.request(handshakes.Good + "\r\n")
	resp := c.response()
	io.Copy(io.Discard, resp.Body)
	if resp.StatusCode != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") == "" {
		t.Fatalf("%s %v", resp.Status, resp.Header)
	}
	first.nc.Close()
	until(t, "there is room", func() bool { return n.Connections() == 0 })
	io.WriteString(c.nc, handshakes.Good+"\r\n")
	if resp := c.response(); resp.StatusCode != http.StatusSwitchingProtocols {
		t.Fatal(resp.Status)
	}
	until(t, "it is counted out", func() bool { return n.counted() == 0 })
}

// Connections that a loop takes have the options that the runtime gives to its own, even if they arrived before the
// listener had them.
func TestSocketsOfLoops(t *testing.T) {
	n, ln := newNode(t), listen(t, 0)
	n.addr = ln.Addr().String()
	early := n.request(handshakes.Good + "\r\n")
	defer early.nc.Close() // or the gateway would wait for it to go
	runUntil(t, func(ctx context.Context) error { return n.Run(ctx, ln) })
	early.response()
	for _, c := range []*rawClient{early, n.greeted(), n.greeted()} {
		fd := gatewaysEnd(t, c.nc)
		for _, o := range []struct{ level, name, value int }{
			{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1}, {unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 15}, {unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 15},
			{unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 9}, {unix.IPPROTO_TCP, unix.TCP_NODELAY, 1},
		} {
			if got, err := unix.GetsockoptInt(fd, o.level, o.name); err != nil || got != o.value {
				t.Errorf("option %d of level %d is %d (%v), want %d", o.name, o.level, got, err, o.value)
			}
		}
	}
}

// gatewaysEnd returns the descriptor of the socket whose peer is client.
func gatewaysEnd(t *testing.T, client net.Conn) int {
	t.Helper()
	port := func(a unix.Sockaddr, _ error) int {
		if a, ok := a.(*unix.SockaddrInet4); ok {
			return a.Port
		}
		return 0
	}
	open, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	for _, entry := range open {
		fd, _ := strconv.Atoi(entry.Name())
		if port(unix.Getpeername(fd)) == client.LocalAddr().(*net.TCPAddr).Port && port(unix.Getsockname(fd)) == client.RemoteAddr().(*net.TCPAddr).Port {
			return fd
		}
	}
	t.Fatal("the gateway has no socket for the client")
	return 0
}

// Players over TLS have the same send buffer.
func TestSendBufferOverTLS(t *testing.T) {
	a := newAuthority(t)
	n := startTLS(t, a)
	p, err := n.dialTLS(a.pool(), nil)
	must(t, err)
	until(t, "connected", func() bool { return len(n.conns.all()) == 1 })
	got, err := unix.GetsockoptInt(gatewaysEnd(t, p.ws.NetConn()), unix.SOL_SOCKET, unix.SO_SNDBUF)
	if want := 2 * n.limits.SendBuffer; err != nil || got != want { // the kernel doubles it
		t.Errorf("send buffer of %d bytes (%v), want %d", got, err, want)
	}
}

// A player is pinged while she can still play. If she returns before the restart has failed, she waits and is not refused.
func TestReturningPlayersWaitInTheListenersQueue(t *testing.T) {
	g, h := start(t, func(c *Config) { c.timeouts.pathCheck = never }), startHost(t, "host#1")
	g.dir.put(h.at(room, 5))
	p := g.connect()
	p.join(h, 5)
	checked, pong := false, p.ws.PingHandler()
	p.ws.SetPingHandler(func(data string) error {
		checked = checked || (data != "" && !g.Draining())
		return pong(data)
	})
	var restart sync.WaitGroup
	restart.Go(func() { g.Vacate(t.Context()) })
	if code := p.closed(); code != int(wire.CloseShutdown) || !checked {
		t.Errorf("closed with %d; checked before: %v", code, checked)
	}
	returned := make(chan error, 1)
	go func() {
		ws, _, err := g.dialer().Dial(g.url, nil)
		if err == nil {
			err = ws.Close()
		}
		returned <- err
	}()
	must(t, p.ws.Close()) // it ends the gateway's linger
	restart.Wait()
	select {
	case err := <-returned:
		t.Fatalf("the gateway has answered a client that should wait: %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	g.Reopen()
	must(t, <-returned)
}

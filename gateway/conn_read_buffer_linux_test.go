//go:build integration

package gateway

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/internal/sys/socket"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// Players whose inputs a loop finds at once are read in batches. Long inputs take their connections off the loop while it
// holds more of their bytes.
func TestInputsThatArriveTogetherStayApart(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the loop reads the next batch before their goroutines run
	sizes := []int{10, 3000, 1, 10 << 10, 20, 5000}
	payload := func(player, n int) []byte {
		return bytes.Repeat([]byte{byte(player), byte(n)}, sizes[(player+n)%len(sizes)]/2+1)
	}
	for _, over := range []string{"TCP", "TLS"} {
		t.Run(over, func(t *testing.T) {
			n, connect := startOver(t, over == "TLS")
			h := startHost(t, "h1#1")
			n.dir.put(h.at(room, 5))
			var players []*player
			var handle wire.Handle
			index := map[wire.MemberID]int{}
			for i := range 3 * socket.MaxBatch {
				players = append(players, connect())
				j, at := players[i].join(h, 5)
				handle, index[at.Member] = j.Handle, i
			}
			until(t, "loops read all", func() bool { return n.watched() == len(players) })
			r := n.routes.byHandle(handle)
			r.mu.Lock() // loops stand still at the first input
			for i, p := range players {
				for k := range sizes {
					p.send(input{Handle: handle, N: wire.Input(k + 1), Payload: payload(i, k)})
				}
			}
			r.mu.Unlock()
			next := make([]int, len(players))
			for range len(players) * len(sizes) {
				who, number, got, err := peer.DecodeInput(h.next(peer.KindInput).body)
				i := index[who.Member]
				if err != nil || int(number) != next[i]+1 || !bytes.Equal(got, payload(i, next[i])) {
					t.Fatalf("player %d: input %d of %d bytes in place of input %d: %v", i, number, len(got), next[i]+1, err)
				}
				next[i]++
			}
		})
	}
}

// A read that does not fill its buffer has taken all: the next would be a system call in vain. Only the end of a socket,
// which the loop has reported with its bytes, has to be looked for.
func TestSocketIsAskedNoMoreAfterAShortRead(t *testing.T) {
	p := newPath(t, 1)
	c, far, buf := p.conns[0], p.far[0].(*net.TCPConn), make([]byte, ws.Chunk)
	await := func(event int16) {
		until(t, "something has arrived", func() bool {
			n, _ := unix.Poll([]unix.PollFd{{Fd: c.out.fd, Events: event}}, 0)
			return n == 1
		})
	}
	send := func(text string) {
		if _, err := io.WriteString(far, text); err != nil {
			t.Fatal(err)
		}
		await(unix.POLLIN)
	}
	read := func(from io.Reader, want string, wantErr error) {
		t.Helper()
		if n, err := from.Read(buf); string(buf[:n]) != want || err != wantErr {
			t.Fatalf("read %.20q, %v; want %.20q, %v", buf[:n], err, want, wantErr)
		}
	}

	send("one")
	from := c.arrives(nil, false)
	read(from, "one", nil)
	send("two")
	read(from, "", ws.ErrNothing)

	from = c.arrives([]byte("read ahead"), false)
	read(from, "read ahead", nil)
	read(from, "", ws.ErrNothing)

	full := strings.Repeat("x", ws.Chunk)
	from = c.arrives([]byte(full), false)
	read(from, full, nil)
	read(from, "two", nil)

	send("last")
	if err := far.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	await(unix.POLLRDHUP)
	from = c.arrives(nil, true)
	read(from, "last", nil)
	read(from, "", io.EOF)
}

// startOver starts a gateway, and returns what connects a player to it.
func startOver(t *testing.T, secure bool) (*node, func() *player) {
	if !secure {
		n := start(t)
		return n, n.connect
	}
	a := newAuthority(t)
	n := startTLS(t, a, limits(func(l *Limits) { l.Controls = 1000 }))
	return n, func() *player {
		// After so short a handshake, TLS reads less at once than a loop does; and fragments are short records.
		d := n.dialer()
		d.WriteBufferSize, d.TLSClientConfig = 256, &tls.Config{RootCAs: a.pool(), CurvePreferences: []tls.CurveID{tls.X25519}}
		dialled, _, err := d.Dial(n.url, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = dialled.Close() })
		p := &player{t, dialled}
		p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}, Agent: "test"})
		p.next(wire.TypeWelcome)
		return p
	}
}

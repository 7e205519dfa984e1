package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Clients do not wait for the welcome. These tests use real sockets, because a loop passes what it has read to a goroutine.
func TestFramesBehindHello(t *testing.T) {
	for _, secure := range []bool{false, true} {
		for _, auth := range []string{"none", "slow", "refused"} {
			for _, writes := range []string{"one", "each"} {
				t.Run(fmt.Sprintf("tls=%t/auth=%s/writes=%s", secure, auth, writes), func(t *testing.T) {
					testFramesBehindHello(t, secure, auth, writes == "one")
				})
			}
		}
	}
}

func testFramesBehindHello(t *testing.T, secure bool, auth string, oneWrite bool) {
	verdict := make(chan error, 1)
	authenticate := func(c *Config) {
		if auth != "none" {
			c.Authenticate = func(context.Context, []byte) (Identity, error) { return Identity{User: "ann"}, <-verdict }
		}
	}
	h, ca := startHost(t, "host#1"), newAuthority(t)
	var n *node
	if secure {
		n = startTLS(t, ca, authenticate)
	} else {
		n = start(t, authenticate)
	}
	for _, id := range []wire.RoomID{room, "chat/other", "quiz/open"} {
		n.dir.put(h.at(id, 7))
	}
	connect := func(result error, requests ...encoder) *player {
		p, err := n.dialTLS(ca.pool(), nil)
		must(t, err)
		frames := [][]byte{clientFrame(0x82, wire.Hello{Minor: wire.Minor, Token: []byte("token")}.Append(nil))}
		for _, f := range requests {
			frames = append(frames, clientFrame(0x82, f.Append(nil)))
		}
		frames = append(frames, clientFrame(0x82, echo(1)))
		if oneWrite {
			frames = [][]byte{slices.Concat(frames...)}
		}
		for _, b := range frames {
			write(t, p.ws.NetConn(), b)
		}
		if auth != "none" {
			verdict <- result
		}
		return p
	}
	join := wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: room.Kind(), Name: room.Name()}
	if auth == "refused" {
		p := connect(errors.New("no"), join)
		p.nextError(wire.CodeUnauthorized)
		if code := p.closed(); code != int(wire.CloseUnauthorized) || len(n.dir.requests()) > 0 {
			t.Errorf("closed with %d, after the lookups %v", code, n.dir.requests())
		}
		return
	}
	p := connect(nil, join)
	p.next(wire.TypeWelcome)
	p.next(wire.TypePong)
	h.nextAttach().accept(1, 7, wire.HowJoined, 0)
	token := p.nextJoined().Token
	must(t, p.ws.Close())
	h.next(peer.KindDetach)

	join.Name, join.Data = "other", make([]byte, wire.MaxJoinData) // more than one read
	p = connect(nil, wire.Resume{Ref: 2, Token: token}, join, wire.Find{Ref: 3, Kind: "quiz"})
	p.next(wire.TypeWelcome)
	p.next(wire.TypePong)
	var refs []uint32
	for range 3 {
		h.nextAttach().accept(2, 7, wire.HowJoined, 0)
		refs = append(refs, p.nextJoined().Ref)
	}
	slices.Sort(refs)
	if !slices.Equal(refs, []uint32{1, 2, 3}) {
		t.Errorf("joined %v", refs)
	}
}

func TestHelloBelowTheLowestMinorVersionIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t)
		for minor := range uint8(wire.MinMinor) {
			p := n.dial()
			p.send(wire.Hello{Minor: minor, Instance: wire.Instance{1}})
			if e := p.nextError(wire.CloseBadVersion); !strings.Contains(e.Text, "update the game") {
				t.Errorf("minor %d is told %q", minor, e.Text)
			}
			p.closedWith(wire.CloseBadVersion)
		}
		n.speak(wire.MinMinor)
	})
}

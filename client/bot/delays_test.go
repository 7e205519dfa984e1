package bot

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/program/gatewayd"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/rooms"
	_ "github.com/limpet-games/limpet/rooms/host" // sets roomd.Embed
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/test/support/simnet"
)

// delay returns how long the next write takes to arrive. Nil adds nothing.
type delay func() time.Duration

// delays are those of each hop between a bot and its room.
type delays struct{ toGateway, toHost, fromHost, fromGateway delay }

const (
	gatewayAddr = "127.0.0.1:8080"
	hostLink    = "127.0.0.1:7401"
)

// delayedNetwork implements daemon.Network.
type delayedNetwork struct {
	*simnet.Process
	delays
}

// startDelayed runs a real host and gateway in the test's bubble.
func startDelayed(t *testing.T, d delays, kinds ...rooms.Kind) delayedNetwork {
	n := delayedNetwork{simnet.New(1).Process("127.0.0.1"), d}
	host, err := roomd.Embed(strings.Fields("--name host --gossip 127.0.0.1:7400 --ops 127.0.0.1:7402 --shared-memory= --link "+hostLink),
		n, memstore.New(), zerolog.Nop(), nil, kinds...)
	if err != nil {
		t.Fatal(err)
	}
	gateway, err := gatewayd.Embed(strings.Fields("--name gateway --gossip 127.0.0.1:7500 --link 127.0.0.1:7501 --ops 127.0.0.1:7502 "+
		"--join 127.0.0.1:7400 --io-uring off --listen "+gatewayAddr), n, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	for _, node := range []*daemon.Embedded{host, gateway} {
		running.Go(func() {
			if err := node.Run(t.Context()); t.Context().Err() == nil {
				t.Error("a node has exited: ", err)
			}
		})
		for !t.Failed() && (!node.Ready() || len(node.Members().View().Hosts) == 0) {
			time.Sleep(50 * time.Millisecond)
		}
	}
	t.Cleanup(func() {
		host.Hurry()
		gateway.Hurry()
		running.Wait()
		n.Kill()
		time.Sleep(time.Hour) // for the writes in flight
	})
	return n
}

func port(addr string) int { return int(netip.MustParseAddrPort(addr).Port()) }

func (n delayedNetwork) Gossip(addr string) memberlist.Transport { return n.Process.Gossip(port(addr)) }

func (n delayedNetwork) Listen(addr string) (net.Listener, error) {
	return delayedListener{n.Process.Listen(port(addr)), map[string]delay{gatewayAddr: n.fromGateway, hostLink: n.fromHost}[addr]}, nil
}

func (n delayedNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return map[string]delay{gatewayAddr: n.toGateway, hostLink: n.toHost}[addr].wrap(n.Process.Dial(ctx, addr))
}

type delayedListener struct {
	net.Listener
	delay delay
}

func (l delayedListener) Accept() (net.Conn, error) { return l.delay.wrap(l.Listener.Accept()) }

func (d delay) wrap(c net.Conn, err error) (net.Conn, error) {
	if d == nil || err != nil {
		return c, err
	}
	return &delayedConn{Conn: c, delay: d}, nil
}

// delayedConn delays its writes, and keeps their order.
type delayedConn struct {
	net.Conn
	delay delay

	mu   sync.Mutex
	last chan struct{} // closed after the latest write
}

func (c *delayedConn) SetWriteDeadline(time.Time) error { return nil } // Write never blocks

func (c *delayedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	data, previous, done := bytes.Clone(p), c.last, make(chan struct{})
	c.last = done
	time.AfterFunc(c.delay(), func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		_, _ = c.Conn.Write(data) // the reader notices a broken connection
	})
	return len(p), nil
}

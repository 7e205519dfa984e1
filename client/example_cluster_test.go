package client_test

import (
	"context"
	"log"
	"net"
	"net/netip"
	"sync"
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

// chat is the room that the examples join.
type chat struct {
	rooms.Base
	state struct{ Lines []string }
}

func (c *chat) State() any         { return &c.state }
func (c *chat) Shared() rooms.View { return &c.state }

type (
	Say   struct{ Text string } // an input
	Said  struct{ Text string } // a message to the players
	Count struct{ What string } // a request
)

func (c *chat) say(r rooms.Room, _ rooms.Member, in Say) error {
	c.state.Lines = append(c.state.Lines, in.Text)
	rooms.Tell(r, r.All(), Said(in))
	return nil
}

func (c *chat) count(r rooms.Room, _ rooms.Member, in Count) (int, error) {
	if in.What != "members" {
		return 0, rooms.Refuse("only members can be counted")
	}
	return r.Len(), nil
}

var chatKind = rooms.Kind{
	Name:       "chat",
	New:        func() rooms.Handler { return &chat{} },
	Routes:     []rooms.Route{rooms.OnInput((*chat).say), rooms.OnRequest((*chat).count)},
	Tells:      []any{Said{}},
	CreatedBy:  rooms.Clients,
	Durability: rooms.Checkpoint(100 * time.Millisecond),
}

// exampleCluster is a room host and a gateway on an in-memory network.
type exampleCluster struct {
	net     memoryNetwork
	daemons []*daemon.Embedded
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// startCluster returns when the gateway, at 127.0.0.1:8080, is ready and knows the host.
func startCluster() *exampleCluster {
	c := &exampleCluster{net: memoryNetwork{simnet.New(1).Process("127.0.0.1")}}
	host, err := roomd.Embed([]string{
		"--name", "host-1", "--gossip", "127.0.0.1:7400", "--link", "127.0.0.1:7401", "--ops", "127.0.0.1:7402",
		"--shared-memory", "",
	}, c.net, memstore.New(), zerolog.Nop(), nil, chatKind)
	if err != nil {
		log.Fatal(err)
	}
	gateway, err := gatewayd.Embed([]string{
		"--name", "gateway-1", "--gossip", "127.0.0.1:7500", "--link", "127.0.0.1:7501", "--ops", "127.0.0.1:7502",
		"--join", "127.0.0.1:7400", "--listen", "127.0.0.1:8080", "--io-uring", "off",
	}, c.net, zerolog.Nop())
	if err != nil {
		log.Fatal(err)
	}

	var ctx context.Context
	ctx, c.cancel = context.WithCancel(context.Background())
	c.daemons = []*daemon.Embedded{host, gateway}
	for _, d := range c.daemons {
		c.running.Go(func() {
			if err := d.Run(ctx); ctx.Err() == nil {
				log.Fatal("daemon exited: ", err)
			}
		})
		for !d.Ready() || len(d.Members().View().Hosts) == 0 {
			time.Sleep(5 * time.Millisecond)
		}
	}
	return c
}

func (c *exampleCluster) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	return c.net.Dial(ctx, addr)
}

// stop shuts both daemons down without a drain.
func (c *exampleCluster) stop() {
	c.cancel()
	for _, d := range c.daemons {
		d.Hurry()
	}
	c.running.Wait()
	c.net.Kill()
}

// memoryNetwork implements daemon.Network.
type memoryNetwork struct{ *simnet.Process }

func port(addr string) int { return int(netip.MustParseAddrPort(addr).Port()) }

func (n memoryNetwork) Listen(addr string) (net.Listener, error) {
	return n.Process.Listen(port(addr)), nil
}

func (n memoryNetwork) Gossip(addr string) memberlist.Transport { return n.Process.Gossip(port(addr)) }

package admin

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/test/support/localnet"
)

// A host that is slow to answer is dialled again; one that refuses is not.
func TestOperatorsRequestsReachSlowHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := localnet.Listen(t)
		const host = "host-1#0000000000000001"
		runLinks(t, link.New(link.Config{Self: host, Cluster: "test"}), ln)

		var dials atomic.Int32
		mesh := link.New(link.Config{
			Self: "gateway-1#0000000000000002", Cluster: "test", DialTimeout: 100 * time.Millisecond,
			Dial: func(ctx context.Context, addr string) (net.Conn, error) {
				switch n := dials.Add(1); {
				case addr == "refused":
					return nil, syscall.ECONNREFUSED
				case n <= 2: // it takes the connection, and then nothing
					near, far := net.Pipe()
					t.Cleanup(func() { far.Close() })
					return near, nil
				}
				return localnet.Dialer(t)(ctx, addr)
			},
		})
		out := localnet.Listen(t)
		runLinks(t, mesh, out)

		l, err := reach(t.Context(), mesh, &directory.Node{ID: host, Link: ln.Addr().String()})
		if err != nil || l.Peer() != host || dials.Load() < 3 {
			t.Errorf("after %d dials: %v", dials.Load(), err)
		}
		dials.Store(0)
		if _, err := reach(t.Context(), mesh, &directory.Node{ID: "host-2#0000000000000003", Link: "refused"}); err == nil || dials.Load() != 1 {
			t.Errorf("a host that refuses was dialled %d times: %v", dials.Load(), err)
		}
	})
}

// runLinks serves a mesh until the test is over.
func runLinks(t *testing.T, m *link.Mesh, ln net.Listener) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- m.Run(ctx, ln) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("links: %v", err)
		}
	})
}

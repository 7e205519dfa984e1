package latency

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

const (
	maxConnections = 4096
	acceptRetry    = 100 * time.Millisecond
	warnEvery      = 10 * time.Second
)

// Proxy forwards TCP connections to a server, and delays their data.
type Proxy struct {
	Listener net.Listener // for TCP
	Server   string       // HOST:PORT
	Latency  Range
	Warn     func(error) // learns why a connection was not forwarded, at most every 10 s

	mu       sync.Mutex
	warnedAt time.Time
}

// Run forwards connections until ctx is done. Then it closes them, and the listener.
func (p *Proxy) Run(ctx context.Context) error {
	context.AfterFunc(ctx, func() { _ = p.Listener.Close() })
	var connections errgroup.Group
	connections.SetLimit(maxConnections)
	for {
		client, err := p.Listener.Accept()
		if err != nil { // such as a lack of file descriptors
			if !retry.Sleep(ctx, acceptRetry) {
				return connections.Wait()
			}
			p.warn(err)
			continue
		}
		started := connections.TryGo(func() error {
			p.forward(ctx, client)
			return nil
		})
		if !started {
			_ = client.Close()
			p.warn(fmt.Errorf("refused a connection: at most %d can be delayed", maxConnections))
		}
	}
}

// forward returns when both directions have ended.
func (p *Proxy) forward(ctx context.Context, client net.Conn) {
	defer client.Close()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", p.Server)
	if err != nil {
		// If the server is down, the client fails as it would without the proxy.
		if ctx.Err() == nil && !socket.Refused(err) {
			p.warn(err)
		}
		return
	}
	defer server.Close()
	defer context.AfterFunc(ctx, func() { _, _ = client.Close(), server.Close() })()
	pass := func(dst, src net.Conn) {
		p.Latency.copy(ctx, dst, src)
		_ = dst.(*net.TCPConn).CloseWrite() // if that fails, so does the other direction's read
	}
	var directions sync.WaitGroup
	directions.Go(func() { pass(server, client) })
	pass(client, server)
	directions.Wait()
}

func (p *Proxy) warn(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.warnedAt) >= warnEvery {
		p.warnedAt = time.Now()
		p.Warn(err)
	}
}

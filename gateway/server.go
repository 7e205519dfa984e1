package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"
)

// Limits for handshakes and other HTTP requests.
const (
	headerTimeout   = 3 * time.Second
	httpIdleTimeout = 30 * time.Second
	maxHeader       = 8 << 10
	// proxyIdleTimeout exceeds the idle timeouts of load balancers (AWS: 60 s, Google: 600 s). If the gateway closed a
	// connection first, a request sent on it at that moment would fail with 502.
	proxyIdleTimeout = 620 * time.Second
)

// Run serves ln until ctx is done. It then closes every connection, asking clients to reconnect elsewhere, and returns
// when all goroutines have ended.
func (g *Gateway) Run(ctx context.Context, ln net.Listener) error {
	srv := &http.Server{
		Handler:           http.HandlerFunc(g.serveHTTP),
		ReadHeaderTimeout: g.cfg.timeouts.header,
		ReadTimeout:       g.cfg.timeouts.httpIdle,
		WriteTimeout:      g.cfg.timeouts.httpIdle,
		IdleTimeout:       g.cfg.timeouts.httpIdle,
		MaxHeaderBytes:    maxHeader,
		ConnState:         g.http.onConnState,
		ConnContext:       withAcceptedConn,
		ErrorLog:          log.New(io.Discard, "", 0), // clients could fill the log
	}
	if len(g.cfg.Proxies) > 0 {
		srv.IdleTimeout = max(srv.IdleTimeout, proxyIdleTimeout)
	}
	defer g.loops.close()
	sweeping, stop := context.WithCancel(g.group.ctx)
	defer stop()
	g.group.spawn(func() { g.sweep(sweeping) })
	g.group.spawn(func() { newHeartbeats(&g.conns, &g.limits, g.metrics, g.cfg.Gate, g.cfg.Alarms).run(sweeping) })
	g.group.spawn(func() {
		g.accepts.Adapt(sweeping, g.cfg.Alarms, g.Connections, g.metrics.lag.Observe, g.metrics.acceptRate.Set)
	})
	g.group.spawn(func() {
		select {
		case <-ctx.Done():
		case <-sweeping.Done():
		}
		stop() // also ends a paced accept
		srv.Close()
	})
	ln = g.listener(pacedListener{ln, g, sweeping.Done()}, srv)
	err := srv.Serve(ln)
	g.closeAll(goingAway) // also if the listener broke
	srv.Close()
	stop()
	g.close()
	if errors.Is(err, http.ErrServerClosed) || ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("serve clients: %w", err)
}

// listener returns the listener that the HTTP server accepts clients from.
func (g *Gateway) listener(p pacedListener, srv *http.Server) net.Listener {
	if g.loops.available() {
		if l := newLoopListener(p); l != nil {
			g.loops.start()
			g.group.spawn(func() { _ = srv.Serve(g.http.handoff) }) // ends with srv.Close
			return l
		}
	}
	if g.cfg.TLS != nil {
		return tls.NewListener(p, g.cfg.TLS)
	}
	return p
}

// close ends all remaining connections and goroutines, and waits for them.
func (g *Gateway) close() {
	g.conns.close()
	g.group.close()
	g.closeAll(goingAway) // connections that arrived since
	g.pending.close()
	g.group.stop()
	for _, h := range g.http.handoff.remaining() {
		h.Close()
	}
}

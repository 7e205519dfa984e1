package socket

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/rungroup"
)

// maxHeader limits the header of a handshake or another HTTP request. Browsers add the cookies of the whole domain to both.
const maxHeader = 64 << 10

// proxyIdleTimeout exceeds the idle timeouts of load balancers (AWS: 60 s, Google: 600 s). If the gateway closed a
// connection first, a request sent on it at that moment would fail with 502.
const proxyIdleTimeout = 620 * time.Second

// Server serves the connections of one listener. Call Serve once. To stop it, end Serve's context, close the WebSockets and
// Config.Group, and call EndPending; then wait for the group, and call Free.
type Server struct {
	// Static.
	cfg        Config
	limits     Limits
	metrics    *metrics.Set
	group      *rungroup.Group
	addresses  *ratelimit.Addresses
	sampledLog zerolog.Logger
	setupLog   zerolog.Logger
	start      time.Time

	// Each part has its own synchronization.
	accepts   *ratelimit.AcceptPacer
	crowd     crowd
	loops     loopPool
	http      httpConns
	pending   pendingConns
	overflows atomic.Int64 // memory that outboxes use beyond their limits
	warnings  struct{ untrustedProxy, proxyHeader Warning }
}

// NewServer creates a server and its event loops.
func NewServer(cfg Config) *Server {
	srv := &Server{
		cfg: cfg, limits: cfg.Limits, metrics: cfg.Metrics, group: cfg.Group, addresses: cfg.Addresses,
		sampledLog: cfg.Sampled, setupLog: cfg.SetupLog, start: cfg.Start, accepts: newAcceptPacer(&cfg),
	}
	srv.http.init(cfg.Limits.HTTP, cfg.Addresses, cfg.Metrics.Handshakes.WithLabelValues("http_full"))
	srv.http.static.init(&srv.limits, cfg.Addresses, cfg.Metrics)
	srv.pending.init()
	srv.loops.open(cfg.Batcher, cfg.Alarms, cfg.Log)
	return srv
}

// Serve accepts connections until ctx is done or the listener breaks. The WebSockets stay open.
func (srv *Server) Serve(ctx context.Context, ln net.Listener) error {
	web := &http.Server{
		Handler:           srv.cfg.Owner,
		ReadHeaderTimeout: srv.limits.HeaderWithin,
		ReadTimeout:       srv.limits.HTTPIdle,
		WriteTimeout:      srv.limits.HTTPIdle,
		IdleTimeout:       srv.limits.HTTPIdle,
		MaxHeaderBytes:    maxHeader,
		ConnState:         srv.http.onConnState,
		ConnContext:       withAcceptedConn,
		ErrorLog:          log.New(io.Discard, "", 0), // clients could fill the log
	}
	if len(srv.cfg.Proxies) > 0 {
		web.IdleTimeout = max(web.IdleTimeout, proxyIdleTimeout)
	}
	serving, stop := context.WithCancel(ctx)
	defer stop()
	srv.group.Spawn(func() {
		srv.accepts.Adapt(serving, srv.cfg.Alarms, srv.cfg.Owner.Connections, srv.metrics.Lag.Observe, srv.metrics.AcceptRate.Set)
	})
	srv.group.Spawn(func() {
		<-serving.Done()
		_ = web.Close() // the listener's error is of no use by now
	})
	err := web.Serve(srv.listener(pacedListener{ln, srv, serving.Done()}, web))
	if errors.Is(err, http.ErrServerClosed) || ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("serve clients: %w", err)
}

// listener returns the listener that the HTTP server accepts clients from.
func (srv *Server) listener(p pacedListener, web *http.Server) net.Listener {
	if srv.loops.available() {
		if l := newLoopListener(p); l != nil {
			srv.loops.start()
			srv.group.Spawn(func() { _ = web.Serve(srv.http.handoff) }) // ends with web.Close
			return l
		}
	}
	if srv.cfg.TLS != nil {
		return tls.NewListener(p, srv.cfg.TLS)
	}
	return p
}

// PauseAccepting leaves new connections in the listener's queue until ResumeAccepting. It has no effect without event loops.
func (srv *Server) PauseAccepting() { srv.loops.accepting.Lock() }

// ResumeAccepting undoes PauseAccepting.
func (srv *Server) ResumeAccepting() { srv.loops.accepting.Unlock() }

// EndPending ends the connections that are not WebSockets yet, and refuses further ones.
func (srv *Server) EndPending() { srv.pending.close() }

// Free releases the event loops and the last connections. Call it once Config.Group has stopped.
func (srv *Server) Free() {
	for _, nc := range srv.http.handoff.remaining() {
		_ = nc.Close()
	}
	srv.loops.close()
}

// Counts says what a Server holds, so that tests can find leaks.
type Counts struct {
	HTTP      int // connections that are not WebSockets, except Downloads
	Downloads int
	Pending   int // connections without a hello, except those of the HTTP server
	Watched   int // connections that a loop reads
	Overflow  int // bytes that outboxes use beyond their limits
}

// Counts returns the current counts.
func (srv *Server) Counts() Counts {
	n := Counts{HTTP: int(srv.http.open.Load()), Overflow: int(srv.overflows.Load())}
	srv.http.static.mu.Lock()
	n.Downloads = len(srv.http.static.open)
	srv.http.static.mu.Unlock()
	srv.pending.mu.Lock()
	n.Pending = srv.pending.n
	srv.pending.mu.Unlock()
	for _, l := range srv.loops.all {
		n.Watched += l.Len()
	}
	return n
}

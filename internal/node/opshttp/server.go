package opshttp

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// Flags are the settings of the operations listener.
type Flags struct {
	Addr      string
	TokenFile string
	Hosts     []string
	Cert, Key string
	Title     string
}

// Register adds --ops, with the default def, and the related flags.
func (o *Flags) Register(f *flags.Set, def string) {
	f.String(&o.Addr, "ops", def, "HOST:PORT", "operations listener address: health, metrics, profiles and APIs",
		flags.Addr)
	f.String(&o.TokenFile, "ops-token-file", "", "FILE",
		"bearer tokens for --ops, one per line: ROLE TOKEN [NAME], with ROLE backend, moderate, read, drain or destroy; reloaded "+
			"on change; required off loopback")
	f.String(&o.Cert, "ops-tls-cert", "", "FILE", "PEM certificate for TLS on --ops; reloaded on change")
	f.String(&o.Key, "ops-tls-key", "", "FILE", "private key for --ops-tls-cert")
	f.List(&o.Hosts, "ops-hosts", "NAME", "host names accepted on --ops, besides IP addresses and localhost")
	f.String(&o.Title, "ops-title", "", "TEXT", "cluster's name in the console and CLI; defaults to --cluster", checkTitle)
}

// CheckHosts rejects entries of Hosts that no Host header could match.
func (o Flags) CheckHosts() error {
	for _, h := range o.Hosts {
		if strings.Contains(h, "/") || !flags.IsHost(flags.HostOnly(h)) {
			return fmt.Errorf("--ops-hosts %q: want one host name in ASCII, without a scheme or a pattern", h)
		}
	}
	return nil
}

// open reads the token file, which is required unless the listener is on loopback.
func (o Flags) open(log zerolog.Logger) (*tokenSet, error) {
	if o.TokenFile != "" {
		t, err := newTokenSet(o.TokenFile, func(err error) {
			log.Warn().Err(err).Msg("cannot reload --ops-token-file: the previous tokens stay valid")
		})
		if err != nil {
			return nil, fmt.Errorf("--ops-token-file: %w", err)
		}
		return t, nil
	}
	if !flags.Loopback(o.Addr) {
		return nil, fmt.Errorf("--ops %s is reachable from other machines: it requires --ops-token-file", o.Addr)
	}
	return nil, nil
}

// secure loads the TLS certificate. If none is configured it returns nil, and logs a warning unless the listener is on
// loopback.
func (o Flags) secure(log zerolog.Logger, metrics prometheus.Registerer) (*tls.Config, error) {
	if (o.Cert == "") != (o.Key == "") {
		return nil, errors.New("--ops-tls-cert and --ops-tls-key must be set together")
	}
	if o.Cert == "" {
		if !flags.Loopback(o.Addr) {
			log.Warn().Msgf("--ops %s is not encrypted, so tokens can be intercepted: set --ops-tls-cert and "+
				"--ops-tls-key, or use a trusted network", o.Addr)
		}
		return nil, nil
	}
	c, err := certs.Server(o.Cert, o.Key, certs.Watch{Log: log, Metrics: metrics, What: "operations"})
	if err != nil {
		return nil, fmt.Errorf("--ops-tls-cert: %w", err)
	}
	return c, nil
}

// Server is the operations listener. Add handlers and checks before calling Run.
type Server struct {
	cfg      Flags
	tokens   *tokenSet // nil if no token is required
	tls      *tls.Config
	log      zerolog.Logger
	noise    zerolog.Logger // sampled: lines that unauthenticated clients can trigger
	routine  zerolog.Logger // sampled: backends' commands and reads
	mux      *http.ServeMux
	roles    map[string]Role // by pattern; overrides the method's default role
	ready    Readiness
	failures failures
	refused  *prometheus.CounterVec

	moderated []string // the patterns that RoleModerate may use
}

// New returns a server that handles /healthz, /readyz, /metrics and /debug/pprof/.
func New(cfg Flags, log zerolog.Logger, metrics *metric.Registry) (*Server, error) {
	tokens, err := cfg.open(log)
	if err != nil {
		return nil, err
	}
	secure, err := cfg.secure(log, metrics)
	if err != nil {
		return nil, err
	}
	o := &Server{
		cfg: cfg, tokens: tokens, tls: secure, log: log, mux: http.NewServeMux(), roles: map[string]Role{},
		noise: quiet.Log(log, 5, time.Second), routine: quiet.Log(log, maxRoutine, time.Minute),
		refused: metric.Counters(prometheus.CounterOpts{Name: "limpet_ops_refused_total",
			Help: "Requests rejected by the operations listener, by reason."},
			metric.By("why", "host", "profile", "rate", "token", "role", "body", "origin")),
	}
	metrics.MustRegister(o.refused)
	if tokens != nil {
		metrics.MustRegister(tokens.newest)
	}
	for _, method := range []string{"GET", "OPTIONS"} { // HAProxy probes with OPTIONS by default
		o.mux.HandleFunc(method+" /healthz", func(w http.ResponseWriter, _ *http.Request) {
			WriteJSON(w, http.StatusOK, map[string]bool{"alive": true})
		})
		o.mux.Handle(method+" /readyz", &o.ready)
	}
	o.mux.Handle("OPTIONS /{$}", &o.ready)
	o.mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{MaxRequestsInFlight: 4,
		Timeout: 10 * time.Second}))
	o.mux.HandleFunc("/debug/pprof/", pprof.Index)
	o.mux.HandleFunc("/debug/pprof/cmdline", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, os.Args[0]) // flags may hold passwords
	})
	o.mux.HandleFunc("/debug/pprof/mutex", mutexProfile)
	o.mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	o.mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	o.mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return o, nil
}

// Handle registers a handler behind authentication and the host check. GET and HEAD require RoleRead; other methods
// require RoleDestroy.
func (o *Server) Handle(pattern string, h http.Handler) { o.mux.Handle(pattern, h) }

// HandleRole is like Handle, but requires the given role. Requests that require more than RoleRead, and backend
// requests, are written to the audit log.
func (o *Server) HandleRole(role Role, pattern string, h http.Handler) {
	o.roles[pattern] = role
	o.mux.Handle(pattern, h)
}

// HandleJSON registers a function whose result is encoded as JSON. An error yields status 503.
func (o *Server) HandleJSON(pattern string, h func(r *http.Request) (any, error)) {
	o.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		v, err := h(r)
		if err != nil {
			WriteError(w, http.StatusServiceUnavailable, err.Error())
			return
		}
		WriteJSON(w, http.StatusOK, v)
	})
}

// IsReady reports whether all readiness checks pass.
func (o *Server) IsReady() bool { return len(o.ready.Reasons()) == 0 }

// Reasons returns the failing readiness checks; see [Readiness.Reasons].
func (o *Server) Reasons() map[string]string { return o.ready.Reasons() }

// Warnings returns the failing warning checks; see [Readiness.Warnings].
func (o *Server) Warnings() map[string]string { return o.ready.Warnings() }

// Ready adds a readiness check; see [Readiness.Add].
func (o *Server) Ready(name string, check func() error) { o.ready.Add(name, check) }

// Run serves on ln until ctx is done.
func (o *Server) Run(ctx context.Context, ln net.Listener) error {
	srv := NewHTTPServer(o.guard(o.mux), o.log)
	if o.tls != nil {
		ln = tls.NewListener(ln, o.tls)
	}
	srv.WriteTimeout = 2 * time.Minute // the client chooses a profile's duration
	if err := Serve(ctx, srv, ln, time.Second); err != nil {
		return fmt.Errorf("serve operations: %w", err)
	}
	return nil
}

// WriteJSON writes a response with v encoded as JSON.
func WriteJSON(w http.ResponseWriter, status int, v any) {
	raw, err := json.Marshal(v)
	if err != nil {
		status, raw = http.StatusInternalServerError, []byte(`{"error":"cannot encode the response"}`)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(append(raw, '\n')) // fails only if the client has disconnected
}

// WriteError writes the response {"error": text}.
func WriteError(w http.ResponseWriter, status int, text string) {
	WriteJSON(w, status, map[string]string{"error": text})
}

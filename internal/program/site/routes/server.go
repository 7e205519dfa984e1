package routes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/node/opshttp"
)

// finishTimeout is how long a host that stops or restarts waits for the requests in flight.
const finishTimeout = 5 * time.Second

// ServerConfig configures a Server. All fields are required.
type ServerConfig struct {
	Routes   []Route
	Mesh     *link.Mesh
	Log      zerolog.Logger
	Metrics  prometheus.Registerer
	Calls    *callstats.Stats
	Failures *Failures
}

// Server runs a game's handlers on a room host.
type Server struct {
	mux      *http.ServeMux
	tunnels  *tunnels
	log      zerolog.Logger
	panics   prometheus.Counter
	calls    map[string]*callstats.Counter // by pattern
	failures *Failures
}

// NewServer registers a server with the mesh. Call it before Mesh.Run.
func NewServer(cfg ServerConfig) (*Server, error) {
	mux, err := newMux(cfg.Routes)
	if err != nil {
		return nil, err
	}
	var patterns []string
	calls := map[string]*callstats.Counter{}
	for _, r := range cfg.Routes {
		patterns = append(patterns, r.Pattern)
		calls[r.Pattern] = cfg.Calls.Counter(callstats.Handler{Name: "http", Type: r.Pattern})
	}
	s := &Server{mux: mux, calls: calls, failures: cfg.Failures, tunnels: newTunnels(cfg.Mesh), log: quiet.Log(cfg.Log, 5, time.Second),
		panics: prometheus.NewCounter(prometheus.CounterOpts{Name: "limpet_http_panics_total",
			Help: "Panics in the game's HTTP handlers."})}
	cfg.Metrics.MustRegister(s.panics)
	cfg.Mesh.OnCall(callPatterns, func(context.Context, *link.Link, []byte) ([]byte, error) { return json.Marshal(patterns) })
	cfg.Mesh.Only(directory.RoleGateway.String(), callPatterns, callOpen, callWrite, callRead, kindClose)
	return s, nil
}

// Run serves until ctx is done, and then lets the requests in flight finish. Handlers see the values of ctx.
func (s *Server) Run(ctx context.Context) error {
	srv := &http.Server{
		Handler:           http.HandlerFunc(s.serve),
		ReadHeaderTimeout: 10 * time.Second,
		ErrorLog:          opshttp.StdLog(s.log, zerolog.WarnLevel),
		BaseContext:       func(net.Listener) context.Context { return context.WithoutCancel(ctx) },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, clientKey{}, c.(serverEnd).client)
		},
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = srv.Serve(s.tunnels) // Accept fails only after Close
	}()
	<-ctx.Done()
	s.Pause()
	err := srv.Close()
	<-ended
	return err
}

// Pause sends new requests to other hosts, or makes them wait, until resume is called. It returns when the requests in
// flight have finished, or after finishTimeout. s may be nil.
func (s *Server) Pause() (resume func()) {
	if s == nil {
		return func() {}
	}
	return s.tunnels.pause(finishTimeout)
}

type clientKey struct{}

// ClientOf returns the client of a request that a Server is serving, or the zero Client.
func ClientOf(ctx context.Context) Client {
	c, _ := ctx.Value(clientKey{}).(Client)
	return c
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	client := ClientOf(r.Context())
	r.RemoteAddr, r.URL.Scheme, r.URL.Host = client.Addr, "http", r.Host
	if client.HTTPS {
		r.URL.Scheme, r.TLS = "https", &tls.ConnectionState{HandshakeComplete: true} // libraries check TLS for nil
	}
	ip, _, _ := net.SplitHostPort(client.Addr) // the gateway has formatted it
	r.Header.Set("X-Forwarded-For", ip)
	r.Header.Set("X-Forwarded-Proto", r.URL.Scheme)
	_, pattern := s.mux.Handler(r) // not r.Pattern, which a handler with a mux of its own overwrites
	out, counter := &response{ResponseWriter: w}, s.calls[pattern]
	r = r.WithContext(context.WithValue(r.Context(), responseKey{}, out))
	defer func() {
		v := recover()
		if counter != nil {
			out.count(counter, v)
			out.judge(s.failures, cmp.Or(r.Pattern, pattern)) // the innermost, so that its siblings do not hide it
		}
		if v == nil {
			return
		}
		if v != http.ErrAbortHandler {
			s.panics.Inc()
			s.log.Error().Str("route", r.Pattern).Str("panic", fmt.Sprint(v)).Str("stack", string(debug.Stack())).
				Msg("HTTP handler panicked")
		}
		if out.begun { // the client must not take a part for the whole
			out.Flush() // without any response, the gateway would try another host
			panic(http.ErrAbortHandler)
		}
		clear(w.Header())
		http.Error(w, "500 internal server error", http.StatusInternalServerError)
	}()
	s.mux.ServeHTTP(out, r)
}

// response records whether a handler has begun its response, and whether that reports an error.
type response struct {
	http.ResponseWriter
	begun    bool
	failure  string                 // the status if it is 500 or more, and then the start of a plain text body
	quoted   bool                   // failure has the body
	rejected bool                   // the status is from 400 to 499
	cause    atomic.Pointer[string] // from Explain
}

// count counts the response of a handler that has returned, or has panicked with v.
func (w *response) count(c *callstats.Counter, v any) {
	switch {
	case v != nil && v != http.ErrAbortHandler:
		w.failure = fmt.Sprint("panic: ", v)
		c.Failed(callstats.Nobody, w.failure)
	case w.failure != "":
		c.Failed(callstats.Nobody, w.failure)
	default:
		c.Worked(1)
	}
}

// judge records a response that has been counted. A rejected request does not tell whether its route works.
func (w *response) judge(f *Failures, pattern string) {
	if cause := w.cause.Load(); cause != nil {
		f.add(pattern, *cause)
	} else if w.failure != "" || !w.rejected {
		f.add(pattern, w.failure)
	}
}

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	w.ResponseWriter.WriteHeader(status)
	if !w.begun && status >= http.StatusInternalServerError {
		w.failure = fmt.Sprint("status ", status)
	} else if !w.begun {
		w.rejected = status >= http.StatusBadRequest
	}
	w.begun = w.begun || status >= http.StatusOK
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	w.begun = true
	if w.failure != "" && !w.quoted && strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain") {
		w.failure, w.quoted = fmt.Sprintf("%s: %.200s", w.failure, bytes.TrimSpace(p)), true
	}
	return w.ResponseWriter.Write(p)
}

// FlushError supports http.ResponseController.
func (w *response) FlushError() error {
	w.begun = true
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher.
func (w *response) Flush() { _ = w.FlushError() }

// Unwrap supports http.ResponseController.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

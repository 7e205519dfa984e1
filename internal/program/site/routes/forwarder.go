package routes

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxBody = 32 << 20
	// hostTimeout is how long a request waits for a host to accept it.
	hostTimeout = 10 * time.Second
)

var hostBackoff = retry.Backoff{Initial: 5 * time.Millisecond, Max: 250 * time.Millisecond, Jitter: 0.5}

// ForwarderConfig configures a Forwarder. All fields are required.
type ForwarderConfig struct {
	Members Members
	Mesh    *link.Mesh
	// Identify authenticates a request; see gateway.Gateway.Identify.
	Identify func(*http.Request) (Caller, *wire.Error)
	Log      zerolog.Logger
	Metrics  prometheus.Registerer
}

// Forwarder sends requests to the hosts that have routes for them. A request's RemoteAddr and URL.Scheme must be the
// client's. It is safe for concurrent use.
type Forwarder struct {
	table    table
	identify func(*http.Request) (Caller, *wire.Error)
	log      zerolog.Logger
	results  *prometheus.CounterVec
	inFlight *inFlight
}

// NewForwarder returns a forwarder that knows no routes until it runs.
func NewForwarder(cfg ForwarderConfig) *Forwarder {
	f := &Forwarder{
		table:    table{members: cfg.Members, mesh: cfg.Mesh, log: cfg.Log, hosts: map[directory.NodeID]*hostRoutes{}},
		identify: cfg.Identify, log: quiet.Log(cfg.Log, 5, time.Second), inFlight: newInFlight(),
		results: metric.Counters(prometheus.CounterOpts{Name: "limpet_gateway_http_forwarded_total",
			Help: "Requests for the game's HTTP routes, by the class of the handler's status, or by why there was none."},
			metric.By("result", "2xx", "3xx", "4xx", "5xx", "rejected", "no_host", "timeout", "broken", "canceled")),
	}
	cfg.Metrics.MustRegister(f.results)
	return f
}

// Run learns the hosts' routes until ctx is done.
func (f *Forwarder) Run(ctx context.Context) error {
	f.table.run(ctx)
	return nil
}

// MayServe reports, without blocking, whether Serve may respond to r.
func (f *Forwarder) MayServe(r *http.Request) bool {
	m := f.table.match(r)
	return m.known || m.learning || m.wrongMethod != nil
}

// Names reports whether r has a route whose path begins with a name. Unlike "/{room}", it does not match by accident.
func (f *Forwarder) Names(r *http.Request) bool { return f.table.match(r).named }

// Serve responds to r and returns true, unless no route has its path.
func (f *Forwarder) Serve(w http.ResponseWriter, r *http.Request) bool {
	m := f.table.match(r)
	for !m.known && m.learning && retry.Sleep(r.Context(), 10*time.Millisecond) {
		m = f.table.match(r)
	}
	switch {
	case m.known:
		f.forward(w, r)
	case m.wrongMethod != nil:
		m.wrongMethod.ServeHTTP(w, r)
	default:
		return false
	}
	return true
}

// Uninformed reports whether the game may have a route for r although Serve knows none, because no host has reported its
// routes.
func (f *Forwarder) Uninformed(r *http.Request) bool {
	return reservedBy(r.URL.Path) == "" && f.table.uninformed()
}

// Unavailable responds that no host can take a request.
func (f *Forwarder) Unavailable(w http.ResponseWriter) {
	f.respond(w, "no_host", http.StatusServiceUnavailable, errNoHost.Error())
}

func (f *Forwarder) forward(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength > maxBody {
		f.fail(w, r, &http.MaxBytesError{Limit: maxBody})
		return
	}
	release, status := f.inFlight.admit(r.Context(), r.RemoteAddr)
	if release == nil {
		f.respond(w, "rejected", status, "too many requests in flight")
		return
	}
	defer release()
	caller, e := f.identify(r)
	switch {
	case e == nil, e.Code == wire.CloseUnauthorized: // the token may be one of the game's own
	case e.Code == wire.CloseBanned:
		f.respond(w, "rejected", http.StatusForbidden, e.Text)
		return
	case e.Code == wire.CodeRateLimited:
		f.respond(w, "rejected", http.StatusTooManyRequests, e.Text)
		return
	default:
		f.respond(w, "rejected", http.StatusServiceUnavailable, e.Text)
		return
	}
	ctx, cancel := context.WithCancel(r.Context()) // ends the tunnel
	defer cancel()
	limited, body := r.WithContext(ctx), sharedBody{r.Body, make(chan struct{}, 1)}
	limited.Body = http.MaxBytesReader(nil, &lentBody{body: body}, maxBody)
	proxy := httputil.ReverseProxy{
		Rewrite: rewrite, ErrorHandler: f.fail, ErrorLog: opshttp.StdLog(f.log, zerolog.DebugLevel),
		Transport: transport{f, Client{Addr: r.RemoteAddr, HTTPS: r.URL.Scheme == "https", Caller: caller}},
	}
	proxy.ServeHTTP(w, limited)
	// A client that is still sending would see a reset instead of the response.
	if cancel(); r.ContentLength != 0 && r.Header.Get("Expect") == "" && http.NewResponseController(w).Flush() == nil {
		_, _ = io.CopyN(io.Discard, body, maxBody) // the connection ends if that fails
	}
}

// sharedBody serializes reads, because the tunnel may still wait for a request's body when forward discards the rest.
type sharedBody struct {
	io.Reader
	busy chan struct{} // waiting for a mutex would stop the virtual time of testing/synctest
}

// Read implements io.Reader.
func (b sharedBody) Read(p []byte) (int, error) {
	b.busy <- struct{}{}
	defer func() { <-b.busy }()
	return b.Reader.Read(p)
}

// lentBody is a request's body for the proxy. Closing it ends only the proxy's reads, so that forward can discard the rest.
type lentBody struct {
	body   io.Reader
	closed atomic.Bool
}

// Read implements io.Reader.
func (b *lentBody) Read(p []byte) (int, error) {
	if b.closed.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.body.Read(p)
}

// Close implements io.Closer.
func (b *lentBody) Close() error {
	b.closed.Store(true)
	return nil
}

// rewrite removes the headers with which a client could claim another address or scheme, and those for features that
// tunnels lack.
func rewrite(r *httputil.ProxyRequest) {
	r.Out.URL.RawQuery = r.In.URL.RawQuery // the gateway does not interpret it
	for name := range r.Out.Header {
		switch plain := strings.ReplaceAll(strings.ToLower(name), "_", "-"); plain {
		case "x-real-ip", "expect", "connection", "upgrade":
			delete(r.Out.Header, name)
		default:
			if strings.HasPrefix(plain, "x-forwarded-") {
				delete(r.Out.Header, name)
			}
		}
	}
}

var errNoHost = errors.New("no room host accepts the request")

// fail responds to a request that no handler has responded to.
func (f *Forwarder) fail(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		f.respond(w, "rejected", http.StatusRequestEntityTooLarge, "the request body exceeds "+strconv.Itoa(maxBody>>20)+" MiB")
		return
	case errors.As(err, new(bodyError)), r.Context().Err() != nil:
		f.respond(w, "canceled", http.StatusBadRequest, "the request is incomplete")
		return
	case errors.Is(err, errNoHost):
		f.hostFailed(w, r, "no_host", http.StatusServiceUnavailable, errNoHost.Error())
	case errors.Is(err, errNoResponse):
		f.hostFailed(w, r, "timeout", http.StatusGatewayTimeout, errNoResponse.Error())
	default:
		f.hostFailed(w, r, "broken", http.StatusBadGateway, "the room host failed; it may have handled the request")
	}
	f.log.Warn().Err(err).Str("path", wire.Clip(r.URL.Path, 100)).Msg("cannot forward HTTP request")
}

func (f *Forwarder) respond(w http.ResponseWriter, result string, status int, text string) {
	f.results.WithLabelValues(result).Inc()
	if status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "2")
	}
	http.Error(w, text, status)
}

// transport is the http.RoundTripper for one request.
type transport struct {
	f      *Forwarder
	client Client
}

// RoundTrip implements http.RoundTripper. It repeats a request that a host may have seen only if its method is safe. In
// case the request has crashed that host, it does so only once, and never on the last host.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	repeatable := (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.Body == nil
	failures := map[directory.NodeID]int{}
	var lost error // of an attempt that a host may have seen
	for {
		s, host, err := t.open(r, failures)
		if err != nil && lost != nil {
			return nil, lost
		}
		if err != nil {
			return nil, err
		}
		resp, err := s.exchange(r)
		if err == nil {
			t.f.results.WithLabelValues(strconv.Itoa(min(resp.StatusCode/100, 5)) + "xx").Inc()
			return resp, nil
		}
		if !repeatable || lost != nil || errors.Is(err, errNoResponse) || t.others(r, host) < 2 {
			return nil, err
		}
		failures[host]++
		lost = err
	}
}

// others returns the number of other hosts that serve r.
func (t transport) others(r *http.Request, host directory.NodeID) int {
	return len(slices.DeleteFunc(t.f.table.match(r).hosts, func(n *directory.Node) bool { return n.ID.Name() == host.Name() }))
}

// open opens a tunnel to a host that serves r.
func (t transport) open(r *http.Request, failures map[directory.NodeID]int) (_ *stream, _ directory.NodeID, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), hostTimeout)
	defer cancel()
	for range hostBackoff.Attempts(ctx) {
		host := t.choose(t.f.table.match(r).hosts, failures)
		if host == nil {
			continue
		}
		var l *link.Link
		if l, err = t.f.table.mesh.Link(ctx, string(host.ID), host.Link); err == nil {
			var s *stream
			if s, err = openStream(r.Context(), l, t.client); err == nil {
				return s, host.ID, nil
			}
		}
		failures[host.ID]++
	}
	return nil, "", errors.Join(errNoHost, err)
}

// choose returns a random host among those that have failed least often, or nil. Of these it prefers one with a link, and
// then one that is not draining.
func (t transport) choose(hosts []*directory.Node, failures map[directory.NodeID]int) (best *directory.Node) {
	lowest := 0.0
	for _, n := range hosts {
		cost := 4*float64(failures[n.ID]) + rand.Float64()
		if !t.f.table.mesh.Up(string(n.ID)) {
			cost += 2
		}
		if n.Draining {
			cost++
		}
		if best == nil || cost < lowest {
			best, lowest = n, cost
		}
	}
	return best
}

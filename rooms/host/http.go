package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
)

// handled holds the arguments of Handle.
var handled struct {
	sync.Mutex
	routes  []routes.Route
	started bool
}

// Handle serves the HTTP requests that match an [http.ServeMux] pattern, on the players' port of every gateway. Call it
// before [Main], which exits with status 2 if a pattern is invalid, conflicts with another or has a path that gateways
// reserve. Handle panics if it is called later.
//
// Each request goes to any room host, so handlers must keep their state in rooms or in a database. They run concurrently,
// and a panic fails only its request. A request's RemoteAddr and URL.Scheme are the player's, as the gateway has
// determined them.
//
// The reserved paths are /healthz, /readyz, /client/, /dev/, /playground/, /limpet/ and /.well-known/acme-challenge/.
// During a rollout, a request goes only to hosts whose build has a route for it. When a host or gateway stops, requests
// in flight have 5 s to finish. Limpet itself responds with these statuses:
//
//   - 403: the player is banned.
//   - 413, 429: a limit is exceeded. The handler has not read the whole body.
//   - 500: the handler has panicked.
//   - 502: the host has crashed or is cut off. A GET or HEAD is first repeated once, if at least two hosts remain.
//   - 503: no host has taken the request, so the handler has not run.
//   - 504: the response has not begun within 60 s. The request's context is canceled.
func Handle(pattern string, handler http.Handler) {
	handled.Lock()
	defer handled.Unlock()
	if handled.started {
		panic("host.Handle called after host.Main")
	}
	handled.routes = append(handled.routes, routes.Route{Pattern: pattern, Handler: handler})
}

// HandleFunc is like [Handle], for a function.
func HandleFunc(pattern string, handler func(http.ResponseWriter, *http.Request)) {
	Handle(pattern, http.HandlerFunc(handler))
}

// takeRoutes returns the routes, and rejects further ones until done is called.
func takeRoutes() (all []routes.Route, done func(), err error) {
	start := func(started bool) {
		handled.Lock()
		defer handled.Unlock()
		all, handled.started = slices.Clone(handled.routes), started
	}
	start(true)
	if err = routes.Check(all); err != nil {
		err = fmt.Errorf("host.Handle: %w", err)
	}
	return all, func() { start(false) }, err
}

// Caller identifies the player who has sent an HTTP request. The gateway verifies the same credentials as for a
// WebSocket; the JavaScript client's fetch method sends them.
type Caller struct {
	User    string // as Member.User returns it; "" if the request has no valid credentials
	Guest   string // the guest ID that the player has proved, or ""; equals User for a guest
	Address string // a keyed hash of the player's address, if gateways hash addresses
	Claims  []byte // of the player's token, as a JSON object; may be nil
}

// CallerOf returns the caller of a request to a handler of [Handle].
func CallerOf(r *http.Request) Caller { return Caller(routes.ClientOf(r.Context()).Caller) }

// Backend returns a client for the backend API, for a handler of [Handle] that is serving r. It needs no token, and its
// URLs are paths, such as "/api/v1/rooms". Escape players' text in them with [net/url.PathEscape].
//
// The client's responses need no Close.
func Backend(r *http.Request) *http.Client {
	if s, ok := r.Context().Value(servicesKey{}).(*services); ok {
		return &http.Client{Transport: s.backend}
	}
	return &http.Client{Transport: noBackend{}}
}

// IssueToken returns a token for a user whom a handler of [Handle] has signed in while serving r. Every gateway of the
// cluster accepts it, for all rooms, until validFor has passed. data becomes the claim "data"; it may be nil, and its JSON
// may have 1 KiB.
//
// It is an error if user is empty, longer than 128 bytes or like a guest's ID, or if the cluster has no secret.
func IssueToken(r *http.Request, user string, validFor time.Duration, data any) (token string, err error) {
	s, ok := r.Context().Value(servicesKey{}).(*services)
	if !ok {
		return "", errNotForwarded
	}
	if validFor < time.Second {
		return "", fmt.Errorf("issue token: valid for %v: want at least 1s", validFor)
	}
	var claim json.RawMessage
	if data != nil {
		claim, err = json.Marshal(data)
	}
	if c := s.cluster; err == nil {
		token, err = ticket.SignLogin(c.Label, c.Keys.Tokens(), user, c.Mesh.Clock().At(time.Now()).Add(validFor), claim)
	}
	if err != nil {
		return "", fmt.Errorf("issue token: %w", err)
	}
	return token, nil
}

// services is what handlers reach through their requests.
type services struct {
	cluster *daemon.Cluster
	backend http.RoundTripper
	lookUp  admit.LookupFunc
}

type servicesKey struct{}

var errNotForwarded = errors.New("the request is not one for a handler of host.Handle")

type noBackend struct{}

// RoundTrip implements http.RoundTripper.
func (noBackend) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		return nil, errors.Join(errNotForwarded, r.Body.Close())
	}
	return nil, errNotForwarded
}

// serveRoutes adds the part that runs the game's handlers. It returns nil if there are none.
func serveRoutes(all []routes.Route, failures *routes.Failures, p *daemon.Wiring, cluster *daemon.Cluster, h *engine.Host,
	accounts signin.Cluster) (*routes.Server, error) {
	if len(all) == 0 {
		return nil, nil
	}
	server, err := routes.NewServer(routes.ServerConfig{Routes: all, Mesh: cluster.Mesh, Log: p.Log, Metrics: p.Metrics, Calls: h.Calls, Failures: failures})
	if err != nil {
		return nil, err
	}
	s := &services{cluster, p.Ops.LocalBackend("host.Backend"), h.LookUp}
	signIn := &signin.Host{Cluster: accounts, Keys: cluster.Keys.Tokens, Log: quiet.Log(p.Log, 5, time.Second),
		Now: func() time.Time { return cluster.Mesh.Clock().At(time.Now()) }}
	p.Parts.Add("HTTP routes", func(ctx context.Context) error {
		if h.GameTables.Await(ctx) != nil { // the host is stopping
			return nil
		}
		ctx = gametable.NewContext(ctx, h.GameTables)
		return server.Run(signin.WithHost(context.WithValue(ctx, servicesKey{}, s), signIn))
	})
	return server, nil
}

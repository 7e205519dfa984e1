package gatewayd

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/base/sys/fallback"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/program/site/autotls"
	"github.com/limpet-games/limpet/internal/program/site/guestcode"
	"github.com/limpet-games/limpet/internal/program/site/guestcookie"
	"github.com/limpet-games/limpet/internal/program/site/pages"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/wire"
)

// site serves the requests that are not WebSocket handshakes.
type site struct {
	own    *http.ServeMux // the gateway's own paths
	front  http.Handler   // own, behind the redirect to the canonical host
	files  http.Handler
	routes *routes.Forwarder
	active atomic.Int64 // calls of serveGame
}

func (s *settings) site(p *daemon.Wiring) (*site, error) {
	t := &site{own: http.NewServeMux(), files: s.pages.handler(p.Log)}
	t.own.Handle("/healthz", http.NotFoundHandler()) // package gateway then responds
	t.own.Handle("/readyz", http.NotFoundHandler())
	if s.control != "" {
		control, err := newDevControl(s.control, os.Getenv(flags.DevSecretVariable), s.cluster.Name, p.Log)
		if err != nil {
			return nil, err
		}
		t.own.HandleFunc("/dev/", control.command)
		t.own.HandleFunc("/playground/", control.page)
		if t.files == nil {
			t.files = s.pages.withHeaders(http.HandlerFunc(control.page))
		}
	} else if s.auth.guests { // a page that fetches a token from limpet dev gets an empty one, and plays as a guest
		t.own.HandleFunc("GET /dev/token", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Cache-Control", "no-store") })
	}
	if t.files == nil {
		t.files = http.NotFoundHandler()
	}
	t.own.HandleFunc("/", t.serveGame)
	t.front = toCanonicalHost(s.canonicalHosts(), t.own)
	return t, nil
}

// ServeHTTP implements http.Handler.
func (t *site) ServeHTTP(w http.ResponseWriter, r *http.Request) { t.front.ServeHTTP(w, r) }

// canonicalHosts returns the names to which visitors of the same name with or without "www." are sent.
func (s *settings) canonicalHosts() []string {
	switch s.canonical {
	case "off":
		return nil
	case "":
		return canonicalAmong(s.tls.acme.names())
	}
	name, _ := autotls.ParseDomain(s.canonical) // the flag has checked it
	return []string{name}
}

func checkCanonicalHost(s string) error {
	if s == "" || s == "off" {
		return nil
	}
	if name, err := autotls.ParseDomain(s); err != nil || autotls.IsIP(name) {
		return fmt.Errorf("%q: want a domain name such as play.example, or off", s)
	}
	return nil
}

// offerGuestCookie adds the route with which a page keeps its guest. Pages ask before they know whether guests are admitted.
func (t *site) offerGuestCookie(g *gateway.Gateway) {
	t.own.Handle(guestcookie.Pattern, guestcookie.Handler(func(r *http.Request) bool {
		c, err := g.Identify(r)
		return err == nil && c.User != ""
	}))
}

// offerSignOut ends the guests that have nothing to do with accounts, so that they can sign out in every game.
func (t *site) offerSignOut() {
	t.own.HandleFunc("POST /auth/sign-out", func(w http.ResponseWriter, r *http.Request) {
		token := new(guest.Keys).Parse(r.Header.Get("Limpet-Guest"))
		if !r.URL.Query().Has("end-guest") || token.Secret == "" || token.IsSession() || token.Aside.Len() > 0 {
			t.serveGame(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(map[string]string{"guest": guest.NewSecret()}) // the client may be gone
	})
}

// offerGuestCodes adds the routes with which guests move to another device.
func (t *site) offerGuestCodes(g *gateway.Gateway, cluster *daemon.Cluster, p *daemon.Wiring) {
	codes := guestcode.New(guestcode.Config{
		View: cluster.Members.View, Mesh: cluster.Mesh, Metrics: p.Metrics,
		Identify: func(r *http.Request) (string, *wire.Error) {
			c, err := g.Identify(r)
			return c.Guest, err
		},
	})
	t.own.HandleFunc("POST /limpet/guest/code", codes.Create)
	t.own.HandleFunc("POST /limpet/guest/redeem", codes.Redeem)
}

// forward adds the game's routes. Call it before the gateway's part is added, so that the routes outlive it.
func (t *site) forward(g *gateway.Gateway, cluster *daemon.Cluster, p *daemon.Wiring) {
	t.routes = routes.NewForwarder(routes.ForwarderConfig{
		Members: cluster.Members, Mesh: cluster.Mesh, Log: p.Log, Metrics: p.Metrics,
		Identify: func(r *http.Request) (routes.Caller, *wire.Error) {
			c, err := g.Identify(r)
			return routes.Caller(c), err
		},
	})
	p.Parts.Add("HTTP routes", t.routes.Run)
}

// serveGame serves the paths that belong to the game. A file takes precedence over a route, so that a pattern such as
// "/{room}" hides no asset. A route takes precedence over the fallback to index.html, and over an earlier build's file
// that it has replaced.
func (t *site) serveGame(w http.ResponseWriter, r *http.Request) {
	t.active.Add(1)
	defer t.active.Add(-1)
	uninformed := t.routes.Uninformed(r) // before and after the lookup, during which the routes may change
	if t.routes.MayServe(r) {
		forFile := pages.FilesOnly(r)
		if t.routes.Names(r) {
			forFile = pages.CurrentOnly(forFile)
		}
		// Without a file, /favicon.ico is 204, and limpet dev redirects / to its playground.
		if (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.ContentLength == 0 &&
			fallback.Try(t.files, w, forFile, http.StatusNotFound, http.StatusNoContent, http.StatusFound) {
			return
		}
		if t.routes.Serve(w, r) {
			return
		}
	}
	// Clients and caches take 404 for final. For /, it makes package gateway respond with its readiness.
	if r.URL.Path == "/" || !uninformed && !t.routes.Uninformed(r) {
		t.files.ServeHTTP(w, r)
	} else if !fallback.Try(t.files, w, pages.FilesOnly(r), http.StatusNotFound) {
		t.routes.Unavailable(w)
	}
}

// finishTimeout is how long a gateway that stops or restarts waits for the game's requests in flight.
const finishTimeout = 5 * time.Second

// finish returns when no request of the game is in flight, after finishTimeout, or when hurry is closed.
func (t *site) finish(hurry <-chan struct{}) {
	for end := time.Now().Add(finishTimeout); t.active.Load() > 0 && time.Now().Before(end); {
		select {
		case <-hurry:
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

package routes

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const (
	// learnTimeout is how long after a host has joined unknown paths wait for its patterns.
	learnTimeout = 2 * time.Second
	// rememberFor is how long the routes of a host that has left are unavailable instead of unknown. Without any host they
	// stay so.
	rememberFor = 15 * time.Second
)

var learnBackoff = retry.Backoff{Initial: 20 * time.Millisecond, Max: time.Second, Jitter: 0.5}

// Members is the part of *directory.Members that a Forwarder uses.
type Members interface {
	View() *directory.View
	Changed() <-chan struct{}
}

// table holds the patterns of the hosts. During a rollout they differ.
type table struct {
	members Members
	mesh    *link.Mesh
	log     zerolog.Logger

	mu    sync.RWMutex
	hosts map[directory.NodeID]*hostRoutes // guarded by mu, with the values
}

type hostRoutes struct {
	node         *directory.Node
	mux          *http.ServeMux // nil until the host has responded
	joined, left time.Time
	stop         context.CancelFunc // ends follow
}

// run keeps the table current until ctx is done.
func (t *table) run(ctx context.Context) {
	var following sync.WaitGroup
	defer following.Wait()
	for {
		changed := t.members.Changed()
		t.update(ctx, &following)
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

func (t *table) update(ctx context.Context, following *sync.WaitGroup) {
	view, now := t.members.View(), time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	present := map[directory.NodeID]*directory.Node{}
	for _, n := range view.Hosts {
		present[n.ID] = n
		if h := t.hosts[n.ID]; n.Routes && (h == nil || !h.left.IsZero()) {
			ctx, stop := context.WithCancel(ctx)
			h := &hostRoutes{joined: now, stop: stop}
			t.hosts[n.ID] = h
			following.Go(func() { t.follow(ctx, n, h) })
		}
	}
	for id, h := range t.hosts {
		switch n := present[id]; {
		case n != nil && n.Routes:
			h.node = n
		case n != nil || h.forgotten(view, now):
			h.stop()
			delete(t.hosts, id)
		case h.left.IsZero():
			h.stop()
			h.left = now
		}
	}
}

func (h *hostRoutes) forgotten(view *directory.View, now time.Time) bool {
	return !h.left.IsZero() && now.Sub(h.left) > rememberFor && len(view.Hosts) > 0
}

// follow asks a host for its patterns on every new link, because a restart in place may have changed them.
func (t *table) follow(ctx context.Context, n *directory.Node, h *hostRoutes) {
	for attempt := 0; ; attempt++ {
		if l, mux, err := t.ask(ctx, n); err != nil {
			t.log.Debug().Err(err).Str("host", string(n.ID)).Msg("cannot get a host's HTTP routes")
		} else {
			t.mu.Lock()
			h.mux, attempt = mux, 0
			t.mu.Unlock()
			select {
			case <-l.Done():
			case <-ctx.Done():
			}
		}
		if !retry.Sleep(ctx, learnBackoff.Delay(attempt)) {
			return
		}
	}
}

func (t *table) ask(ctx context.Context, n *directory.Node) (*link.Link, *http.ServeMux, error) {
	ctx, cancel := context.WithTimeout(ctx, learnTimeout)
	defer cancel()
	l, err := t.mesh.Link(ctx, string(n.ID), n.Link)
	if err != nil {
		return nil, nil, err
	}
	var patterns []string
	reply, err := l.Call(ctx, callPatterns, nil)
	if err == nil {
		err = json.Unmarshal(reply, &patterns)
	}
	if err != nil && !link.NoSuchCall(err) { // it has restarted without routes
		return nil, nil, err
	}
	var all []Route
	for _, p := range patterns {
		all = append(all, Route{p, http.NotFoundHandler()})
	}
	mux, err := newMux(all)
	return l, mux, err
}

// match is what the table knows about a request.
type match struct {
	hosts       []*directory.Node // that serve it
	known       bool              // a host serves it, or did until recently
	named       bool              // the path of such a pattern begins with a name, unlike "/" and "/{room}"
	learning    bool              // a new host may serve it
	wrongMethod http.Handler      // responds with 405; nil unless the path has routes for other methods
}

func (t *table) match(r *http.Request) (m match) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if len(t.hosts) == 0 || reservedBy(r.URL.Path) != "" {
		return m
	}
	view, now := t.members.View(), time.Now()
	for _, h := range t.hosts {
		if h.mux == nil || h.forgotten(view, now) {
			m.learning = m.learning || now.Sub(h.joined) < learnTimeout
			continue
		}
		handler, pattern := h.mux.Handler(r)
		if _, path, _ := strings.Cut(pattern, "/"); path != "" && path[0] != '{' {
			m.named = true
		}
		switch {
		case pattern == "" && m.wrongMethod == nil:
			var status statusOnly
			if handler.ServeHTTP(&status, r); status == http.StatusMethodNotAllowed {
				m.wrongMethod = handler
			}
		case pattern == "":
		case h.left.IsZero():
			m.hosts, m.known = append(m.hosts, h.node), true
		default:
			m.known = true
		}
	}
	return m
}

// statusOnly is an http.ResponseWriter that keeps only the status.
type statusOnly int

func (s *statusOnly) Header() http.Header         { return http.Header{} }
func (s *statusOnly) Write(p []byte) (int, error) { return len(p), nil }
func (s *statusOnly) WriteHeader(status int)      { *s = statusOnly(status) }

// uninformed reports whether the game may have routes, although no host has reported any.
func (t *table) uninformed() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	view, now := t.members.View(), time.Now()
	for _, h := range t.hosts {
		if h.mux != nil && !h.forgotten(view, now) {
			return false
		}
	}
	return len(view.Hosts) == 0 || slices.ContainsFunc(view.Hosts, func(n *directory.Node) bool { return n.Routes })
}

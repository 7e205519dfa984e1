// Package lobby lists open rooms for clients, either once or as a watched page that is kept up to date. All clients
// that watch the same page share one query per second to the hosts.
package lobby

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

const (
	refreshInterval = time.Second // of a watched page
	maxPages        = 256         // watched through one gateway
	maxWatchers     = 20_000      // of one page; further ones are busy

	// MaxWatches is the maximum number of pages that one client may watch.
	MaxWatches = 4
)

// Directory queries the hosts for open rooms.
type Directory interface {
	List(ctx context.Context, q directory.Query) (directory.Listing, error)
}

// Client receives the pages that it watches. It must be comparable. Its methods are called concurrently, with no lock
// held, and must not block.
type Client interface {
	// SendPage sends a page or an update.
	SendPage(wire.Page)
	// RejectList reports that a watch has ended before its first page.
	RejectList(ref uint32, e *wire.Error)
}

// Config configures a Lobby. All fields are required.
type Config struct {
	Directory Directory
	// Go runs f in a goroutine, with a context that ends at shutdown. It returns false if shutdown has started. It is
	// called with the lobby's lock held.
	Go func(f func(context.Context)) bool

	Watches   prometheus.Gauge   // active watches
	PagesSent prometheus.Counter // pages and updates sent to watchers
}

// Lobby serves room lists. It is safe for concurrent use.
type Lobby struct {
	cfg Config

	mu      sync.Mutex
	feeds   map[feedKey]*feed            // guarded by mu
	clients map[Client]map[uint32]*watch // by ref; guarded by mu
}

// feedKey is equal for equal queries.
type feedKey struct {
	kind, filter, after string
	size                int
}

// feed is a watched page. Its goroutine ends when it has no watches left.
type feed struct {
	key     feedKey
	query   directory.Query
	added   chan struct{}       // capacity 1: there is a new watch
	watches map[*watch]struct{} // guarded by Lobby.mu

	// Owned by the feed's goroutine.
	page   page
	failed *wire.Error // error of the last query; nil if page is its result
}

// watch is one client's subscription to a feed.
type watch struct {
	client  Client
	ref     uint32
	feed    *feed
	hasPage bool // the client has received the whole page; owned by the feed's goroutine
}

// ErrShutdown is the response to a list request during shutdown.
var ErrShutdown = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "gateway is shutting down"}

// New returns a lobby without watches.
func New(cfg Config) *Lobby {
	return &Lobby{cfg: cfg, feeds: map[feedKey]*feed{}, clients: map[Client]map[uint32]*watch{}}
}

// List queries the hosts once. The caller sets the frame's Ref.
func (l *Lobby) List(ctx context.Context, q directory.Query) (wire.Page, error) {
	p, err := fetch(ctx, l.cfg.Directory, q)
	return p.frame(), err
}

// Watch sends c the page for q, and then its changes until Quit or QuitAll. If a query fails before c has the page, the
// watch ends with a call of c.RejectList.
func (l *Lobby) Watch(c Client, ref uint32, q directory.Query) *wire.Error {
	key := feedKey{q.Kind, q.Filter.Key(), q.After, q.Most}
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.feeds[key]
	switch {
	case l.clients[c][ref] != nil:
		return wire.Refuse(wire.CodeBadRequest, "ref is already used by another browse")
	case len(l.clients[c]) >= MaxWatches:
		return wire.Refuse(wire.CodeTooManyLists, "a connection may watch at most four lists: quit one")
	case f == nil && len(l.feeds) >= maxPages, f != nil && len(f.watches) >= maxWatchers:
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 2000, Text: "too many watched lists on this gateway"}
	case f == nil:
		f = &feed{key: key, query: q, added: make(chan struct{}, 1), watches: map[*watch]struct{}{}}
		if !l.cfg.Go(func(ctx context.Context) { l.run(ctx, f) }) {
			return ErrShutdown
		}
		l.feeds[key] = f
	}
	w := &watch{client: c, ref: ref, feed: f}
	if l.clients[c] == nil {
		l.clients[c] = map[uint32]*watch{}
	}
	l.clients[c][ref], f.watches[w] = w, struct{}{}
	l.cfg.Watches.Inc()
	select {
	case f.added <- struct{}{}:
	default:
	}
	return nil
}

// Quit ends a client's watch, if it exists.
func (l *Lobby) Quit(c Client, ref uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w := l.clients[c][ref]; w != nil {
		l.removeLocked(w)
	}
}

// QuitAll ends all watches of a client. Call it when the client disconnects, after its last Watch.
func (l *Lobby) QuitAll(c Client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.clients[c] {
		l.removeLocked(w)
	}
}

func (l *Lobby) removeLocked(w *watch) {
	delete(w.feed.watches, w)
	delete(l.clients[w.client], w.ref)
	if len(l.clients[w.client]) == 0 {
		delete(l.clients, w.client)
	}
	l.cfg.Watches.Dec()
}

// remove ends a watch. It returns false if the client has already quit it, so that its ref may belong to another.
func (l *Lobby) remove(w *watch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.clients[w.client][w.ref] != w {
		return false
	}
	l.removeLocked(w)
	return true
}

// watchesOf returns the watches of a feed. If there are none, it removes the feed.
func (l *Lobby) watchesOf(f *feed) []*watch {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(f.watches) == 0 {
		delete(l.feeds, f.key)
	}
	return slices.Collect(maps.Keys(f.watches))
}

func (l *Lobby) run(ctx context.Context, f *feed) {
	tick := time.NewTicker(refreshInterval)
	defer tick.Stop()
	var refreshed time.Time
	for {
		all := l.watchesOf(f)
		if len(all) == 0 {
			return
		}
		var update *wire.Page
		if time.Since(refreshed) >= refreshInterval*9/10 {
			update = f.refresh(ctx, l.cfg.Directory)
			refreshed = time.Now()
		}
		if f.failed != nil {
			l.rejectNew(all, f.failed)
		} else {
			l.send(all, f.page.frame(), update)
		}
		select {
		case <-tick.C:
		case <-f.added:
		case <-ctx.Done():
			return
		}
	}
}

// refresh queries the hosts and returns the update for existing watchers, or nil. A failed query keeps the old page.
func (f *feed) refresh(ctx context.Context, d Directory) *wire.Page {
	p, err := fetch(ctx, d, f.query)
	if err != nil {
		f.failed = wire.CodeOf(err)
		return nil
	}
	update := p.update(&f.page)
	f.page, f.failed = p, nil
	return update
}

// send sends the whole page to new watches, and the update, if there is one, to the others.
func (l *Lobby) send(all []*watch, whole wire.Page, update *wire.Page) {
	for _, w := range all {
		frame := whole
		if w.hasPage {
			if update == nil {
				continue
			}
			frame = *update
		}
		w.hasPage, frame.Ref = true, w.ref
		w.client.SendPage(frame)
		l.cfg.PagesSent.Inc()
	}
}

// rejectNew ends the watches that have not received the page yet.
func (l *Lobby) rejectNew(all []*watch, e *wire.Error) {
	for _, w := range all {
		if !w.hasPage && l.remove(w) {
			w.client.RejectList(w.ref, e)
		}
	}
}

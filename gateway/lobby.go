package gateway

import (
	"context"
	"encoding/json"
	"reflect"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

const (
	pageEvery   = time.Second // between updates of a page that is watched
	maxPages    = 256         // pages watched through one gateway
	maxWatches  = 4           // of one connection
	maxWatchers = 20_000      // of one page
)

// lobby keeps the pages of open rooms that clients watch. All who watch the same page share one query a second to the
// hosts.
type lobby struct {
	g *Gateway

	mu    sync.Mutex        // after conn.mu; nothing is locked under it
	pages map[pageKey]*page // guarded by mu
}

// pageKey identifies a page: equal queries have the same.
type pageKey struct {
	kind, filter, after string
	most                int
}

// page is a page that clients watch. Its goroutine ends when none does any more.
type page struct {
	key   pageKey
	query directory.Query
	kick  chan struct{} // capacity 1: there is a new watch

	watches map[*watch]struct{} // guarded by lobby.mu

	// Owned by the page's goroutine.
	shown  shown
	failed *wire.Error // the last query's error; nil if shown is its result
}

// watch is one client's watch of a page.
type watch struct {
	c    *conn
	ref  uint32
	page *page
	told bool // the client has the page; owned by the page's goroutine
}

func (c *conn) handleQuit(msg []byte) error {
	f, err := wire.DecodeQuit(msg)
	if err != nil {
		return c.rejectRequest(msg, err)
	}
	c.mu.Lock()
	w := c.watchesLocked()[f.Ref]
	delete(c.watchesLocked(), f.Ref)
	c.mu.Unlock()
	if w != nil {
		c.g.lobby.drop(w)
	}
	return nil
}

// subscribe adds a watch to its page, which answers it. It starts a new page with no lock held, for Gateway.mu comes
// before conn.mu.
func (c *conn) subscribe(ref uint32, q directory.Query) *wire.Error {
	l, w := &c.g.lobby, &watch{c: c, ref: ref}
	isNew, e := c.keepWatch(w, q)
	if e != nil || !isNew || c.g.spawn(func() { l.run(w.page) }) {
		return e
	}
	c.endWatch(w)
	l.drop(w)
	l.watching(w.page)
	return errClosing()
}

// keepWatch adds a watch to its page. isNew says that the page is to be started.
func (c *conn) keepWatch(w *watch, q directory.Query) (isNew bool, e *wire.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return false, wire.Refuse(wire.CodeTimeout, "the connection has ended")
	case c.watchesLocked()[w.ref] != nil:
		return false, wire.Refuse(wire.CodeBadRequest, "there is a browse with that ref")
	case len(c.watchesLocked()) >= maxWatches:
		return false, wire.Refuse(wire.CodeTooManyLists, "a connection may watch four lists: quit one")
	}
	if isNew, e = c.g.lobby.add(w, q); e != nil {
		return false, e
	}
	own := c.ownExcess()
	if own.watches == nil {
		own.watches = map[uint32]*watch{}
	}
	own.watches[w.ref] = w
	return isNew, nil
}

// endWatch removes a watch. Returns false if the client has quit it: its ref may belong to another by now.
func (c *conn) endWatch(w *watch) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watchesLocked()[w.ref] != w {
		return false
	}
	delete(c.watchesLocked(), w.ref)
	return true
}

// add adds a watch to its page, which it makes if there is none.
func (l *lobby) add(w *watch, q directory.Query) (made bool, e *wire.Error) {
	key := pageKey{q.Kind, q.Filter.Key(), q.After, q.Most}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pages[key]
	switch {
	case p == nil && len(l.pages) >= maxPages, p != nil && len(p.watches) >= maxWatchers:
		return false, &wire.Error{Code: wire.CodeBusy, RetryMS: 2000, Text: "too many lists are watched here"}
	case p == nil:
		p = &page{key: key, query: q, kick: make(chan struct{}, 1), watches: map[*watch]struct{}{}}
		l.pages[key], made = p, true
	}
	w.page = p
	p.watches[w] = struct{}{}
	l.g.metrics.watches.Inc()
	select {
	case p.kick <- struct{}{}:
	default:
	}
	return made, nil
}

func (l *lobby) drop(w *watch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, there := w.page.watches[w]; there {
		delete(w.page.watches, w)
		l.g.metrics.watches.Dec()
	}
}

// watching lists the watches of a page, and removes a page without any.
func (l *lobby) watching(p *page) (all []*watch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for w := range p.watches {
		all = append(all, w)
	}
	if len(all) == 0 {
		delete(l.pages, p.key)
	}
	return all
}

func (l *lobby) run(p *page) {
	every := time.NewTicker(pageEvery)
	defer every.Stop()
	var looked time.Time
	for {
		all := l.watching(p)
		if len(all) == 0 {
			return
		}
		switch {
		case time.Since(looked) >= pageEvery*9/10:
			l.renew(p, all)
			looked = time.Now()
		case p.failed != nil:
			l.refuse(all, p.failed)
		default:
			l.show(p, all, nil, false)
		}
		select {
		case <-every.C:
		case <-p.kick:
		case <-l.g.ctx.Done():
			return
		}
	}
}

// renew queries the hosts and sends what has changed. If the query fails, the page stays as it is, and new watches are
// refused.
func (l *lobby) renew(p *page, all []*watch) {
	ctx, cancel := context.WithTimeout(l.g.ctx, listWithin)
	defer cancel()
	now, err := l.g.queryPage(ctx, p.query)
	if err != nil {
		p.failed = wire.CodeOf(err)
		l.refuse(all, p.failed)
		return
	}
	p.failed = nil
	changes := now.since(&p.shown)
	news := now.asked != p.shown.asked || now.answered != p.shown.answered || now.covered != p.shown.covered || now.next != p.shown.next
	p.shown = now
	l.show(p, all, changes, news)
}

// show sends the page to new watches, and the changes to the others. news says that something besides the rooms has
// changed.
func (l *lobby) show(p *page, all []*watch, changes []listed, news bool) {
	var update *wire.Page
	if news || len(changes) > 0 {
		if changes == nil {
			changes = []listed{}
		}
		if raw, err := json.Marshal(changes); err == nil && len(raw) <= listBytes {
			f := p.shown.frame(0)
			f.Update, f.JSON = true, raw
			update = &f
		}
	}
	for _, w := range all {
		switch {
		case !w.told || (news || len(changes) > 0) && update == nil:
			w.told = true
			w.c.sendNow(encode(p.shown.frame(w.ref)))
		case update != nil:
			update.Ref = w.ref
			w.c.sendNow(encode(*update))
		default:
			continue
		}
		l.g.metrics.pages.Inc()
	}
}

// refuse ends the watches that have not got the page yet.
func (l *lobby) refuse(all []*watch, e *wire.Error) {
	for _, w := range all {
		if w.told || !w.c.endWatch(w) {
			continue
		}
		l.drop(w)
		w.c.refuseList(w.ref, e)
	}
}

// since returns the changes from an earlier page.
func (s *shown) since(old *shown) (changes []listed) {
	before, now := old.byRoom(), s.byRoom()
	for i := range s.rooms {
		o := &s.rooms[i]
		if was := before[o.Room]; was == nil || !alike(was, o) {
			changes = append(changes, listed{OpenRoom: *o, Open: true})
		}
	}
	for _, o := range old.rooms {
		if now[o.Room] == nil {
			changes = append(changes, listed{OpenRoom: directory.OpenRoom{Room: o.Room}, Gone: true})
		}
	}
	return changes
}

func (s *shown) byRoom() map[wire.RoomID]*directory.OpenRoom {
	all := make(map[wire.RoomID]*directory.OpenRoom, len(s.rooms))
	for i := range s.rooms {
		all[s.rooms[i].Room] = &s.rooms[i]
	}
	return all
}

func alike(a, b *directory.OpenRoom) bool {
	return a.Members == b.Members && a.Max == b.Max && a.Reserved == b.Reserved && reflect.DeepEqual(a.Labels, b.Labels)
}

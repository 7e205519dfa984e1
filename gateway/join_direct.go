package gateway

import (
	"sync"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/join"
	"github.com/limpet-games/limpet/internal/userroom"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// A join to a room that has members on this gateway needs no lookup, and usually no goroutine, context or timer: the
// connection's reader sends the attach, and the link's reader completes the request. Such a direct join continues in
// request.run if it is rejected or canceled, or still waits at the next sweep.

// cachingDirectory is a Directory that reports a cached location without blocking.
type cachingDirectory interface {
	Cached(room wire.RoomID) (directory.Location, bool)
}

var _ cachingDirectory = (*directory.Resolver)(nil)

// allowDirectJoinsLocked notes that a request has found the room through the directory. A user's own room stays
// closed to direct joins, which skip join.CheckKind.
func (r *route) allowDirectJoinsLocked(q *request) {
	if q.why == peer.WhyJoin && !userroom.Owns(r.room, q.c.id.User) {
		r.directAt = r.at.Epoch
	}
}

// joinDirectly sends the request's attach without blocking. It returns false if the request needs a lookup.
func (q *request) joinDirectly() bool {
	g, l := q.c.g, &q.lookup
	if q.barred != nil {
		return false
	}
	if q.why != peer.WhyJoin || l.Mode != wire.ModeJoin && l.Mode != wire.ModeJoinOrCreate || q.c.id.Rooms != nil { // see restrictToTicket
		return false
	}
	r := g.routes.byRoom(l.Room)
	d, ok := g.cfg.Directory.(cachingDirectory)
	if r == nil || !ok {
		return false
	}
	at, ok := d.Cached(l.Room)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !ok || r.host == nil || at.Epoch != r.at.Epoch || at.Epoch != r.directAt {
		return false
	}
	j := q.newJoin(&join.Step{Do: join.Attach, Lookup: q.lookup, Member: q.member, Seat: q.seat})
	if r.addJoinLocked(j) != nil {
		return false
	}
	j.direct, q.sent, q.room = q, j, at
	g.routes.direct.add(q)
	return true
}

// respond passes the host's response, nil or a rejection, to the join's request.
func (j *pendingJoin) respond(e *wire.Error) {
	j.answer <- e
	switch q := j.direct; {
	case q == nil || !q.c.g.routes.direct.take(q):
	case e != nil:
		q.continueInGoroutine()
	default:
		q.c.countSession(j.session, q)
		q.finish(nil)
	}
}

func (q *request) continueInGoroutine() {
	if g := q.c.g; !g.group.spawnReused(q.run) { // the gateway is closing all connections
		g.admission.Release()
	}
}

// directJoins holds the requests without a goroutine. Whoever removes one must continue it. Its methods may be called
// with any lock held, and Gateway.admission limits its size.
type directJoins struct {
	mu      sync.Mutex
	waiting map[*request]struct{} // guarded by mu
}

func (d *directJoins) add(q *request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.waiting == nil {
		d.waiting = map[*request]struct{}{}
	}
	d.waiting[q] = struct{}{}
}

// take removes a request, and reports whether it was there.
func (d *directJoins) take(q *request) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.waiting[q]
	delete(d.waiting, q)
	return ok
}

// sweep gives each request a goroutine, which enforces its timeout.
func (d *directJoins) sweep() {
	d.mu.Lock()
	all := d.waiting
	d.waiting = nil
	d.mu.Unlock()
	for q := range all {
		q.continueInGoroutine()
	}
}

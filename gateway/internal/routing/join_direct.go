package routing

import (
	"sync"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/join"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/wire"
)

// A join to a room that has members on this gateway needs no lookup, and usually no goroutine, context or timer: the
// connection's reader sends the attach, and the link's reader completes the request. Such a direct join continues in
// Request.run if it is rejected or canceled, or still waits at the next sweep.

// cachingDirectory is a Directory that reports a cached location without blocking.
type cachingDirectory interface {
	Cached(room wire.RoomID) (directory.Location, bool)
}

var _ cachingDirectory = (*directory.Resolver)(nil)

// allowDirectJoinsLocked notes that a request has found the room through the directory. A user's own room stays
// closed to direct joins, which skip join.CheckKind.
func (r *route) allowDirectJoinsLocked(q *Request) {
	if q.Why == peer.WhyJoin && !userroom.Owns(r.room, q.Client.user()) {
		r.directAt = r.at.Epoch
	}
}

// joinDirectly sends the request's attach without blocking. It returns false if the request needs a lookup.
func (q *Request) joinDirectly() bool {
	rt, l := q.router, &q.Lookup
	if q.Barred != nil {
		return false
	}
	if q.Why != peer.WhyJoin || l.Mode != wire.ModeJoin && l.Mode != wire.ModeJoinOrCreate || q.Ticketed {
		return false
	}
	r := rt.routes.byRoom(l.Room)
	d, ok := rt.cfg.Directory.(cachingDirectory)
	if r == nil || !ok {
		return false
	}
	at, ok := d.Cached(l.Room)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !ok || r.host == nil || at.Epoch != r.at.Epoch || at.Epoch != r.directAt {
		return false
	}
	j := q.newJoin(&join.Step{Do: join.Attach, Lookup: q.Lookup, Member: q.Member, Seat: q.Seat})
	if r.addJoinLocked(j) != nil {
		return false
	}
	j.direct, q.sent, q.room = q, j, at
	rt.routes.direct.add(q)
	return true
}

// respond passes the host's response, nil or a rejection, to the join's request.
func (j *pendingJoin) respond(e *wire.Error) {
	j.answer <- e
	switch q := j.direct; {
	case q == nil || !q.router.routes.direct.take(q):
	case e != nil:
		q.continueInGoroutine()
	default:
		q.Client.countSession(j.session, q)
		q.Admission.Finish(false, nil)
	}
}

func (q *Request) continueInGoroutine() {
	if !q.router.group.SpawnReused(q.run) { // the gateway is closing all connections
		q.Admission.Finish(false, errConnGone)
	}
}

// directJoins holds the requests without a goroutine. Whoever removes one must continue it. Its methods may be called
// with any lock held, and the gateway's admission limits its size.
type directJoins struct {
	mu      sync.Mutex
	waiting map[*Request]struct{} // guarded by mu
}

func (d *directJoins) add(q *Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.waiting == nil {
		d.waiting = map[*Request]struct{}{}
	}
	d.waiting[q] = struct{}{}
}

// take removes a request, and reports whether it was there.
func (d *directJoins) take(q *Request) bool {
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

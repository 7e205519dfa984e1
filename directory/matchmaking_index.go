package directory

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/wire"
)

// openKey is the index of one kind and pool.
//
// Its invariant is that a room is planned only if every suitable seat is spoken for: those of open rooms, those that may
// be counted twice, and those that the rooms already planned are expected to have. So many rooms can start at once, and
// yet no more than the requests fill.
type openKey struct {
	kind string
	pool string

	waiting   int           // requests; guarded by matchmaker.mu
	serving   chan struct{} // semaphore, which admits requests in the order of their arrival
	searching chan struct{} // lock, held during a query with a request's own filter

	mu      sync.Mutex // guards the rest, and the rooms and plans; never held during a call
	rooms   map[wire.RoomID]*trackedRoom
	more    bool                    // rooms is incomplete
	planned []*plannedRoom          // oldest first
	seats   recent.Map[string, int] // the most seats that a new room has had, by plannedRoom.class

	joining map[wire.MemberID]chan struct{} // see lockMember; one entry for each request at most
	away    map[NodeID][]uint32             // each host's last openReply.Away

	fetched    time.Time // when the last refresh ended
	refreshing *refresh  // nil unless one is in flight

	since   time.Time                          // when this node started serving the key as its owner; zero if it is not the owner
	surplus recent.Map[wire.RoomID, time.Time] // rooms already counted as surplus
	hidden  recent.Map[wire.RoomID, hidden]    // open rooms whose hosts left the view
}

func newOpenKey(kind, pool string) *openKey {
	return &openKey{
		kind: kind, pool: pool, serving: make(chan struct{}, maxOpenServed), searching: make(chan struct{}, 1),
		rooms: map[wire.RoomID]*trackedRoom{}, seats: recent.NewMap[string, int](maxOpenServed),
		joining: map[wire.MemberID]chan struct{}{}, away: map[NodeID][]uint32{},
		surplus: recent.NewMap[wire.RoomID, time.Time](maxOpenGone), hidden: recent.NewMap[wire.RoomID, hidden](maxOpenGone),
	}
}

// trackedRoom is an open room as its host last reported it.
type trackedRoom struct {
	id      wire.RoomID
	node    NodeID
	born    time.Time // when the instance started
	last    OpenRoom
	pending int  // seats whose reservation is in flight
	counted bool // last may already include some pending seats

	awaited  int           // seats for which requests wait on answered
	answered chan struct{} // closed on the next response to a reservation; nil if nobody waits
	overtook *refresh      // the one that was in flight at the last response, and so may be older

	awaitedBy wire.MemberID // of the request that waits for its members to return, or 0
}

// update applies a report from the room's host.
func (r *trackedRoom) update(o OpenRoom) {
	r.last, r.counted = o, r.pending > 0
	if o.DesertedMS == 0 {
		r.awaitedBy = 0
	}
}

func (r *trackedRoom) taken() int { return r.last.Members + r.last.Reserved + r.pending }

// present counts the players who are connected or on their way.
func (r *trackedRoom) present() int { return r.taken() - r.last.Away }

func (r *trackedRoom) matchmade() bool { return r.last.By != "" }

// before reports whether r is filled before other. Within the scope's order, the room with the most players present goes
// first, and then the one with the fewest who are away. Names break ties.
func (r *trackedRoom) before(other *trackedRoom, scope Scope) bool {
	if scope == ScopeMatchmadeFirst && r.matchmade() != other.matchmade() {
		return r.matchmade()
	}
	if r.present() != other.present() {
		return r.present() > other.present()
	}
	if r.last.Away != other.last.Away {
		return r.last.Away < other.last.Away
	}
	return r.id < other.id
}

func (r *trackedRoom) suits(v *View, req *Request) bool {
	n := v.Node(r.node)
	if n == nil || r.node == req.Not || r.last.Epoch <= req.After {
		return false
	}
	inScope := req.Scope != ScopeMatchmade || r.matchmade()
	return inScope && req.accepts(r.id, n.Build, r.last.Labels)
}

// accepts reports whether matchmaking may answer q with a room.
func (q *Request) accepts(room wire.RoomID, build string, labels map[string]string) bool {
	rightBuild := q.Filter.Build == "" || q.Filter.Build == build
	skipped := q.Scope == ScopeNew || slices.Contains(q.NotRooms, room)
	return !skipped && rightBuild && q.Filter.Matches(labels)
}

// hidden is an open room whose host has left the view.
type hidden struct {
	since time.Time
	epoch wire.Epoch
}

// plannedRoom is a room that a request is creating.
type plannedRoom struct {
	id     wire.RoomID
	labels map[string]string
	build  string
	class  string        // equal for rooms that are created alike
	seats  int           // expected; 0 if unknown, and then all requests that it suits wait for it
	wanted int           // seats of its creator, and of the requests that wait for it
	done   chan struct{} // closed when its creator has seats, or has failed
}

func (p *plannedRoom) hasSeats(n int) bool { return p.seats == 0 || p.wanted+n <= p.seats }

// mayAccept reports whether a planned room could turn out to suit q. Its host decides its build, and its game can add labels.
func (q *Request) mayAccept(p *plannedRoom) bool {
	if !p.hasSeats(q.Filter.Places()) {
		return false
	}
	labels := q.Filter.Made()
	maps.Copy(labels, p.labels)
	return q.accepts(p.id, cmp.Or(p.build, q.Filter.Build), labels)
}

// pickLocked marks seats as pending in the fullest suitable room, and returns that room or nil.
func (k *openKey) pickLocked(v *View, req *Request) (best *trackedRoom) {
	places := req.Filter.Places()
	for _, r := range k.rooms {
		better := r.last.Max-r.taken() >= places && (best == nil || r.before(best, req.Scope))
		if better && !r.strands(req) && r.suits(v, req) {
			best = r
		}
	}
	if best != nil {
		best.pending += places
	}
	return best
}

// awaitCountLocked looks for a room that may seem full only because its host's report includes pending seats. It returns
// a channel that is closed when more is known, or nil.
func (k *openKey) awaitCountLocked(v *View, req *Request) <-chan struct{} {
	places := req.Filter.Places()
	for _, r := range k.rooms {
		if r.counted && r.last.Free()-r.awaited >= places && r.suits(v, req) {
			if r.answered == nil {
				r.answered = make(chan struct{})
			}
			r.awaited += places
			return r.answered
		}
	}
	return nil
}

// awaitPlanLocked looks for a planned room that should have seats for a request, or that an earlier attempt of the request
// is creating. It returns that room's done channel, or nil.
func (k *openKey) awaitPlanLocked(req *Request) <-chan struct{} {
	places := req.Filter.Places()
	for _, p := range k.planned {
		if req.Make != nil && p.id == req.Room {
			return p.done
		}
		if p.hasSeats(places) && req.accepts(p.id, p.build, p.labels) {
			p.wanted += places
			return p.done
		}
	}
	return nil
}

// planLocked announces that a request creates a room. The request must call endPlan.
func (k *openKey) planLocked(id wire.RoomID, req *Request) *plannedRoom {
	class := wire.Filter{Labels: req.Filter.Labels, Build: req.Filter.Build}
	p := &plannedRoom{
		id: id, labels: req.Filter.Made(), build: req.Filter.Build, class: class.Key(), wanted: req.Filter.Places(),
		done: make(chan struct{}),
	}
	p.seats, _ = k.seats.Get(p.class)
	k.planned = append(k.planned, p)
	return p
}

// endPlan lets the requests that wait for a room choose again. r is nil if the room was not created.
func (k *openKey) endPlan(p *plannedRoom, r *trackedRoom) {
	k.mu.Lock()
	defer k.mu.Unlock()
	// Expecting too many seats only makes requests wait twice. Expecting too few would leave rooms half empty.
	if most, _ := k.seats.Get(p.class); r != nil && r.last.Max > most {
		k.seats.Put(p.class, r.last.Max)
	}
	k.planned = slices.DeleteFunc(k.planned, func(other *plannedRoom) bool { return other == p })
	close(p.done)
}

func (k *openKey) isPlannedLocked(id wire.RoomID) bool {
	return slices.ContainsFunc(k.planned, func(p *plannedRoom) bool { return p.id == id })
}

// answerLocked applies a host's response for pending seats. o is nil if there was none.
func (k *openKey) answerLocked(r *trackedRoom, places int, o *OpenRoom) {
	r.pending -= places
	r.counted, r.overtook = r.counted && r.pending > 0, k.refreshing
	if o != nil && o.newer(&r.last) {
		r.update(*o)
	}
	if r.answered != nil {
		close(r.answered)
		r.answered, r.awaited = nil, 0
	}
	if full := r.pending == 0 && r.last.Free() <= 0; full && k.refreshing == nil { // or an older list would bring it back
		k.forgetLocked(r)
	}
}

// forgetLocked removes a room until its host lists it again.
func (k *openKey) forgetLocked(r *trackedRoom) {
	if k.rooms[r.id] == r {
		delete(k.rooms, r.id)
	}
}

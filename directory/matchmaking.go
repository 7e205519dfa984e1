package directory

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/sys/recent"
	"github.com/limpet-games/limpet/wire"
)

const (
	// refreshEvery is the minimum interval at which a matchmaking request makes the index query hosts for all open
	// rooms of a key. If there are more rooms than the index can hold, each request that finds no match also queries
	// with its own filter.
	refreshEvery   = 250 * time.Millisecond
	refreshTimeout = 200 * time.Millisecond
	reserveTimeout = 500 * time.Millisecond
	maxOpenKeys    = 256  // kinds and pools in use for matchmaking
	maxOpenRooms   = 4096 // tracked rooms per key
	maxOpenGone    = 256  // per key: counted surplus rooms, and as many hidden rooms
	maxOpenWait    = 8192 // requests in flight per key
	maxSeatTries   = 8    // rooms that may reject one request's reservation
)

// matchmaker implements matchmaking, on the host that owns a request's key: its kind and pool. The index is a hint: the
// room's host confirms each seat, and reserves it for the member. Requests for one key are serialized, so that they
// fill one room at a time.
type matchmaker struct {
	s *Service

	mu   sync.Mutex
	rand *rand.Rand               // guarded by mu
	keys map[wire.RoomID]*openKey // guarded by mu
}

// openKey is the index of one kind and pool.
type openKey struct {
	kind string
	pool string

	turn    chan struct{} // capacity 1
	waiting int           // guarded by matchmaker.mu

	// Owned by the holder of turn.
	fetched time.Time
	since   time.Time                          // when this node started serving the key as its owner; zero if it is not the owner
	surplus recent.Map[wire.RoomID, time.Time] // rooms already counted as surplus
	hidden  recent.Map[wire.RoomID, hidden]    // open rooms whose hosts left the view

	mu       sync.Mutex
	more     bool // rooms is incomplete; guarded by mu
	rooms    map[wire.RoomID]*trackedRoom
	answered chan struct{} // closed on the next response to a reservation; guarded by mu
}

// trackedRoom is an open room as its host last reported it.
type trackedRoom struct {
	node    NodeID
	born    time.Time // when the instance started
	last    OpenRoom
	pending int  // seats whose reservation is in flight
	counted bool // last may already include some pending seats
}

// update applies a report from the room's host.
func (r *trackedRoom) update(o OpenRoom) { r.last, r.counted = o, r.pending > 0 }

// hidden is an open room whose host has left the view.
type hidden struct {
	since time.Time
	epoch wire.Epoch
}

// matchmakingKey returns the key by which a matchmaking request is hashed.
func matchmakingKey(q *Request) wire.RoomID {
	f := q.Filter.Normal()
	if f.Pool == "" {
		return wire.Room(q.Room.Kind(), "")
	}
	return wire.Room(q.Room.Kind(), "/"+f.Pool) // no room name starts with /
}

func newMatchmaker(s *Service, r *rand.Rand) *matchmaker {
	return &matchmaker{s: s, rand: r, keys: map[wire.RoomID]*openKey{}}
}

// find returns the fullest matching room, with a reserved seat, or creates a room.
func (x *matchmaker) find(ctx context.Context, req Request) (Location, error) {
	if x.s.cfg.Members.View().perUser(req.Room.Kind()) {
		return Location{}, errPerUser
	}
	req.Filter = req.Filter.Normal()
	req.NotRooms = slices.Clone(req.NotRooms)
	if req.Member == 0 { // a request without a member ID still gets a seat
		req.Member = wire.MemberID(x.number()>>11 | 1)
	}
	k, err := x.enter(&req)
	if err != nil {
		return Location{}, err
	}
	defer x.exit(k)
	ctx, cancel := detached(ctx, x.s.cfg.Within)
	defer cancel()
	for range maxSeatTries {
		room, at, err := x.choose(ctx, k, &req)
		if err != nil || room == "" {
			return at, err
		}
		if at, ok := x.reserve(ctx, k, room, &req); ok {
			x.s.metrics.openFound.Inc()
			return at, nil
		}
		req.NotRooms = append(req.NotRooms, room)
	}
	return Location{}, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "open rooms fill up faster than seats can be reserved"}
}

func (x *matchmaker) enter(req *Request) (*openKey, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	key := matchmakingKey(req)
	k := x.keys[key]
	if k == nil {
		if v := x.s.cfg.Members.View(); !v.Known(req.Room.Kind()) {
			return nil, noHost(v, req.want())
		}
		x.dropIdleLocked()
		if len(x.keys) >= maxOpenKeys {
			x.s.metrics.openBusy.Inc()
			return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "too many kinds and pools in matchmaking"}
		}
		k = &openKey{
			kind: req.Room.Kind(), pool: req.Filter.Pool, turn: make(chan struct{}, 1),
			rooms: map[wire.RoomID]*trackedRoom{}, answered: make(chan struct{}),
			surplus: recent.NewMap[wire.RoomID, time.Time](maxOpenGone), hidden: recent.NewMap[wire.RoomID, hidden](maxOpenGone),
		}
		x.keys[key] = k
	}
	if k.waiting >= maxOpenWait {
		x.s.metrics.openBusy.Inc()
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "too many matchmaking requests for this kind and pool"}
	}
	k.waiting++
	return k, nil
}

func (x *matchmaker) exit(k *openKey) {
	x.mu.Lock()
	defer x.mu.Unlock()
	k.waiting--
}

// dropIdleLocked evicts an idle key if the index is full.
func (x *matchmaker) dropIdleLocked() {
	if len(x.keys) < maxOpenKeys {
		return
	}
	for key, k := range x.keys {
		if k.waiting == 0 {
			delete(x.keys, key)
			return
		}
	}
}

// choose waits for its turn, picks a room with enough seats, and marks the seats as pending. If there is no such room,
// it creates one and reserves the seats: room is then "", and at is the new room's location.
func (x *matchmaker) choose(ctx context.Context, k *openKey, req *Request) (room wire.RoomID, at Location, err error) {
	late := wire.Refuse(wire.CodeTimeout, "matchmaking timed out")
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return "", at, late
	}
	if ctx.Err() != nil {
		return "", at, late
	}
	x.noteOwnership(k)
	if time.Since(k.fetched) >= refreshEvery {
		x.refresh(ctx, k, wire.Filter{Pool: k.pool}, true)
		k.fetched = time.Now()
	}
	v := x.s.cfg.Members.View()
	if room = k.pickOrWait(ctx, v, req); room != "" {
		return room, at, nil
	}
	if k.truncated() {
		x.refresh(ctx, k, req.Filter, false)
		if room, _ = k.pick(v, req); room != "" {
			return room, at, nil
		}
	}
	at, err = x.create(ctx, k, req)
	return "", at, err
}

// noteOwnership records when this node started serving the key as its owner.
func (x *matchmaker) noteOwnership(k *openKey) {
	key := matchmakingKey(&Request{Room: wire.Room(k.kind, ""), Filter: wire.Filter{Pool: k.pool}})
	if owner := x.s.cfg.Members.View().Ring.Primary(key); owner == nil || owner.ID != x.s.self {
		k.since = time.Time{}
	} else if k.since.IsZero() {
		k.since = time.Now()
	}
}

// pickOrWait picks a room. If a room looks full only because of seats that may be counted twice, it waits briefly for
// the host's response, to avoid creating a surplus room.
func (k *openKey) pickOrWait(ctx context.Context, v *View, req *Request) wire.RoomID {
	ctx, cancel := context.WithTimeout(ctx, reserveTimeout)
	defer cancel()
	for {
		room, unsure := k.pick(v, req)
		if room != "" || unsure == nil {
			return room
		}
		select {
		case <-unsure:
		case <-ctx.Done():
			return ""
		}
	}
}

// pick returns the matching room with the most members, or "", and marks its seats as pending. Names break ties. A
// host's report may include seats that are still pending here. If a room would have enough seats in that case, unsure
// is closed on the next response from a host.
func (k *openKey) pick(v *View, req *Request) (best wire.RoomID, unsure <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var room *trackedRoom
	for id, r := range k.rooms {
		if req.New || slices.Contains(req.NotRooms, id) || !r.suits(v, req) {
			continue
		}
		if r.last.Max-r.taken() < req.Filter.Places() {
			if r.counted && r.last.Max-r.taken()+r.pending >= req.Filter.Places() {
				unsure = k.answered
			}
			continue
		}
		if room == nil || r.taken() > room.taken() || r.taken() == room.taken() && id < best {
			best, room = id, r
		}
	}
	if room != nil {
		room.pending += req.Filter.Places()
	}
	return best, unsure
}

func (r *trackedRoom) taken() int { return r.last.Members + r.last.Reserved + r.pending }

func (r *trackedRoom) suits(v *View, req *Request) bool {
	n := v.Node(r.node)
	return n != nil && r.node != req.Not && r.last.Epoch > req.After &&
		(req.Filter.Build == "" || n.Build == req.Filter.Build) && req.Filter.Matches(r.last.Labels)
}

// reserve asks the room's host to reserve the seats that pick marked.
func (x *matchmaker) reserve(ctx context.Context, k *openKey, room wire.RoomID, req *Request) (Location, bool) {
	k.mu.Lock()
	r := k.rooms[room]
	var host NodeID
	if r != nil {
		host = r.node
	}
	k.mu.Unlock()
	if r == nil {
		return Location{}, false
	}
	reply, n, err := x.s.reserve(ctx, host, Reservation{Room: room, Member: req.Member, Filter: req.Filter})
	k.mu.Lock()
	defer k.mu.Unlock()
	k.answerLocked(r, req.Filter.Places(), reply.Room)
	if err == nil && reply.Refused == 0 {
		o := reply.Room
		return Location{Room: room, Node: n.ID, Addr: n.Link, Epoch: o.Epoch, Incarnation: o.Incarnation}, true
	}
	x.s.metrics.openRefused.Inc()
	if reply.Refused != wire.CodeRoomFull && k.rooms[room] == r {
		delete(k.rooms, room) // until its host lists it again
	}
	return Location{}, false
}

// answerLocked applies a host's response for pending seats. o is nil if there was none.
func (k *openKey) answerLocked(r *trackedRoom, places int, o *OpenRoom) {
	r.pending -= places
	r.counted = r.counted && r.pending > 0
	if o != nil && o.newer(&r.last) {
		r.update(*o)
	}
	close(k.answered)
	k.answered = make(chan struct{})
}

// create creates a room and reserves its first seats.
func (x *matchmaker) create(ctx context.Context, k *openKey, req *Request) (Location, error) {
	room, mode, made := wire.Room(k.kind, x.name()), wire.ModeCreate, &Made{Labels: req.Filter.Made(), By: x.s.self}
	if req.Make != nil { // a retry may have created it
		room, mode, made.Settings, made.ID = req.Room, wire.ModeJoinOrCreate, req.Make.Settings, req.Make.ID
		made.Author = req.Make.Author
	}
	loc, err := x.s.activate(ctx, Request{
		Room: room, Mode: mode, After: req.After, Not: req.Not, Filter: wire.Filter{Build: req.Filter.Build},
		Make: made,
	})
	if err != nil {
		return Location{}, err
	}
	x.s.metrics.openCreated.Inc()
	k.mu.Lock()
	k.rooms[room] = &trackedRoom{node: loc.Node, born: time.Now(), pending: req.Filter.Places()}
	k.mu.Unlock()
	at, ok := x.reserve(ctx, k, room, req)
	if !ok && req.Make != nil {
		return loc, nil
	}
	if !ok {
		return Location{}, wire.Refuse(wire.CodeUnavailable, "the new room rejected the member that it was created for")
	}
	return at, nil
}

// name returns 12 characters of base32: 60 random bits.
func (x *matchmaker) name() string {
	const letters = "abcdefghijklmnopqrstuvwxyz234567"
	bits := x.number()
	b := make([]byte, 12)
	for i := range b {
		b[i] = letters[bits>>(5*i)&31]
	}
	return string(b)
}

func (x *matchmaker) number() uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.rand.Uint64()
}

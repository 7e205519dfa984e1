package directory

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

const (
	// refreshEvery is the minimum interval at which a matchmaking request makes the index query hosts for all open
	// rooms of a key. If there are more rooms than the index can hold, each request that finds no match also queries
	// with its own filter.
	refreshEvery   = 250 * time.Millisecond
	refreshTimeout = 200 * time.Millisecond
	// refreshPatience is how long a refresh holds up the other requests of a key that is in steady use.
	refreshPatience = 20 * time.Millisecond
	reserveTimeout  = 500 * time.Millisecond
	maxOpenKeys     = 256  // kinds and pools in use for matchmaking
	maxOpenRooms    = 4096 // tracked rooms per key; beyond it, hosts are queried by filter
	maxOpenGone     = 256  // per key: counted surplus rooms, and as many hidden rooms
	maxOpenWait     = 8192 // requests in flight per key; further ones are busy
	maxOpenServed   = 256  // of those, the ones that choose, reserve or create; the others queue
	maxSeatTries    = 8    // rooms that may reject one request's reservation
)

// matchmaker implements matchmaking, on the host that owns a request's key: its kind and pool. The index is a hint: the
// room's host confirms each seat, and reserves it for the member. Requests for one key choose one after the other, so
// that they fill the fullest room first, but make their calls concurrently.
type matchmaker struct {
	s *Service

	mu   sync.Mutex
	rand *rand.Rand               // guarded by mu
	keys map[wire.RoomID]*openKey // guarded by mu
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
	if req.Repeatable {
		if !k.lockMember(ctx, req.Member) {
			return Location{}, errMatchmakingLate
		}
		defer k.unlockMember(req.Member)
		if at, found, err := x.findEarlier(ctx, &req); found || err != nil {
			return at, err
		}
	}
	if req.Reclaim && x.mayHaveSeat(ctx, k, &req) {
		return Location{}, errMayHaveSeat
	}
	at, err := x.findNew(ctx, k, &req)
	cannotCreate := err != nil && ctx.Err() == nil && req.Scope != ScopeExisting
	if cannotCreate && k.hasLastResort(x.s.cfg.Members.View(), &req) {
		req.lastResort = true
		return x.findNew(ctx, k, &req)
	}
	return at, err
}

// findNew is find for a player who has no seat.
func (x *matchmaker) findNew(ctx context.Context, k *openKey, req *Request) (Location, error) {
	patientUntil := time.Now().Add(briefAbsence)
	for {
		patient := req.Make == nil && time.Now().Before(patientUntil) // a transfer or a refused player has no time left
		at, err := x.serve(ctx, k, req, patient)
		if !errors.Is(err, errAwaitsReturn) {
			return at, err
		}
		if !retry.Sleep(ctx, refreshEvery) {
			return Location{}, errMatchmakingLate
		}
	}
}

// errAwaitsReturn makes a request give up its turn while it waits; see awaitsReturnLocked.
var errAwaitsReturn = errors.New("a deserted room's members may be about to return")

// serve waits for the request's turn, and reserves its seats. If patient is set, the error may be errAwaitsReturn.
func (x *matchmaker) serve(ctx context.Context, k *openKey, req *Request, patient bool) (Location, error) {
	if !acquire(ctx, k.serving) {
		return Location{}, errMatchmakingLate
	}
	defer func() { <-k.serving }()
	for range maxSeatTries {
		room, plan, err := x.choose(ctx, k, req, patient)
		if err != nil {
			return Location{}, err
		}
		if plan != nil {
			return x.create(ctx, k, plan, req)
		}
		if at, ok := x.reserve(ctx, k, room, req); ok {
			x.s.metrics.openFound.Inc()
			return at, nil
		}
		if !k.passesOver(room, req) { // such a room may still be awaited, or be the last resort
			req.NotRooms = append(req.NotRooms, room.id)
		}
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
		k = newOpenKey(req.Room.Kind(), req.Filter.Pool)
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

var errMatchmakingLate = wire.Refuse(wire.CodeTimeout, "matchmaking timed out")

// choose returns either a room in which it has marked the request's seats as pending, or a room that the caller must create.
func (x *matchmaker) choose(ctx context.Context, k *openKey, req *Request, patient bool) (*trackedRoom, *plannedRoom, error) {
	tried := attempts{began: time.Now(), awaitedReturn: !patient}
	for ctx.Err() == nil {
		x.keepFresh(ctx, k)
		switch c := x.decide(k, req, &tried); {
		case c.room != nil || c.plan != nil:
			return c.room, c.plan, nil
		case c.err != nil:
			return nil, nil, c.err
		case c.wait != nil:
			await(ctx, c.wait)
		default:
			if room := x.search(ctx, k, req); room != nil {
				return room, nil, nil
			}
			tried.search = true
		}
	}
	return nil, nil, errMatchmakingLate
}

// choice is a request's next step. At most one field is set; if none is, it must search beyond the index.
type choice struct {
	room *trackedRoom
	wait <-chan struct{}
	plan *plannedRoom
	err  error
}

// attempts records what a request has tried, so that it comes to plan a room in the end.
type attempts struct {
	began         time.Time
	otherPlan     bool // it has waited for a room that was not certain to suit it
	search        bool
	awaitedReturn bool // it has waited long enough for the members of deserted rooms
}

// decide takes the first step that is possible.
func (x *matchmaker) decide(k *openKey, req *Request, tried *attempts) choice {
	v := x.s.cfg.Members.View()
	k.mu.Lock()
	defer k.mu.Unlock()
	if room := k.pickLocked(v, req); room != nil {
		return choice{room: room}
	}
	if time.Since(tried.began) < reserveTimeout {
		if answered := k.awaitCountLocked(v, req); answered != nil {
			return choice{wait: answered}
		}
	}
	if done := k.awaitPlanLocked(req); done != nil {
		return choice{wait: done}
	}
	if i := slices.IndexFunc(k.planned, req.mayAccept); i >= 0 && !tried.otherPlan {
		tried.otherPlan = true
		return choice{wait: k.planned[i].done}
	}
	if k.more && !tried.search {
		return choice{}
	}
	if req.Scope == ScopeExisting {
		return choice{err: wire.Refuse(wire.CodeNoRoom, "no open room qualifies")}
	}
	if !tried.awaitedReturn && k.awaitsReturnLocked(v, req) {
		return choice{err: errAwaitsReturn}
	}
	if req.Make != nil {
		return choice{plan: k.planLocked(req.Room, req)}
	}
	return choice{plan: k.planLocked(wire.Room(k.kind, x.name()), req)}
}

// await reports whether done is closed before ctx ends.
func await(ctx context.Context, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// acquire reports whether it has acquired a semaphore before ctx ends.
func acquire(ctx context.Context, semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// reserve asks the room's host to reserve the request's pending seats.
func (x *matchmaker) reserve(ctx context.Context, k *openKey, r *trackedRoom, req *Request) (Location, bool) {
	k.mu.Lock()
	host := r.node
	k.mu.Unlock()
	reply, n, err := x.s.reserve(ctx, host, req.reservation(r.id))
	k.mu.Lock()
	defer k.mu.Unlock()
	k.answerLocked(r, req.Filter.Places(), reply.Room)
	if err == nil && reply.Refused == 0 {
		return reply.Room.at(n), true
	}
	x.s.metrics.openRefused.Inc()
	if reply.Refused != wire.CodeRoomFull {
		k.forgetLocked(r)
	}
	return Location{}, false
}

// create creates a planned room and reserves its first seats.
func (x *matchmaker) create(ctx context.Context, k *openKey, plan *plannedRoom, req *Request) (Location, error) {
	var room *trackedRoom
	defer func() { k.endPlan(plan, room) }()
	mode, made := wire.ModeCreate, &Made{Labels: req.Filter.Made(), By: x.s.self}
	if req.Make != nil { // a retry may have created it
		mode, made.Settings, made.ID = wire.ModeJoinOrCreate, req.Make.Settings, req.Make.ID
		made.Author = req.Make.Author
	}
	loc, err := x.s.activate(ctx, Request{
		Room: plan.id, Mode: mode, After: req.After, Not: req.Not, Filter: wire.Filter{Build: req.Filter.Build},
		Make: made,
	})
	if err != nil {
		return Location{}, err
	}
	x.s.metrics.openCreated.Inc()
	room = &trackedRoom{id: plan.id, node: loc.Node, born: time.Now(), pending: req.Filter.Places()}
	k.mu.Lock()
	k.rooms[plan.id] = room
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

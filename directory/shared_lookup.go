package directory

import (
	"context"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/stack"
	"github.com/limpet-games/limpet/wire"
)

// sharedLookups deduplicates lookups: concurrent callers for one room share one lookup. Each lookup runs in its own
// goroutine, which continues after its callers have returned.
type sharedLookups struct {
	most    int           // maximum lookups in flight
	waiters int           // maximum callers per lookup
	within  time.Duration // timeout of one lookup

	ctx    context.Context // canceled by end
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	closed bool                          // guarded by mu
	m      map[wire.RoomID]*sharedLookup // guarded by mu
}

type sharedLookup struct {
	req     Request
	done    chan struct{}
	batched bool // it makes only one attempt, as part of a batch

	waiting int // guarded by sharedLookups.mu

	// Set before done is closed.
	loc Location
	err error
}

func newSharedLookups(most, waiters int, within time.Duration) *sharedLookups {
	s := &sharedLookups{most: most, waiters: waiters, within: within, m: map[wire.RoomID]*sharedLookup{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// end cancels all lookups and waits for them.
func (s *sharedLookups) end() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.wg.Wait()
}

func (s *sharedLookups) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.m)
}

// errAgain means that the result of a shared lookup does not satisfy the caller's request, so the caller must retry.
var errAgain = wire.Refuse(wire.CodeBusy, "a concurrent lookup of the room has just ended")

// do joins or starts the lookup for req.Room. It returns errAgain if the result of a joined lookup does not satisfy
// req.
func (s *sharedLookups) do(ctx context.Context, req Request, search func(context.Context) (Location, error)) (Location, error) {
	q, mine, err := s.join(req)
	if err != nil {
		return Location{}, err
	}
	if mine {
		go s.run(q, search)
	}
	select {
	case <-ctx.Done():
		s.leave(q)
		return Location{}, wire.Refuse(wire.CodeTimeout, "locate room: "+ctx.Err().Error())
	case <-q.done:
	}
	if mine || q.answers(req) {
		return q.loc, q.err
	}
	return Location{}, errAgain
}

// join returns the lookup in flight for a room, or creates one.
func (s *sharedLookups) join(req Request) (q *sharedLookup, mine bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, false, wire.Refuse(wire.CodeUnavailable, "node is shutting down")
	}
	if q := s.m[req.Room]; q != nil {
		if q.waiting >= s.waiters {
			return nil, false, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "too many requests are waiting for the room"}
		}
		q.waiting++
		return q, false, nil
	}
	if len(s.m) >= s.most {
		return nil, false, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "too many room lookups in flight"}
	}
	return s.addLocked(req), true, nil
}

func (s *sharedLookups) addLocked(req Request) *sharedLookup {
	q := &sharedLookup{req: req, done: make(chan struct{}), waiting: 1}
	s.m[req.Room] = q
	s.wg.Add(1)
	return q
}

// joinBatched is join for a batch, which must finish the lookups that it creates. It returns nil at a limit, and in
// place of an ordinary lookup, which may take long.
func (s *sharedLookups) joinBatched(req Request) (q *sharedLookup, mine bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch q = s.m[req.Room]; {
	case q != nil && q.batched:
		return q, false
	case q != nil, s.closed, len(s.m) >= s.most:
		return nil, false
	}
	q = s.addLocked(req)
	q.batched = true
	return q, true
}

func (s *sharedLookups) run(q *sharedLookup, search func(context.Context) (Location, error)) {
	stack.Grow()
	ctx, cancel := context.WithTimeout(s.ctx, s.within)
	defer cancel()
	loc, err := search(ctx)
	s.finish(q, loc, err)
}

// finish ends a lookup. After errAgain, its callers start their own.
func (s *sharedLookups) finish(q *sharedLookup, loc Location, err error) {
	defer s.wg.Done()
	q.loc, q.err = loc, err
	s.mu.Lock()
	delete(s.m, q.req.Room)
	s.mu.Unlock()
	close(q.done)
}

func (s *sharedLookups) leave(q *sharedLookup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q.waiting--
}

// answers reports whether the lookup's result also satisfies req. Of several callers that create a room concurrently,
// only one may succeed.
func (q *sharedLookup) answers(req Request) bool {
	if req.Mode == wire.ModeCreate || q.req.Mode == wire.ModeCreate {
		return false
	}
	if q.err == nil {
		return usable(q.loc, req)
	}
	if req.Make != nil || q.req.Make != nil { // whether the room is created depends on the request
		switch wire.CodeOf(q.err).Code {
		case wire.CodeNoRoom, wire.CodeEnded, wire.CodeRefused, wire.CodeUnauthorized:
			return false
		}
	}
	// A request that accepts fewer locations would have failed too.
	return q.req.Mode == req.Mode && q.req.After <= req.After && (q.req.Not == "" || q.req.Not == req.Not)
}

// usable reports whether a location satisfies a request.
func usable(loc Location, req Request) bool {
	return loc.Epoch > req.After && loc.Node != req.Not
}

package routing

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// routeTable holds the routes: the rooms that have members on this gateway.
type routeTable struct {
	// Static.
	limit    int
	metrics  *metrics.Set
	newRoute func(wire.RoomID, wire.Handle) *route
	lookups  chan struct{} // semaphore for the lookups of recoveries

	direct directJoins
	ended  endedSessions

	mu         sync.RWMutex           // locked after route.mu
	rooms      map[wire.RoomID]*route // guarded by mu, as is the rest
	handles    map[wire.Handle]*route // the same routes
	detached   map[*route]struct{}    // those with sessions to reattach
	lastHandle wire.Handle
}

func (t *routeTable) init(l *Limits, m *metrics.Set, newRoute func(wire.RoomID, wire.Handle) *route) {
	t.limit, t.metrics, t.newRoute, t.lookups = l.Routes, m, newRoute, make(chan struct{}, l.Finds)
	t.rooms, t.handles, t.detached = map[wire.RoomID]*route{}, map[wire.Handle]*route{}, map[*route]struct{}{}
}

// lock finds or creates the route of a room, and locks it. The caller must call retireIfEmptyLocked before unlocking.
func (t *routeTable) lock(room wire.RoomID) (*route, error) {
	for {
		r, err := t.findOrCreate(room)
		if err != nil {
			return nil, err
		}
		r.mu.Lock()
		if !r.retired {
			return r, nil
		}
		r.mu.Unlock()
	}
}

func (t *routeTable) findOrCreate(room wire.RoomID) (*route, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.rooms[room]; r != nil {
		return r, nil
	}
	if len(t.rooms) >= t.limit {
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 5000, Text: reason.TextGatewayRooms}
	}
	r := t.newRoute(room, t.freeHandleLocked())
	t.rooms[room], t.handles[r.handle] = r, r
	t.metrics.Routes.Inc()
	return r, nil
}

// scarce reports whether only the last tenth of the routes is left.
func (t *routeTable) scarce() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.rooms) >= t.limit-t.limit/10
}

// freeHandleLocked returns the next unused handle. Handles wrap around after 2^32.
func (t *routeTable) freeHandleLocked() wire.Handle {
	for {
		t.lastHandle++
		if t.lastHandle != 0 && t.handles[t.lastHandle] == nil {
			return t.lastHandle
		}
	}
}

func (t *routeTable) remove(r *route) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.rooms, r.room)
	delete(t.handles, r.handle)
	delete(t.detached, r)
	t.metrics.Routes.Dec()
}

// byRoom returns the route of a room, or nil.
func (t *routeTable) byRoom(room wire.RoomID) *route {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.rooms[room]
}

// byHandle returns the route with a handle, or nil.
func (t *routeTable) byHandle(h wire.Handle) *route {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.handles[h]
}

// all returns a copy of the routes, so that the caller can lock each.
func (t *routeTable) all() []*route {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Values(t.rooms))
}

// matching returns the routes whose rooms match.
func (t *routeTable) matching(match func(wire.RoomID) bool) []*route {
	return slices.DeleteFunc(t.all(), func(r *route) bool { return !match(r.room) })
}

// passedEpoch returns the highest epoch of a room that is known to have ended.
func (t *routeTable) passedEpoch(room wire.RoomID) wire.Epoch {
	r := t.byRoom(room)
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.passed
}

// markReattaching records whether a route has sessions to reattach. The sweep visits only those routes.
func (t *routeTable) markReattaching(r *route, on bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if on {
		t.detached[r] = struct{}{}
	} else {
		delete(t.detached, r)
	}
}

// reattaching returns the routes that have sessions to reattach.
func (t *routeTable) reattaching() []*route {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := make([]*route, 0, len(t.detached))
	for r := range t.detached {
		all = append(all, r)
	}
	return all
}

// lost returns, for each host whose link broke, the last location of one of its rooms.
func (t *routeTable) lost() map[directory.NodeID]directory.Location {
	lost := map[directory.NodeID]directory.Location{}
	for _, r := range t.reattaching() {
		r.mu.RLock()
		if at, is := r.lostAtLocked(); is {
			lost[at.Node] = at
		}
		r.mu.RUnlock()
	}
	return lost
}

// beginLookup waits until fewer than Limits.Finds recoveries are querying the directory. Unless it returns an error,
// endLookup must follow.
func (t *routeTable) beginLookup(ctx context.Context) error {
	select {
	case t.lookups <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *routeTable) endLookup() { <-t.lookups }

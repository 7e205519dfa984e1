package engine

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/runqueue"
	"github.com/limpet-games/limpet/rooms/internal/engine/tickphase"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/wire"
)

// roomTable holds a host's live and starting rooms, and tracks the goroutines that serve them.
type roomTable struct {
	mu      sync.RWMutex
	ctx     context.Context                    // parent of all rooms; nil before Run, then constant; guarded by mu
	live    map[wire.RoomID]*room              // guarded by mu
	pending map[wire.RoomID]*pendingActivation // guarded by mu
	closing bool                               // no more rooms may start; guarded by mu

	restarting atomic.Bool // a handover is in progress, so no rooms may start; set under mu
	members    atomic.Int64

	running  sync.WaitGroup // every instance, awake or asleep, and the goroutines of rooms and activations
	unsaved  sync.WaitGroup // rooms that have not finished their final save
	released chan struct{}  // closed at shutdown, when rooms may redirect their gateways

	takeovers takeovers
	names     nameIndex
	holding   holdingRooms
	phases    tickphase.Planner
	queue     runqueue.Group // has each room at most once
}

func newRoomTable(timers *timer.Clock) *roomTable {
	return &roomTable{
		live: map[wire.RoomID]*room{}, pending: map[wire.RoomID]*pendingActivation{}, released: make(chan struct{}),
		queue: runqueue.NewGroup(timers),
	}
}

// close stops further activations and returns the number of live rooms.
func (t *roomTable) close() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closing = true
	return len(t.live)
}

// stoppedLocked reports whether the host has not started yet, or is shutting down.
func (t *roomTable) stoppedLocked() bool { return t.closing || t.ctx == nil }

// context returns the context of all rooms, or nil before Run.
func (t *roomTable) context() context.Context {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.ctx
}

// runCtx is like context, but never returns nil.
func (t *roomTable) runCtx() context.Context { return cmp.Or(t.context(), context.Background()) }

// lookup returns a room's live instance and its pending activation. Either may be nil.
func (t *roomTable) lookup(id wire.RoomID) (*room, *pendingActivation) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.live[id], t.pending[id]
}

// load counts the rooms, including those that are starting, and their members.
func (t *roomTable) load() Load {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return Load{Rooms: len(t.live) + len(t.pending), Members: int(t.members.Load())}
}

// open allows activations.
func (t *roomTable) open(ctx context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ctx = ctx
}

// all returns every live instance.
func (t *roomTable) all() []*room {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := make([]*room, 0, len(t.live))
	for _, r := range t.live {
		all = append(all, r)
	}
	return all
}

// find returns a room's live instance, or nil.
func (t *roomTable) find(id wire.RoomID) *room {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.live[id]
}

// starting counts the pending activations.
func (t *roomTable) starting() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.pending)
}

// wakeAll wakes every room, so that it sees a change in the host's state.
func (t *roomTable) wakeAll() {
	for _, r := range t.all() {
		r.box.Wake()
	}
}

// endActivation releases the waiters of an activation.
func (t *roomTable) endActivation(f *pendingActivation) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pending[f.id] == f {
		delete(t.pending, f.id)
	}
	close(f.done)
}

// awaitActivations waits for the pending activations.
func (t *roomTable) awaitActivations(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, activationsTimeout)
	defer cancel()
	for ctx.Err() == nil {
		t.mu.RLock()
		var one *pendingActivation
		for _, f := range t.pending {
			one = f
			break
		}
		t.mu.RUnlock()
		if one == nil {
			return
		}
		await(ctx, one.done)
	}
}

// expectAll registers the rooms in a file as pending, so that requests for them wait.
func (t *roomTable) expectAll(file *handover.Reader, kinds map[string]*rooms.Kind) map[wire.RoomID]*pendingActivation {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make(map[wire.RoomID]*pendingActivation, len(file.Rooms))
	for i := range file.Rooms {
		id := file.Rooms[i].Claim.Room
		k, served := kinds[id.Kind()]
		if !served || t.live[id] != nil || t.pending[id] != nil {
			continue
		}
		// No request uses this mode, so all waiters retry.
		f := &pendingActivation{id: id, kind: *k, mode: wire.ModeAny, done: make(chan struct{})}
		t.pending[id], all[id] = f, f
	}
	return all
}

package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// CallsAction is what an operator does with failed calls.
type CallsAction uint8

// The values of CallsAction.
const (
	ListCalls CallsAction = iota
	RetryCalls
	DiscardCalls
	ForceCalls
)

// callsCommand is an operator's command for the failed calls of a room.
type callsCommand struct {
	action CallsAction
	id     uint64
	calls  []api.FailedCall // set before the response
}

// FailedCalls applies an action to the failed calls of a live room, and returns them as they were.
func (cs *Commands) FailedCalls(ctx context.Context, o api.CallsOrder, action CallsAction) (api.FailedCalls, error) {
	c := &callsCommand{action: action, id: o.Call}
	if _, err := cs.command(ctx, wire.RoomID(o.Room), &roomCommand{do: commandCalls, calls: c}); err != nil {
		return api.FailedCalls{}, err // the room may still write to c
	}
	return api.FailedCalls{Calls: c.calls}, nil
}

// run is called by the room's loop.
func (c *callsCommand) run(now time.Time, a *actor.Room) (kept commit.Promise, err error) {
	c.calls = slices.DeleteFunc(failedCalls(a), func(x api.FailedCall) bool { return c.id != 0 && x.ID != c.id })
	if c.id != 0 && len(c.calls) == 0 {
		return kept, wire.Refuse(wire.CodeBadRequest, "the room has no such failed call")
	}
	if c.action == ForceCalls {
		return kept, a.ForceFailed(now, c.id)
	}
	if c.action != ListCalls {
		kept = a.ResolveFailed(now, c.id, c.action == DiscardCalls)
	}
	return kept, nil
}

// maxCallsListed is the maximum number of failed calls in a room's description.
const maxCallsListed = 50

// failedCalls lists a room's failed calls, oldest first. The result is not nil.
func failedCalls(a *actor.Room) []api.FailedCall {
	list := []api.FailedCall{}
	if s := a.FailedCalls(); s != nil {
		for _, x := range s.Calls {
			list = append(list, api.FailedCall{ID: x.ID, Method: x.Method, Name: x.Name, Failures: x.Failures,
				Since: time.Unix(0, x.Since).UTC(), Retry: s.DueAt(x).UTC(), Unreadable: x.Unreadable, Outcome: x.Outcome})
		}
	}
	return list
}

const (
	maxTroubled = 4096 // rooms remembered; the oldest is evicted
	// troubleReported is how long a room that has left the host is still reported. By then it has been retried somewhere.
	troubleReported = failed.MaxBackoff + time.Minute
	troubleSweep    = 10 * time.Second
	maxSwept        = 64 // rooms per sweep, chosen at random
)

// Troubles remembers the rooms that have failed calls or a spinning timer. Its methods are safe for concurrent use.
type Troubles struct {
	mu    sync.Mutex
	rooms recent.Map[wire.RoomID, trouble] // guarded by mu
	any   atomic.Bool                      // rooms may have entries
}

type trouble struct {
	spins       bool
	ended       bool // the call is in the room's copy
	text        string
	at          time.Time
	incarnation wire.Incarnation
}

func newTroubles(reg prometheus.Registerer) *Troubles {
	t := &Troubles{rooms: recent.NewMap[wire.RoomID, trouble](maxTroubled)}
	gauge := func(name, help string, spins bool) {
		factory{reg}.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			n, _ := t.Count(spins)
			return float64(n)
		}))
	}
	gauge("limpet_rooms_with_failed_calls", "Rooms that have recently run here with calls that wait for a retry.", false)
	gauge("limpet_rooms_with_spinning_timers", "Rooms that have recently run here with a timer that keeps setting itself in the past.", true)
	return t
}

// note records the state of a room after a step.
func (t *Troubles) note(r *room) {
	id, a := r.id, r.actor
	calls := a.FailedCalls()
	name, spins := a.SpinningTimer()
	if calls == nil && !spins && !t.any.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.any.Store(true)
	switch {
	case calls != nil:
		oldest := calls.Calls[0]
		text := fmt.Sprintf("%s: %s for %.80q", id, oldest.Method, oldest.Name)
		if oldest.Unreadable != "" {
			text += " waits for a build that can read it"
		}
		t.rooms.Put(id, trouble{text: text, at: time.Now(), incarnation: r.claim.Incarnation})
	case spins:
		t.rooms.Put(id, trouble{spins: true, text: fmt.Sprintf("%s: timer %.80q", id, name), at: time.Now(),
			incarnation: r.claim.Incarnation})
	default:
		if last, _ := t.rooms.Get(id); !last.ended {
			t.rooms.Remove(id)
		}
	}
}

// noteEnded records that a room ends with a message that has failed.
func (t *Troubles) noteEnded(id wire.RoomID, to string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.any.Store(true)
	t.rooms.Put(id, trouble{ended: true, at: time.Now(),
		text: fmt.Sprintf("%[1]s has closed, and its message to %.80[2]q has failed: limpet data undo %[1]s brings it back", id, to)})
}

// Count returns the number of rooms with failed calls or, if spins is set, with a spinning timer. It describes the one
// that has run last.
func (t *Troubles) Count(spins bool) (rooms int, example string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var latest time.Time
	all := maps.Collect(t.rooms.All())
	t.any.Store(len(all) > 0)
	for id, x := range all {
		switch {
		case time.Since(x.at) >= troubleReported:
			t.rooms.Remove(id)
		case x.spins == spins:
			if rooms++; x.at.After(latest) {
				latest, example = x.at, x.text
			}
		}
	}
	return rooms, example
}

// sweepTroubles forgets the rooms that have been closed or archived, or that another host runs and reports.
func (s *Supervisor) sweepTroubles(ctx context.Context) error {
	for t := s.Troubles; retry.Sleep(ctx, troubleSweep); {
		t.mu.Lock()
		all := maps.Collect(t.rooms.All())
		t.mu.Unlock()
		maps.DeleteFunc(all, func(id wire.RoomID, x trouble) bool { return x.ended || s.table.find(id) != nil })
		ids := slices.Collect(maps.Keys(all))
		for _, id := range ids[:min(len(ids), maxSwept)] { // one at a time, because such rooms may be large
			stored, err := s.cfg.Store.Load(ctx, []wire.RoomID{id})
			if err != nil {
				break // the next sweep tries again
			}
			l := stored[0]
			elsewhere := l.Holder != "" && !lease.IsReleased(l.Holder) && lease.NodeOf(l.Holder) != s.cfg.Node
			t.mu.Lock()
			if now, _ := t.rooms.Get(id); now == all[id] && (l.Closed || elsewhere || l.Claim.Incarnation > now.incarnation) {
				t.rooms.Remove(id)
			}
			t.mu.Unlock()
		}
	}
	return nil
}

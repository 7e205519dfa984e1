package live

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/wire"
)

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

// NewTroubles returns an empty record, and registers its metrics unless reg is nil.
func NewTroubles(reg prometheus.Registerer) *Troubles {
	t := &Troubles{rooms: recent.NewMap[wire.RoomID, trouble](maxTroubled)}
	gauge := func(name, help string, spins bool) {
		promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			n, _ := t.Count(spins)
			return float64(n)
		})
	}
	gauge("limpet_rooms_with_failed_calls", "Rooms that have recently run here with calls that wait for a retry.", false)
	gauge("limpet_rooms_with_spinning_timers", "Rooms that have recently run here with a timer that keeps setting itself in the past.", true)
	return t
}

// Note records the state of a room after a step.
func (t *Troubles) Note(l engine.Loop) {
	id, a := l.ID(), l.Actor()
	calls := a.Retry().Calls()
	name, spins := a.Timers().Spinning()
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
		t.rooms.Put(id, trouble{text: text, at: time.Now(), incarnation: l.Claim().Incarnation})
	case spins:
		t.rooms.Put(id, trouble{spins: true, text: fmt.Sprintf("%s: timer %.80q", id, name), at: time.Now(),
			incarnation: l.Claim().Incarnation})
	default:
		if last, _ := t.rooms.Get(id); !last.ended {
			t.rooms.Remove(id)
		}
	}
}

// NoteEnded records that a room ends with a message that has failed.
func (t *Troubles) NoteEnded(id wire.RoomID, to string) {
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

// Sweep forgets the rooms that have been closed or archived, or that another host runs and reports, until ctx is done.
func (t *Troubles) Sweep(ctx context.Context, cs *Commands) error {
	for retry.Sleep(ctx, troubleSweep) {
		t.mu.Lock()
		all := maps.Collect(t.rooms.All())
		t.mu.Unlock()
		maps.DeleteFunc(all, func(id wire.RoomID, x trouble) bool {
			_, runs := cs.cfg.Engine.Find(id)
			return x.ended || runs
		})
		ids := slices.Collect(maps.Keys(all))
		for _, id := range ids[:min(len(ids), maxSwept)] { // one at a time, because such rooms may be large
			stored, err := cs.cfg.Store.Load(ctx, []wire.RoomID{id})
			if err != nil {
				break // the next sweep tries again
			}
			l := stored[0]
			elsewhere := l.Holder != "" && !lease.IsReleased(l.Holder) && lease.NodeOf(l.Holder) != cs.cfg.Node
			t.mu.Lock()
			if now, _ := t.rooms.Get(id); now == all[id] && (l.Closed || elsewhere || l.Claim.Incarnation > now.incarnation) {
				t.rooms.Remove(id)
			}
			t.mu.Unlock()
		}
	}
	return nil
}

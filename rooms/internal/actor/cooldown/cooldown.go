// Package cooldown makes the sender of an action that has failed wait before the room runs that route for her again.
//
// A player waits for a second. If she fails again within ten seconds after a wait, the next one is twice as long, up to
// eight seconds. Rooms and backends act for many players, so they wait only for hangs; see [Table.Hung].
//
// A [Table] keeps these invariants:
//
//  1. Only a sender's own failures in a route make it wait, and only for that route.
//  2. A wait is counted from when the room plays again. So however many senders fail, each does so at most once per route
//     and client before the room makes progress.
//  3. A failure rewinds the room, and clients then resend inputs. Each of those gets the verdict that it got before.
package cooldown

import (
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/wire"
)

const (
	firstWait   = time.Second
	maxWait     = 8 * time.Second
	forgetAfter = 10 * time.Second // from the end of a wait

	maxWaits = 4096 // per room; the oldest is evicted
	maxSpans = 16   // per wait; the oldest is evicted
)

// Key identifies a sender and a route by their hashes. It is part of the format of a room's note.
type Key struct {
	Sender uint64 `cbor:"1,keyasint"` // the player, the other room or the backend
	Route  uint64 `cbor:"2,keyasint"`
}

// Client identifies a sequence of input numbers.
type Client struct {
	Member   wire.MemberID
	Instance wire.Instance
}

// Action is an event that its sender can repeat at will.
type Action struct {
	Key
	Client Client
	N      wire.Input // 0 unless it is an input or a request
	Epoch  wire.Epoch // of the room
}

// Table holds the waits of one room. A host passes it from one instance of the room to the next. Times are room times.
// A Table is safe for concurrent use, because an instance may start before the previous one has ended.
type Table struct {
	mu      sync.Mutex // guards all fields
	waits   recent.Map[Key, *wait]
	pending bool       // some wait has not begun
	failed  time.Time  // of the last failure
	epoch   wire.Epoch // likewise
	lastEnd time.Time  // no wait that has begun ends later
	hangs   []Hang     // oldest first
}

type wait struct {
	length  time.Duration
	end     time.Time // zero until the wait has begun
	refused []span    // oldest first
}

// span is the inputs of one client from one that has failed to the last one that was refused for that.
type span struct {
	client      Client
	first, last wire.Input
}

// NewTable returns a table in which nobody waits.
func NewTable() *Table { return &Table{waits: recent.NewMap[Key, *wait](maxWaits)} }

// Failed records that a player's action has panicked or hung.
func (t *Table) Failed(now time.Time, a Action) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w, known := t.waits.Get(a.Key)
	if known && (w.end.IsZero() || now.Sub(w.end) < forgetAfter) {
		w.length, w.end = min(2*w.length, maxWait), time.Time{}
	} else {
		w = &wait{length: firstWait}
	}
	if a.N > 0 {
		w.refused = recent.Append(w.refused, span{a.Client, a.N, a.N}, maxSpans)
	}
	t.waits.Put(a.Key, w)
	t.pending, t.failed, t.epoch = true, now, a.Epoch
}

// Restored tells the table the epoch of the room's checkpoint. If that is later than the last failure's, the room has run
// on another host meanwhile, so the waits count from that failure.
func (t *Table) Restored(saved wire.Epoch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if saved > t.epoch {
		t.beginWaits(t.failed)
	}
}

func (t *Table) beginWaits(at time.Time) {
	if !t.pending {
		return
	}
	t.pending, t.lastEnd = false, at.Add(maxWait)
	for _, w := range t.waits.All() {
		if w.end.IsZero() {
			w.end = at.Add(w.length)
		}
	}
}

// Playing tells the table that the room is not paused, which begins the waits for the latest failures. It returns false if
// the table has become empty.
func (t *Table) Playing(now time.Time) (inUse bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.beginWaits(now)
	t.hangs = slices.DeleteFunc(t.hangs, func(h Hang) bool { return !h.counts(now) })
	if len(t.hangs) > 0 || now.Sub(t.lastEnd) < forgetAfter {
		return true
	}
	t.waits = recent.NewMap[Key, *wait](maxWaits)
	return false
}

// Allows reports whether the room may run an action. It allocates nothing.
func (t *Table) Allows(now time.Time, a Action) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	hangs := t.keepsHanging(now, a.Key)
	w, known := t.waits.Get(a.Key)
	if !known {
		return !hangs
	}
	var latest *span
	for i := range w.refused {
		if s := &w.refused[i]; s.client == a.Client {
			if s.first <= a.N && a.N <= s.last {
				return false
			}
			latest = s
		}
	}
	restarting := w.end.IsZero()
	switch {
	case !restarting && !hangs && !now.Before(w.end):
		return true
	case latest == nil: // her other tab may be resending what the room had accepted
		return restarting && !hangs && a.N > 0
	case a.N < latest.first: // it was accepted before the failure
		return true
	}
	latest.last = a.N
	return false
}

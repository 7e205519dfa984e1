// Package quarantine remembers the rooms whose code has failed, and decides whether they may start again.
//
// These invariants hold:
//
//  1. A failure that an input or a call is to blame for makes the room skip that. It counts against the room only if
//     nothing else limits its recurrence.
//  2. Only the failures of a host's own build quarantine a room there, and for at most [Window].
//  3. Only hangs quarantine a kind, because a panic leaves nothing behind.
//  4. Memory is bounded: the oldest rooms and inputs are evicted first.
package quarantine

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/wire"
)

// Limits.
const (
	MaxFailures    = 3                   // failures within Window that quarantine a room
	KindRooms      = 3                   // rooms that keep hanging without a poison input, and so quarantine their kind
	Window         = 10 * time.Minute    // also the maximum duration of a quarantine
	maxFailedRooms = 1024                // remembered; the oldest is evicted
	failedBuilds   = 3                   // builds whose failures are remembered per room
	maxPoisoned    = 2 * rooms.MaxOutbox // remembered; every message of an outbox may be one
)

// Table records the rooms whose code failed, and the poison inputs that caused it. Times are on the cluster's clock, because
// notes carry them between hosts. Its methods are safe for concurrent use.
type Table struct {
	build string // of this program, as gossiped; constant

	mu     sync.Mutex
	rooms  recent.Map[wire.RoomID, *failedRoom] // guarded by mu
	poison []poisonedInput                      // oldest first; guarded by mu
	// kinds holds, per kind, up to KindRooms rooms that were quarantined by a hang without a poison input, and
	// when. Guarded by mu.
	kinds map[string]map[wire.RoomID]time.Time
}

type poisonedInput struct {
	room  wire.RoomID
	input poison.ID
}

// failedRoom is the failure history of one room.
type failedRoom struct {
	incarnation wire.Incarnation // 0 until it is known
	failures    []failureTime    // the last MaxFailures of each build, oldest first
	number      uint64           // of the last note known
	rewind      outage.Rewind    // of the last instance that has panicked
	cooldowns   *cooldown.Table  // in this build; may be nil
}

// failureTime is one failure. Only failures of a host's own build quarantine a room there, because another build may
// succeed.
type failureTime struct {
	at    time.Time
	build string // "" if unknown
}

// of counts the failures of a build, and returns the time of the first.
func (r *failedRoom) of(build string) (n int, first time.Time) {
	for _, f := range r.failures {
		if f.build == build {
			n++
			if n == 1 {
				first = f.at
			}
		}
	}
	return n, first
}

// New returns the empty table of a host that runs the given build. The default is this program's.
func New(build string) *Table {
	return &Table{build: cmp.Or(build, version.Build()),
		rooms: recent.NewMap[wire.RoomID, *failedRoom](maxFailedRooms), kinds: map[string]map[wire.RoomID]time.Time{}}
}

// Record counts a failure. If it endangers the host, it also counts against the kind once the room is quarantined.
func (f *Table) Record(id wire.RoomID, now time.Time, endangersHost bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known := f.roomLocked(id).failures; len(known) > 0 { // its time identifies a failure
		now = timer.Later(now, known[len(known)-1].at.Add(time.Millisecond))
	}
	f.learnFailuresLocked(id, []failureTime{{now, f.build}}, 0)
	r, _ := f.rooms.Get(id)
	if n, _ := r.of(f.build); !endangersHost || n < MaxFailures {
		return
	}
	against := f.kinds[id.Kind()]
	if against == nil {
		against = map[wire.RoomID]time.Time{}
		f.kinds[id.Kind()] = against
	}
	for room, at := range against {
		if now.Sub(at) >= Window {
			delete(against, room)
		}
	}
	if _, known := against[id]; known || len(against) < KindRooms {
		against[id] = now
	}
}

// KindRemaining returns the remaining quarantine of a kind, or 0. A kind is quarantined when several of its rooms keep
// hanging without a poison input.
func (f *Table) KindRemaining(kind string, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.kinds[kind]) < KindRooms {
		return 0
	}
	wait := Window
	for _, at := range f.kinds[kind] {
		wait = min(wait, at.Add(Window).Sub(now))
	}
	return max(0, wait)
}

// Kinds returns the kinds that are quarantined, sorted.
func (f *Table) Kinds(now time.Time) []string {
	f.mu.Lock()
	kinds := slices.Sorted(maps.Keys(f.kinds))
	f.mu.Unlock()
	return slices.DeleteFunc(kinds, func(kind string) bool { return f.KindRemaining(kind, now) == 0 })
}

// learnFailures adds the failures and the number of a note.
func (f *Table) learnFailures(id wire.RoomID, all []failureTime, number uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.learnFailuresLocked(id, all, number)
}

// roomLocked returns a room's history, which it creates if there is none.
func (f *Table) roomLocked(id wire.RoomID) *failedRoom {
	r, known := f.rooms.Get(id)
	if !known {
		r = &failedRoom{}
		f.rooms.Put(id, r)
	}
	return r
}

func (f *Table) learnFailuresLocked(id wire.RoomID, all []failureTime, number uint64) {
	r := f.roomLocked(id)
	for _, one := range all {
		one.at = one.at.Truncate(time.Millisecond)
		if !slices.ContainsFunc(r.failures, func(g failureTime) bool { return g.at.Equal(one.at) }) {
			r.failures = append(r.failures, one)
		}
	}
	slices.SortStableFunc(r.failures, func(a, b failureTime) int { return a.at.Compare(b.at) })
	r.failures = lastOfEach(r.failures)
	r.number = max(r.number, number)
}

// lastOfEach keeps the last MaxFailures failures of each of the last failedBuilds builds.
func lastOfEach(all []failureTime) []failureTime {
	builds := map[string]int{}
	var kept []failureTime
	for _, f := range slices.Backward(all) {
		if n, known := builds[f.build]; n < MaxFailures && (known || len(builds) < failedBuilds) {
			builds[f.build]++
			kept = append(kept, f)
		}
	}
	slices.Reverse(kept)
	return kept
}

// Remaining returns the remaining quarantine of a room, or 0.
func (f *Table) Remaining(id wire.RoomID, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, known := f.rooms.Get(id)
	if !known {
		return 0
	}
	n, first := r.of(f.build)
	if n < MaxFailures {
		return 0
	}
	return min(max(0, first.Add(Window).Sub(now)), Window)
}

// BuildsFailing returns the builds in which a room has recently failed.
func (f *Table) BuildsFailing(id wire.RoomID, now time.Time) (builds []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		for _, one := range r.failures {
			if now.Sub(one.at) < Window && !slices.Contains(builds, one.build) {
				builds = append(builds, one.build)
			}
		}
	}
	return builds
}

// SetIncarnation records a room's current incarnation, and forgets the failures of earlier ones.
func (f *Table) SetIncarnation(id wire.RoomID, inc wire.Incarnation) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, known := f.rooms.Get(id)
	if !known {
		return
	}
	if r.incarnation != 0 && r.incarnation != inc {
		*r = failedRoom{}
		delete(f.kinds[id.Kind()], id)
	}
	r.incarnation = inc
}

// Forget lifts a room's quarantine. Its poison inputs are still skipped.
func (f *Table) Forget(id wire.RoomID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		*r = failedRoom{}
	}
	delete(f.kinds[id.Kind()], id)
}

// Blame remembers an input or a call on which a room's code failed in this build.
func (f *Table) Blame(id wire.RoomID, p poison.ID) {
	f.addPoison(id, p)
	if p.Lasting() {
		f.addPoison(id, p.FailedIn(f.build))
	}
}

// addPoison remembers an input on which a room's code failed.
func (f *Table) addPoison(id wire.RoomID, p poison.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.Contains(f.poison, poisonedInput{id, p}) {
		return
	}
	f.poison = recent.Append(f.poison, poisonedInput{id, p}, maxPoisoned)
}

// PoisonOf returns the inputs that a room skips.
func (f *Table) PoisonOf(id wire.RoomID) []poison.ID {
	f.mu.Lock()
	defer f.mu.Unlock()
	var ps []poison.ID
	for _, p := range f.poison {
		if p.room == id {
			ps = append(ps, p.input)
		}
	}
	return ps
}

// Build returns the host's build, as it is gossiped.
func (f *Table) Build() string { return f.build }

// FailedWithin reports whether a room has failed within d before now, in any build.
func (f *Table) FailedWithin(id wire.RoomID, now time.Time, d time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, known := f.rooms.Get(id)
	return known && len(r.failures) > 0 && now.Sub(r.failures[len(r.failures)-1].at) < d
}

package engine

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxFailures    = 3                   // failures within failureWindow that quarantine a room
	kindRooms      = 3                   // rooms that keep hanging without a poison input, and so quarantine their kind
	failureWindow  = 10 * time.Minute    // also the maximum duration of a quarantine
	maxFailedRooms = 1024                // remembered; the oldest is evicted
	failedBuilds   = 3                   // builds whose failures are remembered per room
	maxPoisoned    = 2 * rooms.MaxOutbox // remembered; every message of an outbox may be one
)

// quarantine records the rooms whose code failed, and the poison inputs that caused it. The oldest entries are evicted
// first. Times are on the cluster's clock, because notes carry them between hosts.
type quarantine struct {
	build string // of this program, as gossiped; constant

	mu     sync.Mutex
	rooms  recent.Map[wire.RoomID, *failedRoom] // guarded by mu
	poison []poisonedInput                      // oldest first; guarded by mu
	// kinds holds, per kind, up to kindRooms rooms that were quarantined by a hang without a poison input, and
	// when. Guarded by mu.
	kinds map[string]map[wire.RoomID]time.Time
}

type poisonedInput struct {
	room  wire.RoomID
	input actor.Poison
}

// failedRoom is the failure history of one room.
type failedRoom struct {
	incarnation wire.Incarnation // 0 until it is known
	failures    []failureTime    // the last maxFailures of each build, oldest first
	number      uint64           // of the last note known
	rewind      actor.Rewind     // of the last instance that has panicked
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
			if n++; n == 1 {
				first = f.at
			}
		}
	}
	return n, first
}

func newQuarantine(build string) *quarantine {
	return &quarantine{build: cmp.Or(build, version.Build()),
		rooms: recent.NewMap[wire.RoomID, *failedRoom](maxFailedRooms), kinds: map[string]map[wire.RoomID]time.Time{}}
}

// record counts a failure. If it endangers the host, it also counts against the kind once the room is quarantined.
func (f *quarantine) record(id wire.RoomID, now time.Time, endangersHost bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known := f.roomLocked(id).failures; len(known) > 0 { // its time identifies a failure
		now = later(now, known[len(known)-1].at.Add(time.Millisecond))
	}
	f.learnFailuresLocked(id, []failureTime{{now, f.build}}, 0)
	r, _ := f.rooms.Get(id)
	if n, _ := r.of(f.build); !endangersHost || n < maxFailures {
		return
	}
	against := f.kinds[id.Kind()]
	if against == nil {
		against = map[wire.RoomID]time.Time{}
		f.kinds[id.Kind()] = against
	}
	for room, at := range against {
		if now.Sub(at) >= failureWindow {
			delete(against, room)
		}
	}
	if _, known := against[id]; known || len(against) < kindRooms {
		against[id] = now
	}
}

// isHang reports whether a failure has leaked a goroutine, which may take a CPU from the host's other rooms. A panic
// leaves nothing behind, so it never counts against a kind.
func isHang(cause error) bool { return errors.Is(cause, errStuck) || errors.Is(cause, errSlowStart) }

// kindRemaining returns the remaining quarantine of a kind, or 0. A kind is quarantined when several of its rooms keep
// hanging without a poison input.
func (f *quarantine) kindRemaining(kind string, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.kinds[kind]) < kindRooms {
		return 0
	}
	wait := failureWindow
	for _, at := range f.kinds[kind] {
		wait = min(wait, at.Add(failureWindow).Sub(now))
	}
	return max(0, wait)
}

// quarantinedKinds returns the kinds that are quarantined, sorted.
func (f *quarantine) quarantinedKinds(now time.Time) []string {
	f.mu.Lock()
	kinds := slices.Sorted(maps.Keys(f.kinds))
	f.mu.Unlock()
	return slices.DeleteFunc(kinds, func(kind string) bool { return f.kindRemaining(kind, now) == 0 })
}

// learnFailures adds the failures and the number of a note.
func (f *quarantine) learnFailures(id wire.RoomID, all []failureTime, number uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.learnFailuresLocked(id, all, number)
}

// roomLocked returns a room's history, which it creates if there is none.
func (f *quarantine) roomLocked(id wire.RoomID) *failedRoom {
	r, known := f.rooms.Get(id)
	if !known {
		r = &failedRoom{}
		f.rooms.Put(id, r)
	}
	return r
}

func (f *quarantine) learnFailuresLocked(id wire.RoomID, all []failureTime, number uint64) {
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

// lastOfEach keeps the last maxFailures failures of each of the last failedBuilds builds.
func lastOfEach(all []failureTime) []failureTime {
	builds := map[string]int{}
	var kept []failureTime
	for _, f := range slices.Backward(all) {
		if n, known := builds[f.build]; n < maxFailures && (known || len(builds) < failedBuilds) {
			builds[f.build]++
			kept = append(kept, f)
		}
	}
	slices.Reverse(kept)
	return kept
}

// remaining returns the remaining quarantine of a room, or 0.
func (f *quarantine) remaining(id wire.RoomID, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, known := f.rooms.Get(id)
	if !known {
		return 0
	}
	n, first := r.of(f.build)
	if n < maxFailures {
		return 0
	}
	return min(max(0, first.Add(failureWindow).Sub(now)), failureWindow)
}

// buildsFailing returns the builds in which a room has recently failed.
func (f *quarantine) buildsFailing(id wire.RoomID, now time.Time) (builds []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		for _, one := range r.failures {
			if now.Sub(one.at) < failureWindow && !slices.Contains(builds, one.build) {
				builds = append(builds, one.build)
			}
		}
	}
	return builds
}

// setIncarnation records a room's current incarnation, and forgets the failures of earlier ones.
func (f *quarantine) setIncarnation(id wire.RoomID, inc wire.Incarnation) {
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

// forget lifts a room's quarantine. Its poison inputs are still skipped.
func (f *quarantine) forget(id wire.RoomID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		*r = failedRoom{}
	}
	delete(f.kinds[id.Kind()], id)
}

// blame remembers an input or a call on which a room's code failed in this build.
func (f *quarantine) blame(id wire.RoomID, p actor.Poison) {
	f.addPoison(id, p)
	if p.Lasting() {
		f.addPoison(id, p.FailedIn(f.build))
	}
}

// addPoison remembers an input on which a room's code failed.
func (f *quarantine) addPoison(id wire.RoomID, p actor.Poison) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.Contains(f.poison, poisonedInput{id, p}) {
		return
	}
	f.poison = recent.Append(f.poison, poisonedInput{id, p}, maxPoisoned)
}

// poisonOf returns the inputs that a room skips.
func (f *quarantine) poisonOf(id wire.RoomID) []actor.Poison {
	f.mu.Lock()
	defer f.mu.Unlock()
	var ps []actor.Poison
	for _, p := range f.poison {
		if p.room == id {
			ps = append(ps, p.input)
		}
	}
	return ps
}

// failed returns the failure of the room's code, or nil.
func (r *room) failed() error {
	if err := r.actor.Failure(); err != nil {
		return &failedError{err: err}
	}
	return nil
}

// failureOutcome is what gateways receive when an instance fails, and what happens next.
type failureOutcome struct {
	code  wire.Code // for its gateways
	text  string
	again bool // the room starts again from its checkpoint
}

// recordFailure records the input or call on which the instance failed, so that the next instance skips it. The
// instance's state is discarded. A room without durability ends.
func (r *room) recordFailure(f *failedError) failureOutcome {
	now, h := time.Now(), r.host
	p, poisoned := r.actor.Poisoned()
	hung := isHang(f.err)
	// An action costs only its sender, unless skipping it has not helped.
	limited := r.addCooldown(hung) && !slices.Contains(h.Supervisor.quarantine.poisonOf(r.id), p)
	if !poisoned || (!limited && !r.actor.Settles(p)) {
		h.Supervisor.quarantine.record(r.id, h.clock.At(now), !poisoned && hung)
	}
	if poisoned {
		h.Supervisor.quarantine.blame(r.id, p)
	}
	wait := h.Supervisor.quarantine.remaining(r.id, h.clock.At(now))
	ev := r.log().Error().Err(f).Dur("quarantine_ms", wait)
	if p := (*actor.Panic)(nil); errors.As(f.err, &p) {
		ev.Str("at", p.At()).Bytes("stack", p.Stack)
	}
	switch {
	case !poisoned:
	case p.Call() != "":
		ev.Str("call", p.Call()).Uint64("member", uint64(p.Member))
	default:
		ev.Uint64("member", uint64(p.Member)).Uint64("input", uint64(p.N))
	}
	sender := r.actor.Sender()
	if sender != "" {
		ev.Str("sender", sender)
	}
	ev.Msg(reason.LogRoomFailed)
	h.cfg.recordEvent(history.RoomFailed, r.id, describeFailure(r.id, f, sender))
	if wait > 0 {
		b := breakdown{text: keepsFailing, cause: firstLine(f), since: now, until: now.Add(wait)}
		if r.durable() { // otherwise it is not stored
			b.claim = r.claim
		}
		h.Supervisor.breakdowns.put(r.id, b)
	}
	// Without a poison input the build may be at fault, and another host's may succeed.
	noted := !poisoned || r.storeFailure()
	if !r.durable() {
		ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
		defer cancel()
		if err := h.claims.tombstone(ctx, r.claim); err != nil {
			r.log().Warn().Err(err).Msg("failed to close a failed room in the store; it stays open until it is next requested")
		}
		return failureOutcome{code: wire.CodeEnded, text: "the room failed"}
	}
	if wait > 0 {
		return failureOutcome{text: "the room keeps failing"}
	}
	if !noted { // it starts on the next request, and skips the input at least on this host
		return failureOutcome{text: "the room failed"}
	}
	return failureOutcome{text: "the room is restarting", again: true}
}

// endFailed ends an instance whose code panicked.
func (r *room) endFailed(f *failedError) {
	countFailure(r.host.Calls, r.id, "failed", f.err)
	r.host.Supervisor.failures.panics.Add(1)
	r.host.Supervisor.quarantine.keepRewind(r.id, r.actor.Rewind())
	a := r.recordFailure(f)
	var next *pendingActivation
	if a.again {
		next = r.reactivation()
		next.packet = f.packet
	}
	r.notifyAndRemove(a.code, a.text, next)
}

// storeFailure writes the failure to the store within Config.ClaimTimeout, and reports whether that succeeded.
func (r *room) storeFailure() bool {
	if !r.durable() {
		return true
	}
	ctx, cancel := context.WithTimeout(r.host.table.runCtx(), r.host.cfg.ClaimTimeout)
	defer cancel()
	fault.Point("fail.before-note")
	if err := r.host.Supervisor.storeNote(ctx, r.claim); err != nil {
		r.log().Warn().Err(err).Msg("failed to record the room's failure in the store")
		return false
	}
	fault.Point("fail.noted")
	return true
}

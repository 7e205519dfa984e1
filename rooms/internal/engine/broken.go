package engine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxBroken   = 1024            // broken rooms remembered; the oldest is retried on demand
	brokenPause = 5 * time.Second // between attempts to start one, until it is quarantined
	// brokenRetry is the retry delay sent to callers. An operator or a new build may repair the room at any time.
	brokenRetry = 2 * time.Second
	missedFor   = time.Minute
	maxCause    = 512 // bytes kept of a cause
)

// breakdown records why a room cannot run here: its saved state does not load, or its code keeps failing.
type breakdown struct {
	// claim is the claim under which the room was found broken. While it is valid, the room has not been repaired,
	// closed or taken over. It is zero if the room is not stored.
	claim snapshot.Claim
	text  string // for players
	cause string // for operators
	since time.Time
	until time.Time // when to retry the room
	asked time.Time // when the room was last requested
}

// The texts that players receive for a broken room.
const (
	doesNotLoad  = "the room's saved state does not load"
	doesNotStart = "the room's code failed to start it"
	keepsFailing = "the room's code keeps failing"
	kindFails    = "several rooms of this kind keep failing"
)

// errQuarantined is the cause of a breakdown that results from failures recorded earlier, in the store or on this host.
var errQuarantined = errors.New("quarantined after three failures within ten minutes; see the hosts' logs")

// firstLine returns an error's text without the stack trace that may follow it.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return strings.ToValidUTF8(line[:min(len(line), maxCause)], "")
}

func (b *breakdown) refusal() *wire.Error {
	return &wire.Error{Code: wire.CodeRoomBroken, RetryMS: uint32(brokenRetry.Milliseconds()), Text: b.text}
}

// breakdowns records the rooms that this host holds but cannot run. The oldest entry is evicted first, and recreated
// when that room is next requested.
type breakdowns struct {
	mu    sync.Mutex
	rooms recent.Map[wire.RoomID, *breakdown] // guarded by mu
}

func newBreakdowns() *breakdowns {
	return &breakdowns{rooms: recent.NewMap[wire.RoomID, *breakdown](maxBroken)}
}

func (bs *breakdowns) put(id wire.RoomID, b breakdown) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if old, known := bs.rooms.Get(id); known {
		b.since = old.since
	}
	b.asked = time.Now()
	bs.rooms.Put(id, &b)
}

func (bs *breakdowns) get(id wire.RoomID) (b breakdown, broken bool) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if found, broken := bs.rooms.Get(id); broken {
		return *found, true
	}
	return b, false
}

// getRequested is like get, but also records that the room was requested.
func (bs *breakdowns) getRequested(id wire.RoomID) (b breakdown, broken bool) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if found, broken := bs.rooms.Get(id); broken {
		found.asked = time.Now()
		return *found, true
	}
	return b, false
}

// recentlyRequested counts the broken rooms that were requested within missedFor.
func (bs *breakdowns) recentlyRequested() (n float64) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	for _, b := range bs.rooms.All() {
		if time.Since(b.asked) < missedFor {
			n++
		}
	}
	return n
}

// register registers the metric that counts broken rooms.
func (bs *breakdowns) register(r prometheus.Registerer) {
	factory{r}.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_rooms_broken",
		Help: "Rooms requested in the last minute that cannot run here because their state does not load or their code " +
			"keeps failing."}, bs.recentlyRequested))
}

// all returns the breakdowns of stored rooms, oldest first.
func (bs *breakdowns) all() (all []breakdown) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	for _, b := range bs.rooms.All() {
		if b.claim.Room != "" {
			all = append(all, *b)
		}
	}
	return all
}

func (bs *breakdowns) remove(id wire.RoomID) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.rooms.Remove(id)
}

// markBroken records that a room cannot run here, and returns the error for its callers. If a host with a different
// build might succeed, the room is released to that host.
func (s *Supervisor) markBroken(c snapshot.Claim, text string, cause error, wait time.Duration) error {
	now := time.Now()
	b := breakdown{claim: c, text: text, cause: firstLine(cause), since: now, until: now.Add(wait)}
	s.breakdowns.put(c.Room, b)
	s.cfg.recordEvent(history.RoomBroken, c.Room, string(c.Room)+" cannot run: "+text+": "+b.cause)
	return s.answerBroken(b)
}

// notLoaded returns the error for the callers of a room that failed to load or start.
func (s *Supervisor) notLoaded(f *pendingActivation, g grant, cause error) error {
	if held, is := cause.(heldBackError); is {
		return held.error
	}
	_, passed := cause.(*directory.HeldElsewhere)
	if passed || cause == error(errNotPassedOn) || cause == error(errReaderIsFull) { // not the room's fault
		return cause
	}
	if refused := (*wire.Error)(nil); errors.As(cause, &refused) && g.isMade() {
		_ = s.closeUnstarted(g.Claim)
		return refused
	}
	s.log.Error().Err(cause).Str("room", string(f.id)).Uint64("epoch", uint64(g.Claim.Epoch)).Msg(reason.LogRoomDoesNotLoad)
	s.loadFailed(f.id, cause)
	wait := max(brokenPause, s.quarantine.Remaining(f.id, s.clock.At(time.Now())))
	if errors.Is(cause, errSlowStart) { // each attempt leaks a goroutine
		wait = quarantine.Window
	}
	switch {
	case g.Created && f.made != nil && (f.made.After == 0 || f.made.ByMessage): // created by matchmaking, so no client knows its name
		return s.closeUnstarted(g.Claim)
	case g.Created:
		return s.markBroken(g.Claim, doesNotStart, cause, wait)
	}
	return s.markBroken(g.Claim, doesNotLoad, cause, wait)
}

// closeUnstarted closes a new room that failed to start, and returns the error for its callers.
func (s *Supervisor) closeUnstarted(c snapshot.Claim) error {
	ctx, cancel := context.WithTimeout(s.table.runCtx(), storeTimeout)
	defer cancel()
	if err := s.claims.Tombstone(ctx, c); err != nil {
		s.log.Warn().Err(err).Str("room", string(c.Room)).Msg("failed to close a room that did not start")
	}
	b := breakdown{text: doesNotStart}
	return b.refusal()
}

// stillBroken fails fast for a room that is known to be broken. It returns nil if the room is not broken, or is due for
// a retry.
func (s *Supervisor) stillBroken(ctx context.Context, f *pendingActivation) error {
	b, broken := s.breakdowns.getRequested(f.id)
	if !broken {
		return nil
	}
	if b.claim.Room == "" {
		if time.Now().Before(b.until) {
			return b.refusal()
		}
		s.breakdowns.remove(f.id)
		return nil
	}
	if f.mode == wire.ModeCreate || f.floor > b.claim.Epoch || !time.Now().Before(b.until) {
		return nil // the store decides
	}
	word, err := s.claims.Check(ctx, b.claim)
	switch {
	case err != nil:
		return refusal(err)
	case errors.Is(word, snapshot.ErrFenced), errors.Is(word, snapshot.ErrMissing):
		s.breakdowns.remove(f.id)
		return nil
	}
	return s.answerBroken(b)
}

// answerBroken redirects the caller to a host whose build has not failed on the room. If there is none, it returns the
// breakdown's error.
func (s *Supervisor) answerBroken(b breakdown) error {
	id := b.claim.Room
	other := s.otherBuild(id)
	if other == nil {
		return b.refusal()
	}
	ctx, cancel := context.WithTimeout(s.table.runCtx(), storeTimeout)
	defer cancel()
	// The next host must know which builds have failed, so that it does not pass the room back to one.
	err := s.storeNote(ctx, b.claim)
	if err == nil {
		err = s.claims.Release(ctx, b.claim)
	}
	if err != nil {
		s.log.Warn().Err(err).Str("room", string(id)).Msg("failed to release a broken room to a host with a different build")
		return b.refusal()
	}
	s.breakdowns.remove(id)
	s.log.Info().Str("room", string(id)).Str("to", string(other.ID)).Str("build", other.Build).
		Msg("broken room released to a host with a different build")
	return &directory.HeldElsewhere{Node: other.ID, Epoch: b.claim.Epoch}
}

// otherBuild returns a host that accepts the room and whose build has not recently failed on it, or nil.
func (s *Supervisor) otherBuild(id wire.RoomID) *directory.Node {
	if s.cfg.Place == nil || s.cfg.Peers == nil {
		return nil
	}
	failed := append(s.quarantine.BuildsFailing(id, s.clock.At(time.Now())), s.quarantine.Build())
	fails := map[directory.NodeID]bool{s.cfg.Node: true}
	others := false
	for _, n := range s.cfg.Peers() {
		if slices.Contains(failed, n.Build) {
			fails[n.ID] = true
		} else {
			others = true
		}
	}
	if !others {
		return nil
	}
	n, err := s.cfg.Place(directory.Want{Room: id}, func(id directory.NodeID) bool { return fails[id] })
	if err != nil {
		return nil
	}
	return n
}

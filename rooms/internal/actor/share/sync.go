// Package share replicates the shared state of a rooms.Sharer to its members.
//
// It compares the state once per batch of events. The delta is sent ahead of the
// batch's messages, so that a client has the state that goes with a message when
// it receives it. A member that has just attached or has missed a delta is "owed"
// a full state. That is sent after the messages, which the client holds until it
// arrives.
//
// These cases are special:
//
//   - When a room gets a new host, that host sends the full state. So the copy of what clients have is never saved or
//     migrated.
//   - If a client reads slowly, its gateway skips deltas, and the client gets a full state instead. The gateway never skips
//     that one, or the client might get no state at all.
//   - When a room closes, members get the state as of the call to Close, because Leave would remove what they should see
//     last.
package share

import (
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Room is what a Sync needs of its room.
type Room interface {
	statesync.Members
	Now() time.Time
	Wall() time.Time
	Paced() bool
	TicksRun() uint64
	// CallReadOnly runs f as a call of the handler that has no effects.
	CallReadOnly(f func() error) error
	// Scanned is the function for statesync.Shadow.OnScan.
	Scanned(*mirror.Mirror, []mirror.Change)
	Failure() error
	Log() *slog.Logger
}

// Recorder receives the updates for spectators.
type Recorder interface {
	Records() bool
	NeedsKeyframe() bool
	AddState(s *statesync.Shadow, version wire.Version, compared bool)
	// Crowded is statesync.Member.Crowded for the last state that was added.
	Crowded() (statesync.Fault, bool)
}

// Sync replicates the shared state of one room. It is not safe for concurrent use.
// Invalidate and NoteOutput accept a nil receiver, which stands for a room without
// shared state.
type Sync struct {
	room        Room
	out         *stream.Writer
	recorder    Recorder     // nil if the room has no spectators
	gateways    []*Gateway   // in order of creation, for determinism
	compareFunc func() error // s.compare, bound once to avoid an allocation per comparison

	sharer rooms.Sharer
	looker rooms.Looker // nil without areas of interest
	plan   *statesync.Plan
	every  time.Duration // interval between updates, unless the room sends messages
	ticks  uint64        // the same interval in ticks

	shadow    *statesync.Shadow // the state as clients have it; nil while no member is connected
	version   wire.Version      // of the last update
	stale     bool              // the state may have changed since the last comparison
	hasOutput bool              // the room has sent messages since the last comparison
	hurried   bool              // the next comparison reads the rare fields too
	at        time.Time         // when the last periodic update was due
	tick      uint64            // the tick count at that time
	auditAt   time.Time         // when to compare the rows that were not marked; zero if there is no need

	owed     int            // number of members that need a full state
	servedAt time.Time      // when full states were last sent
	detached []detachedConn // in the current batch

	alone   []byte // scratch buffer for a member's private part
	shown   Stats
	faults  faults
	failure error // why the last comparison failed, or nil
	sampler weightSampler
}

// Stats counts the state updates that a room has sent.
type Stats struct {
	States  uint64 // frames sent
	Bytes   uint64 // bytes in those frames
	LeftOut uint64 // comparisons that failed or omitted a value
}

// New returns the Sync of a handler, or nil if it is not a
// rooms.Sharer.
func New(k rooms.Kind, h rooms.Handler) (*Sync, error) {
	sharer, ok := h.(rooms.Sharer)
	if !ok {
		return nil, nil
	}
	looker, isLooker := h.(rooms.Looker)
	t, err := typeOfView(sharer)
	if err != nil {
		return nil, err
	}
	plan, err := statesync.PlanOf(t, isLooker)
	if err != nil {
		return nil, err
	}
	if !plan.HasNear() {
		looker = nil
	}
	rate := max(1, k.ShareRate) // 0 if defaults have not been filled in
	return &Sync{
		sharer: sharer, looker: looker, plan: plan, stale: true,
		every: time.Second / time.Duration(rate), ticks: uint64((k.TickRate + rate - 1) / rate),
	}, nil
}

// typeOfView calls Shared on a new handler and returns the type of the result.
func typeOfView(h rooms.Sharer) (t reflect.Type, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%s: panicked on a new handler: %v (it is also called before Start)", "Shared", v)
		}
	}()
	return reflect.TypeOf(h.Shared()), nil
}

// Open connects s to its room. recorder may be nil.
func (s *Sync) Open(room Room, out *stream.Writer, recorder Recorder) {
	s.room, s.out, s.recorder, s.compareFunc = room, out, recorder, s.compare
}

// Plan returns the layout of the shared state.
func (s *Sync) Plan() *statesync.Plan { return s.plan }

// Stats returns the counters. s may be nil.
func (s *Sync) Stats() Stats {
	if s == nil {
		return Stats{}
	}
	return s.shown
}

// Prefetch loads what every update uses into the CPU's cache.
func (s *Sync) Prefetch() {
	prefetch.Value(s.shadow)
	for _, g := range s.gateways {
		prefetch.Value(g)
	}
}

// PrefetchState loads the previous state into the CPU's cache, ahead of a tick.
func (s *Sync) PrefetchState() {
	if s.shadow != nil {
		s.shadow.Prefetch()
	}
}

// Invalidate records that the shared state may have changed. That includes
// changes to members, which Shared can read.
func (s *Sync) Invalidate() {
	if s != nil {
		s.stale = true
	}
}

// NoteOutput records that the room has sent something, which must not arrive
// before the current state.
func (s *Sync) NoteOutput() {
	if s != nil {
		s.hasOutput = true
	}
}

// Update sends the delta, and full states to the members that are owed one. If
// last is set, no further update follows, so nothing is deferred.
func (s *Sync) Update(last bool) {
	members := s.viewers()
	if s.recorder != nil && s.recorder.Records() { // like a member that is never owed a state
		members++
	}
	if members == 0 && len(s.detached) == 0 {
		s.shadow, s.auditAt = nil, time.Time{}
		return
	}
	s.requestAudit(last)
	s.releaseHeld(last)
	serves := s.owed > 0 && (last || s.room.Wall().Sub(s.servedAt) >= s.every)
	due := s.stale && s.stateDue()
	keyframe := s.recorder != nil && s.recorder.NeedsKeyframe()
	if serves || keyframe || (last || due || s.hasOutput) && (members > s.owed || len(s.detached) > 0) {
		s.version = max(s.version+1, wire.Version(max(0, s.room.Now().UnixMilli())))
		if s.stale || s.hasOutput || s.shadow == nil || keyframe || serves && s.looker != nil { // new viewers need their Eye called
			s.sendChanges()
		}
	}
	if due {
		s.at, s.tick = s.room.Wall(), s.room.TicksRun()
	}
	if (serves || last && s.owed > 0) && s.room.Failure() == nil {
		s.catchUp(last)
	}
	clear(s.detached)
	s.detached = s.detached[:0]
}

// stateDue reports whether a periodic update is due. In a room with a high tick
// rate, updates are aligned with ticks.
func (s *Sync) stateDue() bool {
	if s.room.Paced() {
		return s.room.TicksRun()-s.tick >= s.ticks
	}
	return s.room.Wall().Sub(s.at) >= s.every
}

// Next returns when the next update is due if no event occurs.
func (s *Sync) Next() time.Time {
	var next time.Time
	if s.owed > 0 {
		next = s.servedAt.Add(s.every)
	}
	if s.stale && s.shadow != nil && !s.room.Paced() {
		next = deadline.Earlier(next, s.at.Add(s.every))
	}
	return deadline.Earlier(next, deadline.Earlier(s.auditAt, s.nextRare()))
}

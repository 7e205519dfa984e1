package actor

import (
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/internal/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/deadline"
	"github.com/limpet-games/limpet/wire"
)

// State sync compares the shared state once per batch of events. The delta is
// sent ahead of the batch's messages, so that a client has the state that goes
// with a message when it receives it. A member that has just attached or has
// missed a delta is "owed" a full state. That is sent after the messages, which
// the client holds until it arrives.

// syncRoom is what stateSync needs of its room.
type syncRoom interface {
	Now() time.Time
	wallTime() time.Time
	Paced() bool
	TicksRun() uint64
	callReadOnly(f func() error) error
	Failure() error
	Log() *slog.Logger
	feed() *feed
}

// stateSync replicates the shared state of a rooms.Sharer to its members. open,
// invalidate, noteOutput, owe and detach accept a nil receiver, which
// stands for a room without shared state.
type stateSync struct {
	room        syncRoom
	members     statesync.Members
	out         *output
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
	at        time.Time         // when the last periodic update was due
	tick      uint64            // the tick count at that time
	auditAt   time.Time         // when to compare the rows that were not marked; zero if there is no need

	owed     int            // number of members that need a full state
	servedAt time.Time      // when full states were last sent
	detached []detachedConn // in the current batch

	alone   []byte // scratch buffer for a member's private part
	shown   SyncStats
	faults  faults
	failure error // why the last comparison failed, or nil
	sampler weightSampler
}

// view tracks the private part of the state that one connection has.
type view struct {
	statesync.Member
	eye statesync.Eye
	gen wire.Generation
	ownFaults
}

// detachedConn is a connection whose member left during the current batch. It
// gets one more state update, so that its last messages match its state.
type detachedConn struct {
	port *port
	view view
}

// SyncStats counts the state updates that a room has sent.
type SyncStats struct {
	States  uint64 // frames sent
	Bytes   uint64 // bytes in those frames
	LeftOut uint64 // comparisons that failed or omitted a value
}

// owe schedules a full state for m.
func (s *stateSync) owe(m *member) {
	if s == nil {
		return
	}
	v := &m.port.views[m.slot]
	v.ID, v.gen = uint64(m.id), m.gen
	v.Forget()
	if !m.owed {
		m.owed = true
		s.owed++
	}
}

func (s *stateSync) settle(m *member) {
	if m.owed {
		m.owed = false
		s.owed--
	}
}

// open connects s to its room.
func (s *stateSync) open(room syncRoom, members statesync.Members, out *output) {
	if s != nil {
		s.room, s.members, s.out, s.compareFunc = room, members, out, s.compare
	}
}

// invalidate records that the shared state may have changed. That includes
// changes to members, which Shared can read.
func (s *stateSync) invalidate() {
	if s != nil {
		s.stale = true
	}
}

// noteOutput records that the room has sent something, which must not arrive
// before the current state.
func (s *stateSync) noteOutput() {
	if s != nil {
		s.hasOutput = true
	}
}

// detach records that the room is ending m's connection.
func (s *stateSync) detach(m *member) {
	if s != nil && m.port != nil && !m.owed && !m.port.discards() {
		s.detached = append(s.detached, detachedConn{m.port, m.port.views[m.slot]})
	}
}

// update sends the delta, and full states to the members that are owed one. If
// last is set, no further update follows, so nothing is deferred.
func (s *stateSync) update(last bool) {
	members, feed := s.viewers(), s.room.feed()
	if feed.records() { // like a member that is never owed a state
		members++
	}
	if members == 0 && len(s.detached) == 0 {
		s.shadow, s.auditAt = nil, time.Time{}
		return
	}
	s.requestAudit(last)
	serves := s.owed > 0 && (last || s.room.wallTime().Sub(s.servedAt) >= s.every)
	due := s.stale && s.stateDue()
	keyframe := feed.needsKeyframe()
	if serves || keyframe || (last || due || s.hasOutput) && (members > s.owed || len(s.detached) > 0) {
		s.version = max(s.version+1, wire.Version(max(0, s.room.Now().UnixMilli())))
		if s.stale || s.hasOutput || s.shadow == nil || keyframe || serves && s.looker != nil { // new viewers need their Eye called
			s.sendChanges()
		}
	}
	if due {
		s.at, s.tick = s.room.wallTime(), s.room.TicksRun()
	}
	if (serves || last && s.owed > 0) && s.room.Failure() == nil {
		s.catchUp(last)
	}
	clear(s.detached)
	s.detached = s.detached[:0]
}

// viewers returns the number of members that are connected to a gateway.
func (s *stateSync) viewers() (n int) {
	for _, q := range s.out.portList {
		if !q.discards() {
			n += len(q.members)
		}
	}
	return n
}

// stateDue reports whether a periodic update is due. In a room with a high tick
// rate, updates are aligned with ticks.
func (s *stateSync) stateDue() bool {
	if s.room.Paced() {
		return s.room.TicksRun()-s.tick >= s.ticks
	}
	return s.room.wallTime().Sub(s.at) >= s.every
}

// next returns when the next update is due if no event occurs.
func (s *stateSync) next() time.Time {
	var next time.Time
	if s.owed > 0 {
		next = s.servedAt.Add(s.every)
	}
	if s.stale && s.shadow != nil && !s.room.Paced() {
		next = deadline.Earlier(next, s.at.Add(s.every))
	}
	return deadline.Earlier(next, s.auditAt)
}

package routing

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A room's shared state arrives from its host in pieces, which the gateway forwards. If older state still waits for a full
// socket or a narrow path, the gateway drops the queued deltas together with the new one, and sends the client an Owed
// frame. Messages continue, and the client holds them back. Once that frame is written, the gateway asks the host for a
// catch-up state. That is never dropped, so a slow client makes progress however fast the state changes.
//
// A catch-up state must not cost more than it saves. So deltas stay queued until they add up to the size of one.

// largeState is the size in bytes from which the deltas behind a catch-up state may overflow the outbox. Dropping them
// would request another state that takes as long to read, endlessly.
const largeState = 32 << 10

// clientState tracks which shared state a session's client has. While the session is live, the link's reader owns it;
// otherwise it is guarded by route.mu.
type clientState struct {
	last  wire.StatePosition // the last state written or queued
	sure  wire.StatePosition // the last state before any droppable deltas, or an earlier one
	owed  bool               // deltas are dropped until a catch-up state arrives
	asks  bool               // request the catch-up state once the queue is empty
	open  bool               // more pieces of the current state follow
	skips bool               // those pieces are dropped
	stateSizes
}

// stateSizes holds sizes in bytes.
type stateSizes struct {
	inFull bool  // the last piece was of a catch-up state, and not its last
	full   int32 // the last catch-up state
	deltas int32 // the queued deltas or more, up to full
}

// statePiece is the header of a piece of state.
type statePiece struct {
	flags wire.StateFlags
	size  int32
	at    wire.StatePosition // zero if more pieces follow
}

func (p *statePiece) has(f wire.StateFlags) bool { return p.flags&f != 0 }

// stateIn decodes the header of a piece of state from epoch e. It returns false for any other frame.
func stateIn(msg []byte, e wire.Epoch) (p statePiece, ok bool) {
	if len(msg) < 6 || wire.Type(msg[0]) != wire.TypeState {
		return p, false
	}
	p.flags, p.size = wire.StateFlags(msg[5]), int32(len(msg))
	if p.has(wire.StateMore) {
		return p, true
	}
	if len(msg) < 14 {
		return p, false
	}
	p.at = wire.StatePosition{StateEpoch: e, Version: wire.Version(binary.BigEndian.Uint64(msg[6:]))}
	return p, true
}

// admits reports whether to queue a piece of state for the session. A state's first piece decides for all its pieces.
func (s *session) admits(p *statePiece) bool {
	x := s.synced
	if x == nil {
		return false
	}
	if !x.open {
		x.skips = !p.has(wire.StateCatchesUp) && (x.owed || s.dropsDelta())
	}
	x.open = p.has(wire.StateMore)
	return !x.skips
}

// dropsDelta reports whether to drop the next delta because the client reads too slowly. If so, it also drops the
// queued deltas.
func (s *session) dropsDelta() bool {
	x := s.synced
	switch empty, crowded := s.conn.Out.Fill(); {
	case empty:
		x.sure, x.deltas = x.last, 0
		return false
	case !s.deltasAreCheaper():
	case !crowded:
		return false
	case x.full >= largeState && s.conn.Out.OverflowForDeltas():
		return false
	}
	waits, left := s.conn.Out.DropDeltas(s.route.handle)
	if !waits {
		x.sure = x.last
	}
	if left {
		x.last, x.owed, x.asks = x.sure, true, true
	}
	return left
}

// deltasAreCheaper reports whether the session's queued deltas are smaller than a catch-up state.
func (s *session) deltasAreCheaper() bool {
	x := s.synced
	if x.deltas >= x.full { // some may have been written since they were counted
		x.deltas = int32(min(s.conn.Out.DeltaBytes(s.route.handle), int(x.full)))
	}
	return x.deltas < x.full
}

// queued notes that a piece of state was queued for the session.
func (x *clientState) queued(p *statePiece) {
	x.measure(p)
	if p.has(wire.StateMore) {
		return
	}
	x.last = p.at
	if p.has(wire.StateCatchesUp) {
		x.sure, x.owed, x.asks = p.at, false, false
	}
}

// measure adds a piece to the size of the catch-up state or of the deltas.
func (x *stateSizes) measure(p *statePiece) {
	if !p.has(wire.StateCatchesUp) {
		x.deltas, x.inFull = min(x.deltas+p.size, x.full), false
		return
	}
	if !x.inFull {
		x.full = 0
	}
	x.full, x.deltas, x.inFull = x.full+p.size, 0, p.has(wire.StateMore)
}

// sendStateLocked forwards a piece of state that only this member sees.
func (r *route) sendStateLocked(s *session, msg []byte, p *statePiece) {
	if !s.admits(p) {
		return
	}
	f := socket.FrameOf(msg)
	f.Common = p.has(wire.StateCatchesUp) // it may exceed the outbox, and only one is queued at a time
	if r.host.batch.Offer(&s.conn.Conn, f, false) {
		s.synced.queued(p)
		f.Count(r.router.metrics, 1)
	} else {
		r.markBehindLocked(s, time.Now())
	}
	f.Release()
}

// startStateLocked prepares for the state that follows an attach, if the room shares any.
func (r *route) startStateLocked(s *session, shares, isNew bool) {
	if !shares {
		s.synced = nil
		return
	}
	isNew = isNew || s.synced == nil
	if s.synced == nil {
		s.synced = new(clientState)
	}
	x := s.synced
	x.owed, x.asks, x.open, x.skips = true, false, false, false
	if isNew {
		s.conn.Out.LimitUnsent()
	}
}

// syncedLocked returns the state that the client will have once its queue is written.
func (s *session) syncedLocked() wire.StatePosition {
	if s.synced == nil {
		return wire.StatePosition{}
	}
	return s.synced.last
}

// OwedWritten requests the catch-up state for dropped deltas. It implements socket.Handler.
func (c *Client) OwedWritten() {
	for _, s := range c.listSessions() {
		s.route.mu.Lock()
		if s.state == live && s.synced != nil && s.synced.asks {
			s.route.requestStateLocked(s)
		}
		s.route.mu.Unlock()
	}
}

func (r *route) requestStateLocked(s *session) {
	if r.host == nil {
		return
	}
	s.synced.asks = false
	var scratch [MaxHead]byte
	err := r.host.link.Send(peer.KindBehind, peer.AppendBehind(scratch[:0], s.who(), s.synced.last), nil)
	if errors.Is(err, link.ErrFull) { // the sweep reattaches the session, which also brings the state
		s.ensureRetryLocked().behindAt = time.Now()
		r.setStateLocked(s, behind)
	}
}

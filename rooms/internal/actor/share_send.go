package actor

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/limpet-games/limpet/internal/state/statesync"
	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// sendChanges compares the state and sends the delta to the members that have
// the previous state. Each member's private part is sent first, and the common
// part completes the update.
func (s *stateSync) sendChanges() {
	compared := s.compareState()
	if s.room.Failure() != nil {
		return
	}
	if compared {
		s.noteMarks()
	}
	s.room.feed().addState(s.shadow, s.version, compared)
	if s.announceFaults(); !compared {
		return
	}
	if s.shadow.Renewed() && s.plan.HasAlone() && s.viewers()-s.owed > maxRenewed {
		s.oweAll()
	}
	all := s.shadow.Changes()
	if s.plan.HasAlone() {
		for _, q := range s.out.portList {
			if q.discards() {
				continue
			}
			for i, m := range q.members {
				if !m.owed {
					s.sendPrivate(q, &q.views[i], 0, len(all) > 0)
				}
			}
		}
		for i := range s.detached {
			p := &s.detached[i]
			s.sendPrivate(p.port, &p.view, 0, len(all) > 0)
		}
	}
	if len(all) == 0 {
		return
	}
	s.weigh(all, len(s.out.portList))
	for frame := range s.pieces(all, 0, false) {
		for _, q := range s.out.portList {
			if !q.discards() && (len(q.members) > 0 || s.isDetached(q, 0)) {
				s.sendCommon(q, frame)
			}
		}
	}
}

// maxServed limits the bytes of full private states per update. More could
// overflow a link, which would affect all of its rooms.
const maxServed = 4 << 20

// maxRenewed is the maximum number of members whose private state is replaced
// within a delta. Larger rooms use full states instead, which maxServed limits.
const maxRenewed = maxServed / statesync.MaxOwn

// oweAll schedules a full state for all connected members, and notifies their
// clients.
func (s *stateSync) oweAll() {
	for _, q := range s.out.portList {
		for i, m := range q.members {
			if v := &q.views[i]; !m.owed && !q.discards() {
				head := peer.AppendTell(s.out.Head[:0], peer.Who{Handle: q.Handle, Member: m.id, Generation: v.gen})
				q.Port.SendAhead(peer.KindTell, head, wire.Owed{Handle: q.Handle}.Append(s.out.Frame[:0]))
				s.owe(m)
			}
		}
	}
}

const catchUpFlags = wire.StateWhole | wire.StateCatchesUp

// catchUp sends a full state to the members that are owed one, sharing the
// common part between them. If their private parts are large or their link is
// congested, some wait for the next update.
func (s *stateSync) catchUp(last bool) {
	s.servedAt = s.room.wallTime()
	most, picked := s.shown.Bytes+maxServed, false
	for _, q := range s.out.portList {
		picked = s.serveOwed(q, most, last) || picked
	}
	if !picked {
		return
	}
	whole := s.shadow.Whole()
	if len(whole) > 0 {
		s.weigh(whole, 1)
	} else { // no comparison has succeeded, but messages must not wait for one
		whole = s.shadow.Blank()
	}
	for range s.pieces(whole, catchUpFlags, false) {
		for _, q := range s.out.portList {
			s.sendServed(q)
		}
	}
	for _, q := range s.out.portList {
		for _, m := range q.members {
			if m.served {
				s.settle(m)
			}
		}
	}
}

// sendServed sends s.out.Frame to the members of q that are getting a full state.
func (s *stateSync) sendServed(q *port) {
	s.out.stamp++
	q.Picked = q.Picked[:0]
	for _, m := range q.members {
		if m.served {
			m.stamp = s.out.stamp
			q.Picked = append(q.Picked, m.id)
		}
	}
	if len(q.Picked) > 0 {
		s.count(s.out.Frame)
		s.out.sendPicked(q)
	}
}

// pieces splits a part of a state into frames, and yields each in s.out.Frame.
// more is set if another part follows.
func (s *stateSync) pieces(body []byte, flags wire.StateFlags, more bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for {
			n := min(len(body), wire.MaxPayload)
			f := wire.State{Flags: flags | s.flags(), Version: s.version, Body: body[:n]}
			body = body[n:]
			if more || len(body) > 0 {
				f.Flags |= wire.StateMore
			}
			s.out.Frame = f.Append(s.out.Frame[:0])
			if !yield(s.out.Frame) || len(body) == 0 {
				return
			}
		}
	}
}

// flags returns the flags for all frames of the current update.
func (s *stateSync) flags() (f wire.StateFlags) {
	if s.shadow.Renewed() {
		f |= wire.StateWhole
	}
	if s.shadow.Long() {
		f |= wire.StateLong
	}
	return f
}

// sendPrivate sends the part of the state that only one member sees. more is
// set if the common part follows.
func (s *stateSync) sendPrivate(q *port, v *view, flags wire.StateFlags, more bool) {
	if s.alone = s.shadow.AppendAlone(s.alone[:0], &v.Member, v.eye); len(s.alone) == 0 {
		return
	}
	s.weigh(s.alone, 1)
	for frame := range s.pieces(s.alone, flags, more) {
		binary.BigEndian.PutUint32(frame[1:], uint32(q.Handle))
		head := peer.AppendTell(s.out.Head[:0], peer.Who{Handle: q.Handle, Member: wire.MemberID(v.ID), Generation: v.gen})
		s.count(frame)
		if flags&wire.StateCatchesUp != 0 {
			q.Port.Send(peer.KindTell, head, frame)
		} else {
			q.Port.SendAhead(peer.KindTell, head, frame)
		}
	}
}

// sendCommon sends a frame of the common part to q's members and detached
// connections. Clients that are owed a full state ignore it.
func (s *stateSync) sendCommon(q *port, frame []byte) {
	to := peer.ToAll
	q.Picked = q.Picked[:0]
	if len(q.Removed)+len(q.released) > stream.MaxExcluded {
		to, q.Picked = peer.ToOnly, s.appendDetached(q.pickAllBut(nil), q)
	} else {
		for _, gone := range [...][]wire.MemberID{q.Removed, q.released} {
			for _, id := range gone {
				if !s.isDetached(q, id) {
					to, q.Picked = peer.ToAllBut, append(q.Picked, id)
				}
			}
		}
	}
	binary.BigEndian.PutUint32(frame[1:], uint32(q.Handle))
	for ids, more := q.Picked, true; more; more = len(ids) > 0 {
		n := min(len(ids), stream.MaxListed)
		s.out.Head = peer.AppendOutputHead(s.out.Head[:0], q.Handle, s.out.Epoch, to, ids[:n])
		ids = ids[n:]
		s.count(frame)
		q.Port.SendAhead(peer.KindOutput, s.out.Head, frame)
	}
}

// appendDetached appends the members that were detached from q in this batch.
func (s *stateSync) appendDetached(ids []wire.MemberID, q *port) []wire.MemberID {
	for i := range s.detached {
		if p := &s.detached[i]; p.port == q {
			ids = append(ids, wire.MemberID(p.view.ID))
		}
	}
	return ids
}

// isDetached reports whether a member, or any member if id is 0, was detached
// from q in this batch.
func (s *stateSync) isDetached(q *port, id wire.MemberID) bool {
	return slices.ContainsFunc(s.detached, func(p detachedConn) bool {
		return p.port == q && (id == 0 || wire.MemberID(p.view.ID) == id)
	})
}

func (s *stateSync) count(frame []byte) {
	s.shown.States++
	s.shown.Bytes += uint64(len(frame))
}

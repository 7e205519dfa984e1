package share

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// sendChanges compares the state and sends the delta to the members that have
// the previous state. Each member's private part is sent first, and the common
// part completes the update.
func (s *Sync) sendChanges() {
	compared := s.compareState()
	if s.room.Failure() != nil {
		return
	}
	if compared {
		s.noteMarks()
	}
	if s.recorder != nil {
		s.recorder.AddState(s.shadow, s.version, compared)
		if f, crowded := s.recorder.Crowded(); crowded && compared {
			s.noteCrowd(f)
		}
	}
	if s.announceFaults(); !compared {
		return
	}
	if s.shadow.Renewed() && s.plan.HasAlone() && s.viewers()-s.owed > maxRenewed {
		s.oweAll()
	}
	all := s.shadow.Changes()
	if s.plan.HasAlone() {
		most := s.shown.Bytes + maxServed
		for _, g := range s.gateways {
			for i := range g.views {
				v := &g.views[i]
				if v.owed {
					continue
				}
				if s.encodePrivate(v); len(s.alone) > statesync.MaxOwn && s.shown.Bytes >= most {
					s.postpone(g, i)
				} else {
					s.sendPrivate(g, v, 0, len(all) > 0)
				}
			}
		}
		for i := range s.detached {
			p := &s.detached[i]
			s.encodePrivate(&p.view)
			s.sendPrivate(p.gateway, &p.view, 0, len(all) > 0)
		}
	}
	if len(all) == 0 {
		return
	}
	s.weigh(all, len(s.gateways))
	for frame := range s.pieces(all, 0, false) {
		for _, g := range s.gateways {
			if len(g.views) > 0 || s.isDetached(g, 0) {
				s.sendCommon(g, frame)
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
func (s *Sync) oweAll() {
	for _, g := range s.gateways {
		for i := range g.views {
			if !g.views[i].owed {
				s.postpone(g, i)
			}
		}
	}
}

// postpone schedules a full state for a member in place of a delta, and notifies its client.
func (s *Sync) postpone(g *Gateway, slot int) {
	v := &g.views[slot]
	head := peer.AppendTell(s.out.Head[:0], peer.Who{Handle: g.Handle, Member: v.id(), Generation: v.gen})
	g.Port.SendAhead(peer.KindTell, head, wire.Owed{Handle: g.Handle}.Append(s.out.Frame[:0]))
	g.Owe(slot, v.gen)
}

// catchUp sends a full state to the members that are owed one, sharing the
// common part between them. If their private parts are large or their link is
// congested, some wait for the next update.
func (s *Sync) catchUp(last bool) {
	s.servedAt = s.room.Wall()
	most, picked := s.shown.Bytes+maxServed, false
	for _, g := range s.gateways {
		picked = s.serveOwed(g, most, last) || picked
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
	for range s.pieces(whole, stream.CatchUp, false) {
		for _, g := range s.gateways {
			s.sendServed(g)
		}
	}
	for _, g := range s.gateways {
		for i := range g.views {
			if v := &g.views[i]; v.served {
				g.settle(v)
			}
		}
	}
}

// sendServed sends the current frame to the members of g that are getting a full state.
func (s *Sync) sendServed(g *Gateway) {
	if g.Picked = g.appendIDs(g.Picked[:0], func(v *view) bool { return v.served }); len(g.Picked) == 0 {
		return
	}
	s.count(s.out.Frame)
	s.out.SendPicked(g.Link, len(g.views), func(ids []wire.MemberID) []wire.MemberID {
		return g.appendIDs(ids, func(v *view) bool { return !v.served })
	})
}

// pieces splits a part of a state into frames, and yields each in s.out.Frame.
// more is set if another part follows.
func (s *Sync) pieces(body []byte, flags wire.StateFlags, more bool) iter.Seq[[]byte] {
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
func (s *Sync) flags() (f wire.StateFlags) {
	if s.shadow.Renewed() {
		f |= wire.StateWhole
	}
	return f
}

// encodePrivate puts the part of the state that only one member sees into s.alone.
func (s *Sync) encodePrivate(v *view) { s.alone = s.shadow.AppendAlone(s.alone[:0], &v.Member, v.eye) }

// sendPrivate sends the result of encodePrivate. more is set if the common part follows.
func (s *Sync) sendPrivate(g *Gateway, v *view, flags wire.StateFlags, more bool) {
	send := g.Port.SendAhead
	if flags&wire.StateCatchesUp != 0 {
		send = g.Port.Send
	}
	if s.announceCrowd(g, v, send); len(s.alone) == 0 {
		return
	}
	s.weigh(s.alone, 1)
	for frame := range s.pieces(s.alone, flags, more) {
		binary.BigEndian.PutUint32(frame[1:], uint32(g.Handle))
		head := peer.AppendTell(s.out.Head[:0], peer.Who{Handle: g.Handle, Member: v.id(), Generation: v.gen})
		s.count(frame)
		send(peer.KindTell, head, frame)
	}
}

// sendCommon sends a frame of the common part to g's members and detached
// connections. Clients that are owed a full state ignore it.
func (s *Sync) sendCommon(g *Gateway, frame []byte) {
	to := peer.ToAll
	g.Picked = g.Picked[:0]
	if len(g.Removed)+len(g.released) > stream.MaxExcluded {
		to, g.Picked = peer.ToOnly, s.appendDetached(g.appendIDs(g.Picked, func(*view) bool { return true }), g)
	} else {
		for _, gone := range [...][]wire.MemberID{g.Removed, g.released} {
			for _, id := range gone {
				if !s.isDetached(g, id) {
					to, g.Picked = peer.ToAllBut, append(g.Picked, id)
				}
			}
		}
	}
	binary.BigEndian.PutUint32(frame[1:], uint32(g.Handle))
	for ids, more := g.Picked, true; more; more = len(ids) > 0 {
		n := min(len(ids), stream.MaxListed)
		s.out.Head = peer.AppendOutputHead(s.out.Head[:0], g.Handle, s.out.Epoch, to, ids[:n])
		ids = ids[n:]
		s.count(frame)
		g.Port.SendAhead(peer.KindOutput, s.out.Head, frame)
	}
}

// appendDetached appends the members that were detached from g in this batch.
func (s *Sync) appendDetached(ids []wire.MemberID, g *Gateway) []wire.MemberID {
	for i := range s.detached {
		if p := &s.detached[i]; p.gateway == g {
			ids = append(ids, p.view.id())
		}
	}
	return ids
}

// isDetached reports whether a member, or any member if id is 0, was detached
// from g in this batch.
func (s *Sync) isDetached(g *Gateway, id wire.MemberID) bool {
	return slices.ContainsFunc(s.detached, func(p detachedConn) bool {
		return p.gateway == g && (id == 0 || p.view.id() == id)
	})
}

func (s *Sync) count(frame []byte) {
	s.shown.States++
	s.shown.Bytes += uint64(len(frame))
}

package share

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Gateway holds the viewers behind one port: its connected members, in slots that
// match the room's own. All methods accept a nil receiver, which stands for a port
// that gets no state.
type Gateway struct {
	*stream.Link
	sync     *Sync
	views    []view
	released []wire.MemberID // members notified in this batch; its delta is sent ahead of that and must exclude them
}

// view tracks what one connection has of the state.
type view struct {
	statesync.Member
	member rooms.Member
	eye    statesync.Eye
	gen    wire.Generation
	owed   bool // it needs a full state
	served bool // it is selected for the full state being sent
	ownFaults
}

func (v *view) id() wire.MemberID { return wire.MemberID(v.ID) }

// detachedConn is a connection whose member left during the current batch. It
// gets one more state update, so that its last messages match its state.
type detachedConn struct {
	gateway *Gateway
	view    view
}

// AddGateway returns the Gateway for a new port.
func (s *Sync) AddGateway(l *stream.Link) *Gateway {
	g := &Gateway{Link: l, sync: s}
	s.gateways = append(s.gateways, g)
	return g
}

// viewers returns the number of members that are connected to a gateway.
func (s *Sync) viewers() (n int) {
	for _, g := range s.gateways {
		n += len(g.views)
	}
	return n
}

// EndBatch is called when a batch's output is complete.
func (s *Sync) EndBatch() {
	for _, g := range s.gateways {
		g.released = g.released[:0]
	}
}

// Close stops sending to g. The caller then removes its viewers.
func (g *Gateway) Close() {
	if g != nil {
		g.sync.gateways = slices.DeleteFunc(g.sync.gateways, func(other *Gateway) bool { return other == g })
	}
}

// Add adds a viewer in the next slot. It gets nothing useful until Owe is called.
func (g *Gateway) Add(m rooms.Member) {
	if g != nil {
		g.views = append(g.views, view{Member: statesync.Member{ID: uint64(m.ID())}, member: m})
	}
}

// Remove removes a viewer, and moves the last one into its slot.
func (g *Gateway) Remove(slot int) {
	if g == nil {
		return
	}
	g.settle(&g.views[slot])
	last := len(g.views) - 1
	g.views[slot], g.views[last] = g.views[last], view{}
	g.views = g.views[:last]
}

// Owe schedules a full state for a viewer, whose connection has the generation gen.
func (g *Gateway) Owe(slot int, gen wire.Generation) {
	if g == nil {
		return
	}
	v := &g.views[slot]
	v.gen = gen
	v.Forget()
	if !v.owed {
		v.owed = true
		g.sync.owed++
	}
}

func (g *Gateway) settle(v *view) {
	if v.owed {
		v.owed = false
		g.sync.owed--
	}
}

// Detach records that the room is ending a viewer's connection.
func (g *Gateway) Detach(slot int) {
	if g != nil && !g.views[slot].owed {
		g.sync.detached = append(g.sync.detached, detachedConn{g, g.views[slot]})
	}
}

// Release records that one of Link.Removed has been notified in this batch.
func (g *Gateway) Release(id wire.MemberID) {
	if g != nil {
		g.released = append(g.released, id)
	}
}

// Eye returns a viewer's area of interest.
func (g *Gateway) Eye(slot int) statesync.Eye {
	if g == nil {
		return statesync.Eye{}
	}
	return g.views[slot].eye
}

// appendIDs appends the viewers for which pick returns true.
func (g *Gateway) appendIDs(ids []wire.MemberID, pick func(*view) bool) []wire.MemberID {
	for i := range g.views {
		if v := &g.views[i]; pick(v) {
			ids = append(ids, v.id())
		}
	}
	return ids
}

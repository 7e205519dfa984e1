package member

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
)

// port is the room's state for one Port.
type port struct {
	stream.Link
	members []*Member      // connected through this port
	viewers *share.Gateway // the same members, for state sync; nil if they get no state
	acks    []byte         // entries of the current ack flush
}

// port returns the state for p, or nil. A room has one port per gateway.
func (o *Output) port(p stream.Port) *port {
	for _, q := range o.portList {
		if q.Port == p {
			return q
		}
	}
	return nil
}

// ownPort is like output.port, but adds p if it is new.
func (o *Output) ownPort(p stream.Port) *port {
	q := o.port(p)
	if q == nil {
		q = &port{Link: stream.Link{Port: p, Handle: p.Handle()}}
		if o.env.Share != nil && !q.discards() {
			q.viewers = o.env.Share.AddGateway(&q.Link)
		}
		o.portList = append(o.portList, q)
	}
	return q
}

// discards reports whether q is of Discard.
func (q *port) discards() bool { return q.Port == stream.Port(Discard{}) }

// HasPort reports whether the room uses p.
func (o *Output) HasPort(p stream.Port) bool { return o.port(p) != nil }

// Bind connects m through p.
func (m *Member) Bind(p stream.Port) {
	q := m.out.ownPort(p)
	m.port, m.slot = q, int32(len(q.members))
	q.members = append(q.members, m)
	q.viewers.Add(m)
}

// Unbind disconnects m.
func (m *Member) Unbind() {
	q := m.port
	if q == nil {
		return
	}
	last := len(q.members) - 1
	q.members[m.slot] = q.members[last]
	q.members[m.slot].slot = m.slot
	q.members[last] = nil
	q.members = q.members[:last]
	q.viewers.Remove(int(m.slot))
	m.port = nil
}

// ClosePort removes p and the notifications held for it. It returns the members that are bound to it, and must be bound
// elsewhere or set away.
func (o *Output) ClosePort(p stream.Port) []*Member {
	q := o.port(p)
	if q == nil {
		return nil
	}
	o.closePort(q)
	return slices.Clone(q.members)
}

func (o *Output) closePort(q *port) {
	q.viewers.Close()
	o.portList = slices.DeleteFunc(o.portList, func(other *port) bool { return other == q })
	if len(o.held) > 0 {
		o.held = slices.DeleteFunc(o.held, func(h heldRemoval) bool { return h.port == q })
	}
}

// Bound iterates over the members that are bound, by their ports.
func (o *Output) Bound(yield func(*Member) bool) {
	for _, q := range o.portList {
		for _, m := range q.members {
			if !yield(m) {
				return
			}
		}
	}
}

// Port returns the port to which m is bound, or nil.
func (m *Member) Port() stream.Port {
	if m.port == nil {
		return nil
	}
	return m.port.Port
}

// IsBound reports whether m has a connection, or is a follower.
func (m *Member) IsBound() bool { return m.port != nil }

// HasConnection reports whether m is bound, and is no follower.
func (m *Member) HasConnection() bool { return m.port != nil && !m.port.discards() }

// HeldBy reports whether the connection w of port p holds m, which may be nil.
func (m *Member) HeldBy(p stream.Port, w peer.Who) bool {
	if m == nil || m.port == nil {
		return false
	}
	return m.port.Port == p && m.Gen == w.Generation
}

// Who returns the address of m's connection.
func (m *Member) Who() peer.Who {
	return peer.Who{Handle: m.port.Handle, Member: m.WireID, Generation: m.Gen}
}

// Owe schedules a full state for m, which must be bound.
func (m *Member) Owe() { m.port.viewers.Owe(int(m.slot), m.Gen) }

// Eye returns from where m sees the shared state. m may be nil.
func (m *Member) Eye() (eye statesync.Eye) {
	if m != nil && m.port != nil {
		eye = m.port.viewers.Eye(int(m.slot))
	}
	return eye
}

// detach lets the connection that the room is ending get one more state update.
func (m *Member) detach() {
	if m.port != nil {
		m.port.viewers.Detach(int(m.slot))
	}
}

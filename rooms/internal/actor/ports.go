package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// port is the room's state for one Port.
type port struct {
	stream.Link
	members []*member      // connected through this port
	viewers *share.Gateway // the same members, for state sync; nil if they get no state
	acks    []byte         // entries of the current ack flush
}

// port returns the state for p, or nil. A room has one port per gateway.
func (o *output) port(p Port) *port {
	for _, q := range o.portList {
		if q.Port == p {
			return q
		}
	}
	return nil
}

// ownPort is like output.port, but adds p if it is new.
func (r *Room) ownPort(p Port) *port {
	q := r.out.port(p)
	if q == nil {
		q = &port{Link: stream.Link{Port: p, Handle: p.Handle()}}
		if r.share != nil && !q.discards() {
			q.viewers = r.share.AddGateway(&q.Link)
		}
		r.out.portList = append(r.out.portList, q)
	}
	return q
}

// bind connects m through p.
func (r *Room) bind(m *member, p Port) {
	q := r.ownPort(p)
	m.port, m.slot = q, int32(len(q.members))
	q.members = append(q.members, m)
	q.viewers.Add(m)
}

// discards reports whether q is a discardPort.
func (q *port) discards() bool { return q.Port == Port(discardPort{}) }

// unbind disconnects m.
func (r *Room) unbind(m *member) {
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

// closePort removes q and the notifications held for it.
func (r *Room) closePort(q *port) {
	q.viewers.Close()
	for i, o := range r.out.portList {
		if o == q {
			r.out.portList = append(r.out.portList[:i], r.out.portList[i+1:]...)
			break
		}
	}
	kept := r.held[:0]
	for _, h := range r.held {
		if h.port != q {
			kept = append(kept, h)
		}
	}
	r.held = kept
}

// heldBy reports whether the connection w of port p holds m, which may be nil.
func (m *member) heldBy(p Port, w peer.Who) bool {
	if m == nil || m.port == nil {
		return false
	}
	return m.port.Port == p && m.gen == w.Generation
}

// who returns the address of m's connection.
func (m *member) who() peer.Who {
	return peer.Who{Handle: m.port.Handle, Member: m.id, Generation: m.gen}
}

// tell sends a client frame to m's connection.
func (o *output) tell(m *member, frame []byte) {
	m.port.Port.Send(peer.KindTell, peer.AppendTell(o.Head[:0], m.who()), frame)
}

func (r *Room) tellStore(m *member) {
	r.out.tell(m, wire.Store{Handle: m.port.Handle, Running: r.storeRuns}.Append(r.out.scratch[:0]))
}

func (o *output) sendLeft(m *member, code wire.Code, text string) {
	if m.port != nil {
		m.port.Port.Send(peer.KindLeft, peer.AppendLeft(o.Head[:0], m.who(), code, text), nil)
	}
}

// sendReplaced notifies m's connection that another one holds the membership now.
func (o *output) sendReplaced(m *member, why error) {
	if m.port != nil {
		m.port.Port.Send(peer.KindLeft, stream.AppendLeft(o.Head[:0], m.who(), why), nil)
	}
}

// StoreRunning notifies members that durable acks have paused or resumed.
func (r *Room) StoreRunning(now time.Time, running bool) {
	if !r.beginEvent(now) || r.storeRuns == running || !r.commit.Checkpointed() {
		return
	}
	r.storeRuns = running
	for _, q := range r.out.portList {
		for _, m := range q.members {
			r.tellStore(m)
		}
	}
}

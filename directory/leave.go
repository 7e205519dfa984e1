package directory

import "github.com/hashicorp/memberlist"

// Gossip reports a graceful shutdown and a crash in the same way, so a node that shuts down notifies the others
// directly.

// msgEnds precedes the ID of a node that is shutting down gracefully.
const msgEnds = 1

// leave notifies all nodes that this node is shutting down. A lost packet only causes a false alarm.
func (m *Members) leave(g *memberlist.Memberlist) {
	msg := append([]byte{msgEnds}, m.self...)
	for _, n := range g.Members() {
		if n.Name == string(m.self) {
			continue
		}
		if err := g.SendBestEffort(n, msg); err != nil {
			m.cfg.Log.Debug().Err(err).Str("node", n.Name).Msg("cannot notify node of shutdown")
		}
	}
}

// NotifyMsg receives the message that leave sends. Unlike the other callbacks, it runs without memberlist's locks.
func (d delegate) NotifyMsg(msg []byte) {
	if len(msg) > 1 && msg[0] == msgEnds {
		d.m.noteEnd(NodeID(msg[1:]))
	}
}

// noteEnd records that a node announced its shutdown, and stops reporting it as lost or crashed.
func (m *Members) noteEnd(id NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.recordLocked(id) == nil {
		return
	}
	m.ended.Put(id, true)
	m.lost.Remove(id)
	if l, ok := m.died.Get(id.Name()); ok && l.ID == id {
		m.died.Remove(id.Name())
	}
}

// Ended reports whether a node announced a graceful shutdown, and so did not crash.
func (m *Members) Ended(id NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.endedLocked(id)
}

func (m *Members) endedLocked(id NodeID) bool {
	_, ended := m.ended.Get(id)
	return ended
}

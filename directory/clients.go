package directory

import (
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/wire"
)

// SetClients announces this node's Node.Clients. It fails if they are invalid, or do not fit into the node's metadata.
func (m *Members) SetClients(r clientversion.Release) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r == m.local.Clients {
		return nil
	}
	if err := r.Check(); err != nil {
		return err
	}
	next := m.local
	next.Clients = r
	if err := checkMeta(&next); err != nil {
		return err
	}
	m.local = next
	m.announceLocked()
	poke(m.now)
	return nil
}

func (n *Node) hasClients() bool { return n.Clients != clientversion.Release{} }

func appendClients(b []byte, n *Node) []byte {
	if !n.hasClients() {
		return b
	}
	return wire.AppendStr8(wire.AppendStr8(wire.AppendStr8(b, n.Clients.Current), n.Clients.Minimum), n.Clients.Page)
}

func readClients(r *wire.Reader, n *Node) {
	n.Clients.Current = r.Str8("current client version", clientversion.MaxLen)
	n.Clients.Minimum = r.Str8("minimum client version", clientversion.MaxLen)
	n.Clients.Page = r.Str8("page", clientversion.MaxLen)
}

package actor

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// client returns what the gateway has added to the claims of a member that is
// connected or joining.
func (m *member) client() (address, guest string) {
	if g := m.room.transfers.group; m.Connected() || g != nil && g.joiner == m {
		_, address, guest = peer.CutClient(m.identity.claims)
	}
	return address, guest
}

// Address implements rooms.Address.
func (m *member) Address() string {
	address, _ := m.client()
	return address
}

// Guest implements rooms.Guest.
func (m *member) Guest() string {
	_, guest := m.client()
	return guest
}

// LastAddress returns the address hash of a member's current or last
// connection, or "".
func (r *Room) LastAddress(id wire.MemberID) (address string) {
	if m := r.members[id]; m != nil {
		_, address, _ = peer.CutClient(m.identity.claims)
	}
	return address
}

package roomtest

import "github.com/limpet-games/limpet/internal/base/peer"

// Identity describes a player for [Room.TryJoinAs]. Any strings are valid.
type Identity struct {
	User    string // the result of [rooms.Member.User]
	Guest   string // the result of [rooms.Guest]; for a guest, the same as User
	Address string // the result of [rooms.Address]
	Claims  any    // as for [Room.TryJoinWith]
}

// TryJoinAs is like [Room.TryJoin], for a player with a guest ID or an address.
func (rt *Room) TryJoinAs(id Identity, data any) (*Player, error) {
	rt.t.Helper()
	return rt.TryJoinWith(id.User, data, id.claims(rt.t))
}

// claims returns the claims as a gateway passes them on.
func (id Identity) claims(t T) []byte {
	t.Helper()
	return peer.WithClient(payload(t, id.Claims), id.Address, id.Guest)
}

package roomtest

import (
	"github.com/limpet-games/limpet/internal/base/peer"
)

// Spectate adds a spectator; see [rooms.Kind.MaxSpectators]. It receives messages
// and state as the clock passes the kind's SpectatorDelay, and can leave and
// reconnect, but not send. data is its join data. The test fails if the room
// rejects the spectator.
func (rt *Room) Spectate(user string, data any) *Player {
	rt.t.Helper()
	p, err := rt.TrySpectate(user, data, nil)
	if err != nil {
		rt.t.Fatalf("spectate as %q: %v", user, err)
	}
	return p
}

// TrySpectate is like [Room.Spectate], with claims and an error as for
// [Room.TryJoinWith].
func (rt *Room) TrySpectate(user string, data, claims any) (*Player, error) {
	rt.t.Helper()
	p := rt.newPlayer(user, data, claims)
	p.id |= peer.SpectatorBit
	p.attach(peer.WhyJoin)
	rt.endEvent()
	if p.err != nil {
		return nil, p.err
	}
	return p, nil
}

// receives reports whether p is in the audience of an output.
func (p *Player) receives(to peer.Audience, listed bool) bool {
	switch {
	case to == peer.ToOnly:
		return listed
	case peer.IsSpectator(p.id):
		return to == peer.ToSpectators
	}
	return to != peer.ToSpectators && !listed
}

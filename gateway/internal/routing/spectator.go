package routing

import (
	"errors"

	"github.com/limpet-games/limpet/internal/base/peer"
)

// A spectator is a session whose member ID has peer.SpectatorBit. It is in route.watching instead of route.live, so that
// output for all members never reaches it.

// ErrSpectator is the error for an input of a spectator.
var ErrSpectator = errors.New("spectators cannot send")

func (s *session) spectates() bool { return s.member&peer.SpectatorBit != 0 }

// mayRead returns the reason for a room's end, or "" for a spectator, because it has not passed the room's delay. The
// room itself notifies the spectators that it knows.
func (s *session) mayRead(reason string) string {
	if s.spectates() {
		return ""
	}
	return reason
}

// audienceLocked returns the list that holds s while it is live.
func (r *route) audienceLocked(s *session) *[]*session {
	if s.spectates() {
		return &r.watching
	}
	return &r.live
}

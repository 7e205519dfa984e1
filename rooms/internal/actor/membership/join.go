package membership

import "github.com/limpet-games/limpet/internal/base/peer"

// This file decides joins that name a current member. A client sends a join again
// until it has a response, and its attempts may arrive in any order.

// take decides a join that reclaims m. The room has checked that m is its user's,
// and that no other client is using it.
func (m *Member) take(a *peer.Attach, restored bool) Decision {
	if a.Instance == m.Instance {
		return m.repeat(a, m.Played)
	}
	// This is like a resume with the last token of the previous client.
	d := Decision{Outcome: Reconnect, Generation: m.Generation + 1, Proved: m.Generation}
	if restored && !m.Newcomer && !m.TakenOver {
		d.Generation += m.skippable(LostGenerations)
	}
	return d
}

// isOtherAttempt reports whether a join may come from another connection than the
// one that got m. Otherwise its gateway has only sent it again.
func (m *Member) isOtherAttempt(a *peer.Attach) bool {
	return a.Why == peer.WhyJoin && (a.Seat.Has(peer.SeatRepeated) || m.Elsewhere)
}

// repeat decides between two attempts of a join. answered is set if the client is
// known to have a response.
//
// It refuses only an attempt for which the client no longer waits. The attempt that
// gets m may still be such a one. Then the client's live connection is closed, and
// it resumes or joins again.
func (m *Member) repeat(a *peer.Attach, answered bool) Decision {
	overtaken := m.Elsewhere && !a.Seat.Has(peer.SeatRepeated)
	if a.Instance != m.Instance || answered || overtaken {
		return m.refuse(a)
	}
	return Decision{Outcome: Reconnect, Generation: m.Generation + 1, Proved: m.Proved, SameClient: true}
}

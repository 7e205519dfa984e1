package member

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Position determines where the member's output resumes, and counts the
// messages to resend.
func (o *Output) Position(m *Member, a peer.Attach) (at wire.Attach, missed int) {
	if a.Seat.Has(peer.SeatTake) { // like a reloaded page, it starts from the current state
		a.Why = peer.WhyResume
	}
	at.Seq = o.env.Seq
	switch {
	case a.Why == peer.WhyJoin, a.At == (wire.Position{}) && o.roster.Transit.In.IsNewcomer(m.WireID):
		// Join has run, but the client has seen nothing: the response was lost, or a transfer is arriving.
		at.How = wire.HowJoined
		if m.Joined >= o.log.Floor() {
			at.Seq, missed = m.Joined, o.log.Addressed(m.WireID, m.Joined)
		} else if m.Count() > 0 {
			at.From, at.To = m.Joined+1, o.env.Seq
		}
	case a.At == (wire.Position{}): // the client has restarted or missed something, and has nothing to rewind
		at.How = wire.HowGap
	case !o.env.Descends(a.At) && o.env.Origin.FollowsCleanStop() && a.At.Epoch == o.env.Base.Epoch && a.At.Seq <= o.env.Base.Seq:
		at.How = wire.HowGap // nothing was undone, but the resume log is gone
		if missed := max(a.At.Seq, m.Joined) + 1; missed <= o.env.Base.Seq {
			at.From, at.To = missed, o.env.Base.Seq
		}
	case !o.env.Descends(a.At):
		at.How = wire.HowRewound
		at.From, at.To = o.env.Undone(a.At)
	case a.At.Seq > o.env.Seq:
		at.How = wire.HowGap
	case max(a.At.Seq, m.Joined) < o.log.Floor():
		at.How = wire.HowGap
		at.From, at.To = max(a.At.Seq, m.Joined)+1, o.env.Seq
	default:
		at.How = wire.HowResumed
		at.Seq = max(a.At.Seq, m.Joined)
		missed = o.log.Addressed(m.WireID, at.Seq)
		if a.Why == peer.WhyBehind { // resending everything would overload the client again, and Latest messages are not logged
			at = wire.Attach{How: wire.HowGap, Seq: o.env.Seq}
			if missed > 0 {
				at.From, at.To = max(a.At.Seq, m.Joined)+1, o.env.Seq
			}
			missed = 0
		}
	}
	at.Count = m.Count() - uint64(missed)
	return at, missed
}

// DepartedPosition is position for the join of a transferred member. The room no
// longer knows when that has joined, so it reports all messages that may have been
// for it as lost.
func (o *Output) DepartedPosition(a *peer.Attach) wire.Attach {
	at := wire.Attach{How: wire.HowJoined, Seq: o.env.Seq}
	mayHaveMissed := o.log.Floor() > 0 || o.log.Addressed(a.Member, 0) > 0
	if a.Seat.Has(peer.SeatRepeated) && mayHaveMissed {
		at.From, at.To = 1, o.env.Seq
	}
	return at
}

package actor

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// position determines where the member's output resumes, and counts the
// messages to resend.
func (r *Room) position(m *member, a peer.Attach) (at wire.Attach, missed int) {
	if a.Seat.Has(peer.SeatTake) { // like a reloaded page, it starts from the current state
		a.Why = peer.WhyResume
	}
	at.Seq = r.seq
	switch {
	case a.Why == peer.WhyJoin, a.At == (wire.Position{}) && r.IsNewcomer(m.id):
		// Join has run, but the client has seen nothing: the response was lost, or a transfer is arriving.
		if at.How = wire.HowJoined; m.joined >= r.out.log.Floor() {
			at.Seq, missed = m.joined, r.out.log.Addressed(m.id, m.joined)
		} else if m.count() > 0 {
			at.From, at.To = m.joined+1, r.seq
		}
	case a.At == (wire.Position{}): // the client has restarted or missed something, and has nothing to rewind
		at.How = wire.HowGap
	case !r.descends(a.At) && r.origin.followsCleanStop() && a.At.Epoch == r.base.Epoch && a.At.Seq <= r.base.Seq:
		at.How = wire.HowGap // nothing was undone, but the resume log is gone
		if missed := max(a.At.Seq, m.joined) + 1; missed <= r.base.Seq {
			at.From, at.To = missed, r.base.Seq
		}
	case !r.descends(a.At):
		at.How = wire.HowRewound
		at.From, at.To = r.undone(a.At)
	case a.At.Seq > r.seq:
		at.How = wire.HowGap
	case max(a.At.Seq, m.joined) < r.out.log.Floor():
		at.How = wire.HowGap
		at.From, at.To = max(a.At.Seq, m.joined)+1, r.seq
	default:
		at.How = wire.HowResumed
		at.Seq = max(a.At.Seq, m.joined)
		missed = r.out.log.Addressed(m.id, at.Seq)
		if a.Why == peer.WhyBehind { // resending everything would overload the client again, and Latest messages are not logged
			at = wire.Attach{How: wire.HowGap, Seq: r.seq}
			if missed > 0 {
				at.From, at.To = max(a.At.Seq, m.joined)+1, r.seq
			}
			missed = 0
		}
	}
	at.Count = m.count() - uint64(missed)
	return at, missed
}

// undone returns the range of messages that a client received and a restore
// undid, or 0, 0 if it is empty or unknown.
func (r *Room) undone(at wire.Position) (from, to wire.Seq) {
	for _, o := range r.lineage.past {
		if o.Epoch == at.Epoch && at.Seq > o.Seq {
			return o.Seq + 1, at.Seq
		}
	}
	if at.Epoch != r.base.Epoch || at.Seq <= r.base.Seq {
		return 0, 0
	}
	return r.base.Seq + 1, at.Seq
}

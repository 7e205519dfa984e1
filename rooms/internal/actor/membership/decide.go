package membership

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Facts is what a room knows about the member that an attach names.
type Facts struct {
	// The member's latest stay in the room. At most one of these is set.
	Member  *Member // it is in the room
	Seat    Number  // it has a reservation for this stay or a later one
	Removed bool    // its membership has ended here, and the room still knows why

	// Its earlier stays in the room.
	Redirect Number     // the stay elsewhere to which its client may not have followed yet
	LeftIn   wire.Epoch // the End.Epoch of the last one
	Past     bool       // the room remembers one, or a reservation that has expired

	// The room.
	Forgotten End    // covers the tokens of all past members that it no longer remembers
	First     Number // the lowest number of a stay that begins with a join
	InHistory bool   // the attach's position is in its history: no restore has undone it
	Restored  bool   // an earlier instance may have issued generations that this one does not know
}

// Member describes the connection that holds a member, or held it last.
type Member struct {
	Instance   wire.Instance
	Generation wire.Generation
	Proved     wire.Generation // the highest generation that its client is known to have received
	Newcomer   bool            // no client has followed its transfer, so Generation is the stay's first
	TakenOver  bool            // it has changed clients in this instance of the room
	InTransit  bool            // its transfer from this room has no outcome yet
	Elsewhere  bool            // another connection than that of the attach holds it now
	Played     bool            // an input of Instance has been applied
}

// Outcome is what a room does with an attach.
type Outcome uint8

// The outcomes. After the first three, the room or its handler may still reject the member.
const (
	Join      Outcome = iota + 1 // admit a new member
	Rejoin                       // repeat a join that a restore has undone
	Arrive                       // admit the member to its reserved seat
	Reconnect                    // give the member to this connection
	Redirect                     // send the client to the member's next room
	Confirm                      // ask whether the connection is still open: see peer.ConfirmResume
	Replaced                     // refuse: the member belongs to a newer connection
	Removed                      // refuse, with the reason for which the membership has ended
	Stale                        // refuse: the token's stay has ended
)

// Decision is the result of Decide.
type Decision struct {
	Outcome Outcome
	// Generation is the member's new generation if the connection gets the member.
	Generation wire.Generation
	// Proved is the new Member.Proved, for Reconnect.
	Proved wire.Generation
	// SameClient is set for Reconnect and Replaced if both connections belong to one
	// client. The room cannot know which of them it uses: see peer.ReplacedByItself.
	SameClient bool
}

// Decide decides an attach. It first finds the token's stay, and compares
// connections only if that is the current one.
func Decide(a *peer.Attach, f *Facts) Decision {
	if f.Member != nil && a.Seat.Has(peer.SeatTake) {
		return f.Member.take(a, f.Restored)
	}
	t := tokenOf(a)
	end, hasLatest := f.beforeLatest()
	earlier := !hasLatest || end.covers(t)
	joins := a.Why == peer.WhyJoin
	switch {
	case f.Redirect != 0 && earlier:
		return Decision{Outcome: Redirect}
	case f.Removed:
		return Decision{Outcome: Removed}
	case f.Member != nil && stream.NeedsConfirmation(*a, f.Member.Generation):
		return Decision{Outcome: Confirm}
	case f.Member != nil && earlier:
		return f.Member.refuse(a)
	case f.Member != nil && f.Member.isOtherAttempt(a):
		return f.Member.repeat(a, f.Member.Played || f.Member.Proved > 0)
	case f.Member != nil:
		return f.Member.reconnect(a, f.Restored)
	case f.Seat != 0 && !earlier && !joins:
		return Decision{Outcome: Arrive, Generation: NextGeneration(a)}
	case f.Seat != 0, f.Past:
		return Decision{Outcome: Stale}
	case joins:
		return Decision{Outcome: Join, Generation: max(a.Generation, f.First.FirstGeneration())}
	case f.InHistory, f.Forgotten.covers(t): // it has been a member, and has left too long ago to be remembered
		return Decision{Outcome: Stale}
	default:
		return Decision{Outcome: Rejoin, Generation: NextGeneration(a)}
	}
}

// beforeLatest returns the End of the stays before the member's latest one. It
// returns false if the room has no record of a latest stay.
func (f *Facts) beforeLatest() (End, bool) {
	end := End{Epoch: f.LeftIn}
	switch {
	case f.Member != nil && f.Member.Newcomer:
		end.Generation = f.Member.Generation - 1
	case f.Member != nil: // its client has proved the stay's first generation, so reconnect refuses lower ones
	case f.Seat != 0:
		end.Generation = f.Seat.FirstGeneration() - 1
	case f.Removed: // by invariant 2, the stay had a higher number than the redirect
		end.Generation = f.Redirect.FirstGeneration()
	default:
		return End{}, false
	}
	return end, true
}

// NextGeneration returns the generation of an attach that no other connection
// competes with. A resume is a new connection; any other attach continues one.
func NextGeneration(a *peer.Attach) wire.Generation {
	if a.Why == peer.WhyResume {
		return a.Generation + 1
	}
	return a.Generation
}

// LostGenerations is how many generations a member's first takeover skips in a
// restored room. The lost instance may have issued them to the replaced client,
// whose tokens would then be taken for the new one's.
const LostGenerations = 256

// reconnect decides between a connection of the current stay and the one that holds m.
func (m *Member) reconnect(a *peer.Attach, restored bool) Decision {
	sameClient := a.Instance == m.Instance
	behind := a.Generation < m.Generation
	// The room chooses the generation of a join, so a repeated one may be behind.
	repeatsJoin := a.Why == peer.WhyJoin && sameClient && m.Proved == 0
	// A replaced client cannot return, because the room has dropped its input counters.
	// It need not be behind if a lost instance has issued its token.
	heldBefore := !sameClient && a.At != (wire.Position{})
	wasReplaced := heldBefore && (behind || m.TakenOver)
	// The previous generation is always valid. An older one is until the client has used
	// a later one, because the response that carried the later one may have been lost.
	superseded := a.Generation+1 < m.Generation && a.Generation < m.Proved

	d := Decision{Outcome: Reconnect, Generation: max(m.Generation, a.Generation), Proved: m.Proved, SameClient: sameClient}
	resumes := a.Why == peer.WhyResume
	switch {
	case repeatsJoin:
	case wasReplaced, superseded, behind && !resumes:
		return m.refuse(a)
	case !resumes: // the gateway reattaches the connection that it has
	case sameClient:
		d.Generation++
		d.Proved = max(m.Proved, a.Generation)
	default: // the new client has no later token yet, whichever the previous one has used
		d.Generation++
		d.Proved = a.Generation
		if restored && !m.Newcomer && !m.TakenOver {
			d.Generation += m.skippable(LostGenerations)
		}
	}
	return d
}

// refuse keeps m with its holder. The holder's own client has a later token, with
// which it can resume. But a resume without a position may be from a new page that has
// reused the instance. That one would repeat its outdated token forever.
func (m *Member) refuse(a *peer.Attach) Decision {
	startsAnew := a.Why == peer.WhyResume && a.At == (wire.Position{})
	return Decision{Outcome: Replaced, SameClient: a.Instance == m.Instance && !startsAnew}
}

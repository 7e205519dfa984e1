package transfer

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// newcomer is a member that joined with an offer, and whose client has not
// followed yet. The source redirects the client only after it has stored the
// outcome, so the member's grace period starts when the source confirms that.
// It is part of the checkpoint format.
type newcomer struct {
	_           struct{} `cbor:",toarray"`
	ID          wire.MemberID
	From        wire.RoomID
	Incarnation wire.Incarnation // of From
	N           uint64           // of the offer's message
	Hold        time.Duration    // the source's Grace
	Until       int64            // in Unix nanoseconds; 0 until the source has confirmed
}

func (a *Incoming) newcomer(id wire.MemberID) int {
	return slices.IndexFunc(a.newcomers, func(n newcomer) bool { return n.ID == id })
}

// ForgetNewcomer reports whether the member was a newcomer.
func (a *Incoming) ForgetNewcomer(id wire.MemberID) bool {
	i := a.newcomer(id)
	if i >= 0 {
		a.newcomers = slices.Delete(a.newcomers, i, i+1)
	}
	return i >= 0
}

// AddNewcomer records that a member has joined with the offer in message n of the room from.
func (a *Incoming) AddNewcomer(id wire.MemberID, from mail.Address, n uint64, hold time.Duration) {
	a.Release(id)
	a.newcomers = append(a.newcomers, newcomer{ID: id, From: from.Room, Incarnation: from.Incarnation, N: n, Hold: hold})
}

// IsNewcomer reports whether a member has joined with an offer, and its client has not followed yet.
func (a *Incoming) IsNewcomer(id wire.MemberID) bool { return a.newcomer(id) >= 0 }

// AwaitsSource reports whether a member is a newcomer whose source has yet to confirm the outcome.
func (a *Incoming) AwaitsSource(id wire.MemberID) bool {
	i := a.newcomer(id)
	return i >= 0 && a.newcomers[i].Until == 0
}

// Newcomers returns their number.
func (a *Incoming) Newcomers() int { return len(a.newcomers) }

// RenewNewcomers restarts the grace periods of newcomers. If all is false, it
// starts only those that their sources have just confirmed.
func (a *Incoming) RenewNewcomers(now time.Time, all bool) {
	for i := range a.newcomers {
		n := &a.newcomers[i]
		if n.Until != 0 && !all || a.room.Unconfirmed(mail.Address{Room: n.From, Incarnation: n.Incarnation}, n.N) {
			continue
		}
		n.Until = now.Add(n.Hold).UnixNano()
		a.room.ExtendGrace(n.ID)
	}
}

// Awaits reports whether a member is a newcomer whose client still has time to follow.
func (a *Incoming) Awaits(now time.Time, id wire.MemberID) bool {
	i := a.newcomer(id)
	return i >= 0 && (a.newcomers[i].Until == 0 || a.newcomers[i].Until > now.UnixNano())
}

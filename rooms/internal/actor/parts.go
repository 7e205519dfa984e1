package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// part is a feature of a room. Its methods are all the points at which a feature
// takes part in the room's life, so that none can be forgotten. Except for restore
// and stored, they are called only for the parts that the room uses.
type part interface {
	// needs returns what the part requires of the host.
	needs() needs
	// next returns the room time at which the part must run again, or zero.
	next() time.Time

	// tick is called before timers and ticks run.
	tick()
	// flush ends a batch of events. It may call the handler.
	flush()
	// dispatch asks for the outside work that is due.
	dispatch(Outside)

	// forget drops what the part holds for a member that has been removed.
	forget(wire.MemberID)
	// disconnect is called when the connection w has closed without having a member,
	// or with a nil w when the whole port is gone.
	disconnect(p Port, w *peer.Who)
	// close is called when the room closes, while it still has its members.
	close()

	// markJournal is called before the host takes the journal's new entries. It
	// adds one that makes builds without the part reject the journal.
	markJournal()
	// save adds the part to a checkpoint, with the format that it requires.
	save(*saved)
	// restore loads what save has added. The members are restored, and the timers
	// and the handler's state are not.
	restore(*saved) error
	// stored is like needs, for a room that is not loaded. It must not use the room.
	stored(s *saved, journal [][]byte) needs
}

// eachPart calls f for the parts that the room uses, or for all of them. It is the
// only list of parts. A part may rely on those before it having had their turn.
func (r *Room) eachPart(all bool, f func(part)) {
	if all || r.dealsWithOutages() {
		f(outages{r})
	}
	if all || r.journaled != nil {
		f(journalPart{r})
	}
	if all || r.failed != nil {
		f(failedPart{r})
	}
	if all || r.share != nil {
		f(sharePart{r})
	}
	if all || r.feed != nil {
		f(spectatorPart{r})
	}
	if all || r.lag != nil {
		f(lagPart{r})
	}
	if all || r.transfers != &noTransfers {
		f(transferPart{r})
	}
	if all || r.admissions != nil {
		f(admissionPart{r})
	}
	if all || r.mail != nil {
		f(messagePart{r})
	}
	if all || r.tasks != nil {
		f(taskPart{r})
	}
	if all || r.alarms != nil {
		f(alarmPart{r})
	}
	if all || r.receipts != nil {
		f(receiptPart{r})
	}
	if all || r.runsUntil != 0 {
		f(lastingPart{r})
	}
}

// dealsWithOutages reports whether the room uses the part outages.
func (r *Room) dealsWithOutages() bool {
	hasHadOutage, expectsFollowers := r.outage != nil, !r.followUntil.IsZero()
	return r.cfg.HidesOutages || hasHadOutage || expectsFollowers
}

// The first argument of eachPart.
const allParts, usedParts = true, false

// partRoom is a room as the packages of its parts see it. Each has an interface
// of its own, which a type that embeds partRoom implements.
type partRoom struct{ *Room }

// Wall returns the time on the room's clock. Now may be behind it.
func (r partRoom) Wall() time.Time { return r.wall }

// Now is like Room.Now, but does not stand still.
func (r partRoom) Now() time.Time { return r.now.UTC() }

func (r partRoom) Closed() bool { return r.ending.on }

package actor

import "time"

// part is a feature of a room. Its methods are the duties whose omission would
// lose a write, or unload a room too early.
type part interface {
	// needs returns what the part requires of the host.
	needs() Needs
	// next returns the room time at which the part must run again, or zero.
	next() time.Time
	// markJournal is called before the host takes the journal's new entries. It
	// adds one that makes builds without the part reject the journal.
	markJournal()
}

// eachPart calls f for the parts that the room uses. It is the only list of them.
func (r *Room) eachPart(f func(part)) {
	if r.tasks != nil {
		f(taskPart{r})
	}
	if r.alarms != nil {
		f(alarmPart{r})
	}
	if r.mail != nil {
		f(r.mail)
	}
	if r.transfers != &noTransfers {
		f(transferPart{r})
	}
	if r.admissions != nil {
		f(admissionPart{r})
	}
	if r.receipts != nil {
		f(r.receipts)
	}
	if r.share != nil {
		f(sharePart{r})
	}
	if r.lag != nil {
		f(lagPart{r})
	}
	if r.feed != nil {
		f(spectatorPart{r})
	}
}

// partRoom is a room as the packages of its parts see it. Each has an interface
// of its own, which a type that embeds partRoom implements.
type partRoom struct{ *Room }

// Wall returns the time on the room's clock. Now may be behind it.
func (r partRoom) Wall() time.Time { return r.wall }

func (r partRoom) Closed() bool { return r.ending.on }

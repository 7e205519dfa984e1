package save

import "time"

const (
	// Gather is how long a checkpoint may wait to share a store call with other rooms. It is encoded that much early.
	Gather = 50 * time.Millisecond
	// journalPause is the minimum time between checkpoints for the journal.
	journalPause = 100 * time.Millisecond
	// earlyBytes limits a room's checkpoints for messages, in bytes per second.
	earlyBytes = 8 << 20
	// tickingPause is the time between such checkpoints in a room that ticks often, with the full Budget.
	tickingPause = 200 * time.Millisecond
)

// reason is why a checkpoint is written.
type reason uint8

// The reasons.
const (
	noReason   reason = iota // no checkpoint is wanted
	periodic                 // the room has changed, and its interval has passed
	awaited                  // something is confirmed only once it is stored, such as a kick or a step of a transfer
	forMail                  // messages between rooms leave, or are acknowledged, only once they are stored
	forJournal               // the journal is long, or cannot continue without a checkpoint
	retry                    // the store lacks the last one
	repeat                   // the store may lose the last one in a failover, and no other would follow
	afterStart               // the instance has started, and nothing has happened since

	// reasons is the number of reasons, including noReason.
	reasons
)

// String returns the reason as a metric's label.
func (r reason) String() string {
	return [reasons]string{"none", "periodic", "awaited", "messages", "journal", "retry", "repeat", "start"}[r]
}

// changes is how a room differs from its last checkpoint.
type changes uint8

// The kinds of changes.
const (
	unchanged   changes = iota
	onlyStarted         // at most by what its start has done, which the next start would do again
	changed
)

// waiter is what waits for a room's next checkpoint.
type waiter uint8

// The waiters, from the most patient to the least.
const (
	nobody            waiter = iota
	mailWaits                // only messages between rooms
	playerWaits              // such messages, and a player waits for their outcome
	confirmationWaits        // anything else
)

// journalNeed is how much a room's journal needs a checkpoint.
type journalNeed uint8

// The needs of a journal.
const (
	notNeeded  journalNeed = iota // or the room has no journal
	neededSoon                    // the journal is long, or takes no entries before a checkpoint
	neededNow                     // the room is paused until then
)

// facts describes a room at one moment.
type facts struct {
	Changes changes
	Waiter  waiter
	Journal journalNeed
	// TicksOften means that the state changes all the time, and so may the messages that the room sends.
	TicksOften bool
	// Repeats means that the room counts as changed only so that its last checkpoint is written again.
	Repeats bool
	// Blocked means that something must precede the next checkpoint. Whatever that is wakes the room when it is done.
	Blocked bool
	// Interval is the kind's checkpoint interval.
	Interval time.Duration
	// NextTick is set if the room has just ticked, and prefers to save with its ticks.
	NextTick time.Time
}

// Wanted reports whether there is something to save, and no checkpoint in flight. If not, the other facts do not matter.
func (s *schedule) Wanted(c changes, j journalNeed) bool {
	if s.inFlight != noReason {
		return false
	}
	return s.backlog != upToDate || c != unchanged || j != notNeeded
}

// Next returns the time of the next checkpoint and its reason, or the zero time and noReason. The time is never before now.
func (s *schedule) Next(now time.Time, f facts, b Budget) (at time.Time, why reason) {
	if f.Blocked || !s.Wanted(f.Changes, f.Journal) {
		return time.Time{}, noReason
	}
	at, why = s.deadline(now, f)
	if early, reason := s.forMessages(f, b); reason != noReason && why != retry && !early.After(at) {
		at, why = early, reason
	}
	// Saving with the last tick before the deadline needs no wake-up, and finds the state in the CPU's cache.
	withTick := gathers(f.Interval) && !at.After(f.NextTick)
	if withTick || at.Before(now) {
		at = now
	}
	return at, why
}

// deadline returns when and why the room must be saved, apart from its messages. The first case that applies decides.
func (s *schedule) deadline(now time.Time, f facts) (time.Time, reason) {
	switch {
	case s.backlog != upToDate:
		return s.due, retry
	case f.Waiter == confirmationWaits:
		return now, awaited
	case f.Journal == neededNow:
		return now, forJournal
	case f.Journal == neededSoon:
		return s.encoded.Add(journalPause), forJournal
	case f.Repeats:
		return now, repeat
	case s.Postponed(f.Changes):
		return s.unchangedDue, afterStart
	case f.Changes == onlyStarted:
		return s.due, afterStart
	}
	return s.due, periodic
}

// forMessages returns when and why the room is saved for its messages, or noReason if none wait. It saves early for them, but not
// so often that it would do little else.
func (s *schedule) forMessages(f facts, b Budget) (time.Time, reason) {
	pause := time.Duration(s.bytes) * time.Second / earlyBytes
	switch {
	case f.Waiter == playerWaits:
		return s.encoded.Add(pause), awaited
	case f.Waiter != mailWaits:
		return time.Time{}, noReason
	case f.TicksOften && s.lastWaiter == mailWaits:
		pause = max(pause, b.Stretch(tickingPause))
	}
	return s.encoded.Add(pause), forMail
}

// MayGather reports whether a checkpoint with this reason may wait for up to Gather.
func (f facts) MayGather(why reason) bool {
	return why != retry && f.Waiter == nobody && gathers(f.Interval)
}

// gathers reports whether checkpoints are infrequent enough to be batched.
func gathers(interval time.Duration) bool { return interval >= 20*Gather }

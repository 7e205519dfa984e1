package saving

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

// Reason is why a checkpoint is written.
type Reason uint8

// The reasons.
const (
	None     Reason = iota // no checkpoint is wanted
	Periodic               // the room has changed, and its interval has passed
	Awaited                // something is confirmed only once it is stored, such as a kick or a step of a transfer
	Messages               // messages between rooms leave, or are acknowledged, only once they are stored
	Journal                // the journal is long, or cannot continue without a checkpoint
	Retry                  // the store lacks the last one
	Repeat                 // the store may lose the last one in a failover, and no other would follow
	Start                  // the instance has started, and nothing has happened since

	// Reasons is the number of reasons, including None.
	Reasons
)

// String returns the reason as a metric's label.
func (r Reason) String() string {
	return [Reasons]string{"none", "periodic", "awaited", "messages", "journal", "retry", "repeat", "start"}[r]
}

// Changes is how a room differs from its last checkpoint.
type Changes uint8

// The kinds of changes.
const (
	Unchanged Changes = iota
	Started           // at most by what its start has done, which the next start would do again
	Changed
)

// Waiter is what waits for a room's next checkpoint.
type Waiter uint8

// The waiters, from the most patient to the least.
const (
	Nobody       Waiter = iota
	Mail                // only messages between rooms
	Player              // such messages, and a player waits for their outcome
	Confirmation        // anything else
)

// JournalNeed is how much a room's journal needs a checkpoint.
type JournalNeed uint8

// The needs of a journal.
const (
	NotNeeded  JournalNeed = iota // or the room has no journal
	NeededSoon                    // the journal is long, or takes no entries before a checkpoint
	NeededNow                     // the room is paused until then
)

// Facts describes a room at one moment.
type Facts struct {
	Changes Changes
	Waiter  Waiter
	Journal JournalNeed
	// TicksOften means that the state changes all the time, and so may the messages that the room sends.
	TicksOften bool
	// Repeats means that the room counts as Changed only so that its last checkpoint is written again.
	Repeats bool
	// Blocked means that something must precede the next checkpoint. Whatever that is wakes the room when it is done.
	Blocked bool
	// Interval is the kind's checkpoint interval.
	Interval time.Duration
	// NextTick is set if the room has just ticked, and prefers to save with its ticks.
	NextTick time.Time
}

// Wanted reports whether there is something to save, and no checkpoint in flight. If not, the other facts do not matter.
func (s *Schedule) Wanted(c Changes, j JournalNeed) bool {
	if s.inFlight != None {
		return false
	}
	return s.backlog != upToDate || c != Unchanged || j != NotNeeded
}

// Next returns the time of the next checkpoint and its reason, or the zero time and None. The time is never before now.
func (s *Schedule) Next(now time.Time, f Facts, b Budget) (at time.Time, why Reason) {
	if f.Blocked || !s.Wanted(f.Changes, f.Journal) {
		return time.Time{}, None
	}
	at, why = s.deadline(now, f)
	if early, reason := s.forMessages(f, b); reason != None && why != Retry && !early.After(at) {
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
func (s *Schedule) deadline(now time.Time, f Facts) (time.Time, Reason) {
	switch {
	case s.backlog != upToDate:
		return s.due, Retry
	case f.Waiter == Confirmation:
		return now, Awaited
	case f.Journal == NeededNow:
		return now, Journal
	case f.Journal == NeededSoon:
		return s.encoded.Add(journalPause), Journal
	case f.Repeats:
		return now, Repeat
	case s.Postponed(f.Changes):
		return s.unchangedDue, Start
	case f.Changes == Started:
		return s.due, Start
	}
	return s.due, Periodic
}

// forMessages returns when and why the room is saved for its messages, or None if none wait. It saves early for them, but not
// so often that it would do little else.
func (s *Schedule) forMessages(f Facts, b Budget) (time.Time, Reason) {
	pause := time.Duration(s.bytes) * time.Second / earlyBytes
	switch {
	case f.Waiter == Player:
		return s.encoded.Add(pause), Awaited
	case f.Waiter != Mail:
		return time.Time{}, None
	case f.TicksOften && s.lastWaiter == Mail:
		pause = max(pause, b.Stretch(tickingPause))
	}
	return s.encoded.Add(pause), Messages
}

// MayGather reports whether a checkpoint with this reason may wait for up to Gather.
func (f Facts) MayGather(why Reason) bool {
	return why != Retry && f.Waiter == Nobody && gathers(f.Interval)
}

// gathers reports whether checkpoints are infrequent enough to be batched.
func gathers(interval time.Duration) bool { return interval >= 20*Gather }

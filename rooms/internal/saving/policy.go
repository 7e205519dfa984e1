package saving

import "time"

const (
	// Gather is how long a checkpoint may wait to share a store call with other rooms. It is encoded that much early.
	Gather = 50 * time.Millisecond
	// journalPause is the minimum time between checkpoints for the journal.
	journalPause = 100 * time.Millisecond
	// earlyBytes limits a room's checkpoints for messages, in bytes per second.
	earlyBytes = 8 << 20
	// latePause replaces Budget.EarlyPause in a room whose ticks are late, so that its host catches up sooner.
	latePause = time.Second
)

// Reason is why a checkpoint is written.
type Reason uint8

// The reasons.
const (
	None     Reason = iota // no checkpoint is wanted
	Periodic               // the room has changed, and its interval has passed
	Awaited                // something is confirmed only once it is stored, such as a kick or a Durable callback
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

// The waiters.
const (
	Nobody       Waiter = iota
	Mail                // only messages between rooms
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

// Pace is how a room ticks.
type Pace uint8

// The paces.
const (
	Calm     Pace = iota // rarely or never
	Frequent             // often, so its state changes all the time, and so may the messages that it sends
	Late                 // often, and its crowded host has not kept up
)

// Facts describes a room at one moment.
type Facts struct {
	Changes Changes
	Waiter  Waiter
	Journal JournalNeed
	Pace    Pace
	// Repeats means that the room counts as Changed only so that its last checkpoint is written again.
	Repeats bool
	// Blocked means that something must precede the next checkpoint. Whatever that is wakes the room when it is done.
	Blocked bool
	// Interval is the kind's checkpoint interval.
	Interval time.Duration
	// NextTick is set if the room has just ticked, and prefers to save with its ticks.
	NextTick time.Time
}

// Budget is how often a host can afford the checkpoints whose time no guarantee sets.
type Budget struct {
	// EarlyPause is the time between checkpoints for messages in a room that ticks often.
	EarlyPause time.Duration
	// JournalInterval is the time between the periodic checkpoints of a journaled room without ticks.
	JournalInterval time.Duration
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
	if f.Waiter == Mail && why != Retry {
		if early := s.encoded.Add(s.mailPause(f.Pace, b)); early.Before(at) {
			at, why = early, Messages
		}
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

// mailPause returns the time from the last checkpoint to one for messages. A room saves early for them, but not so often
// that it would do little else.
func (s *Schedule) mailPause(p Pace, b Budget) time.Duration {
	pause := time.Duration(s.bytes) * time.Second / earlyBytes
	switch {
	case p == Late:
		return max(pause, latePause)
	case p == Frequent && s.lastWaiter == Mail:
		return max(pause, b.EarlyPause)
	}
	return pause
}

// Unhurried reports whether nothing waits for a checkpoint with this reason.
func (f Facts) Unhurried(why Reason) bool { return why != Retry && f.Waiter == Nobody }

// MayGather reports whether a checkpoint with this reason may wait for up to Gather.
func (f Facts) MayGather(why Reason) bool { return f.Unhurried(why) && gathers(f.Interval) }

// gathers reports whether checkpoints are infrequent enough to be batched.
func gathers(interval time.Duration) bool { return interval >= 20*Gather }

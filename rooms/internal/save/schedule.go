package save

import (
	"math"
	"time"
)

const (
	// failedRetry is the minimum delay after a checkpoint that the host's writer did not take.
	failedRetry = time.Second
	// rejectedRetry is the minimum delay after a rejected checkpoint, by when the state may have become acceptable.
	rejectedRetry = 10 * time.Second
)

// backlog is what earlier checkpoints have left undone. Only a stored checkpoint lowers it.
type backlog uint8

const (
	upToDate backlog = iota // the store lacks at most what has changed since the last checkpoint
	missing                 // it lacks more than that
	rejected                // and the state itself was the reason
)

// schedule decides when a room writes its next checkpoint, and why. It has no clock and does no I/O. It remembers the
// room's earlier checkpoints, and Next combines that with the facts of the room and the [Budget] of its host. These
// invariants hold:
//
//  1. At most one scheduled checkpoint is in flight.
//  2. A room with something to save has a checkpoint in flight or scheduled, unless it is facts.Blocked.
//  3. A checkpoint that was not stored is followed by another, even if the room does not change again.
//  4. That retry waits for its time however urgent the room is, so that a failing store is not flooded. Only SetDue
//     moves it.
type schedule struct {
	due time.Time // of the next periodic checkpoint or retry
	// unchangedDue replaces due while the room is as the store had it at the start. It is zero after the first checkpoint.
	unchangedDue time.Time
	encoded      time.Time // when the last checkpoint was
	bytes        int32     // of the room in it

	inFlight reason // noReason if no checkpoint is
	backlog  backlog
	// lastWaiter is who waited for the last checkpoint. Those for a player or a confirmation are left out, so that they do not
	// interrupt the pacing of those for messages.
	lastWaiter waiter
}

// newSchedule returns the schedule of a room of the given size, whose first periodic checkpoint is due at the given time.
func newSchedule(due time.Time, bytes int) schedule { return schedule{due: due, bytes: clip(bytes)} }

func clip(bytes int) int32 { return int32(min(bytes, math.MaxInt32)) }

// SetDue moves the next periodic checkpoint or retry.
func (s *schedule) SetDue(at time.Time) { s.due = at }

// Postpone sets the time of the first checkpoint of a room that has started from the stored state. That checkpoint adds only
// the new epoch. If the room changes, it is saved within its interval as usual.
func (s *schedule) Postpone(until time.Time) { s.unchangedDue = until }

// Encoded records that the room was encoded for a checkpoint, scheduled or not, and begins the next interval.
func (s *schedule) Encoded(now time.Time, bytes int, interval time.Duration) {
	if gathers(interval) {
		interval -= Gather
	}
	s.encoded, s.bytes = now, clip(bytes)
	s.due, s.unchangedDue = now.Add(interval), time.Time{}
}

// Submitted records that a checkpoint is in flight, until Answered is called.
func (s *schedule) Submitted(why reason, w waiter) {
	s.inFlight = why
	if w < playerWaits {
		s.lastWaiter = w
	}
}

// Answered records that the checkpoint in flight has a result, and returns its reason. One of the next four methods follows.
func (s *schedule) Answered() (why reason) {
	why, s.inFlight = s.inFlight, noReason
	return why
}

// Stored records that the store has accepted the last checkpoint.
func (s *schedule) Stored() { s.backlog = upToDate }

// Missing records that the store lacks the room's state, whether or not the room changes again.
func (s *schedule) Missing() { s.backlog = max(s.backlog, missing) }

// Failed records that the last checkpoint could not be sent to the store.
func (s *schedule) Failed(now time.Time, interval time.Duration) {
	s.Missing()
	s.due = now.Add(max(interval, failedRetry))
}

// Rejected records that the room's state cannot be encoded, or that the store does not accept it.
func (s *schedule) Rejected(now time.Time, interval time.Duration) {
	s.backlog = rejected
	s.due = now.Add(max(interval, rejectedRetry))
}

// InFlight returns the reason for the checkpoint in flight, or noReason.
func (s *schedule) InFlight() reason { return s.inFlight }

// Settled reports whether the store has everything that was encoded.
func (s *schedule) Settled() bool { return s.inFlight == noReason && s.backlog == upToDate }

// IsRejected reports whether a checkpoint was rejected, and none has been stored since.
func (s *schedule) IsRejected() bool { return s.backlog == rejected }

// Postponed reports whether the time given to Postpone still applies to a room with the given changes.
func (s *schedule) Postponed(c changes) bool {
	return !s.unchangedDue.IsZero() && s.backlog == upToDate && c != changed
}

// EncodedAt returns when the last checkpoint was encoded.
func (s *schedule) EncodedAt() time.Time { return s.encoded }

// Bytes returns the size of the room in the last checkpoint.
func (s *schedule) Bytes() int { return int(s.bytes) }

// Package failed keeps the calls of a handler that have failed and that nobody would
// repeat, and schedules their retries.
//
// Which calls a [List] has follows from the room's events, so a replay gets the same.
// When they are due does not: each retry is an event of its own.
//
// A timer, a reply or a result that fails is kept for a retry. Each failure restarts the room. So if three new calls have
// failed within two minutes, further timers and results wait up to 30 s for their first try. If a retry never returns, the
// host exits only if it is using CPU time, or once 64 calls hang there.
//
// If another call keeps failing, such as Leave or Back, it stays skipped until another build runs the room.
package failed

import (
	"errors"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
)

// Limits of a List.
const (
	maxCalls = 1024
	// maxMessages, and half of maxBytes, is what failed messages may take. The room would stop for other calls that do not fit.
	maxMessages = 512
	maxBytes    = 512 << 10 // of the calls' arguments; beyond it replies wait, and other calls quarantine the room
)

const (
	minBackoff = time.Second      // before the first retry of a call; it grows fourfold
	MaxBackoff = 10 * time.Minute // between the retries of one call
	// maxPause limits the pause between the retries of different calls. Each failure restarts the room.
	maxPause = 30 * time.Second

	// After maxRecent new failures within recentFor, further calls are kept without a try; see Pacing.
	maxRecent = 3
	recentFor = 2 * time.Minute
)

// Call is a call that waits for a retry. It is part of the checkpoint format.
type Call struct {
	ID         uint64 `cbor:"1,keyasint"`
	Method     string `cbor:"2,keyasint"`
	Name       string `cbor:"3,keyasint,omitempty"` // of the timer or the task, or the other room
	Args       []byte `cbor:"4,keyasint,omitempty"`
	Since      int64  `cbor:"5,keyasint"` // in Unix nanoseconds, like Due
	Due        int64  `cbor:"6,keyasint"`
	Failures   int    `cbor:"7,keyasint,omitempty"` // 0 if it was kept without a try
	Attempt    uint64 `cbor:"8,keyasint,omitempty"` // changes with each failure and build
	Unreadable string `cbor:"9,keyasint,omitempty"` // why it waits for another build, if it does
	// Outcome is the error of a message. Another try might be unwanted by now, so such a call waits for an operator.
	Outcome string `cbor:"10,keyasint,omitempty"`

	kept commit.Promise // must be durable before a retry, which may fail
}

// Saved is a List in a checkpoint.
type Saved struct {
	Calls     []*Call `cbor:"1,keyasint,omitempty"`
	Build     string  `cbor:"2,keyasint,omitempty"` // that has set the due times
	Failures  int     `cbor:"3,keyasint,omitempty"` // consecutive, of any call
	NotBefore int64   `cbor:"4,keyasint,omitempty"`
	Recent    []int64 `cbor:"5,keyasint,omitempty"` // when the last calls were added that had failed
}

// List holds the failed calls of a room, oldest first. It is not safe for concurrent use.
type List struct {
	saved   Saved
	commit  *commit.Log
	settled commit.Promise // covers the last removal
}

// New returns a list that continues s, which may be nil. If another build has saved it,
// all calls are due, except those that wait for an operator.
func New(s *Saved, build string, log *commit.Log) (*List, error) {
	l := &List{commit: log}
	if s != nil {
		l.saved = *s
	}
	if slices.Contains(l.saved.Calls, nil) {
		return nil, errors.New("a failed call is missing")
	}
	if l.saved.Build != build {
		l.saved.Build = build
		l.saved.NotBefore, l.saved.Failures = 0, 0
		for _, c := range l.saved.Calls {
			c.Due, c.Unreadable = min(c.Due, c.Since), ""
			c.Attempt += xxhash.Sum64String(build)
		}
	}
	return l, nil
}

// Saved returns the list for a checkpoint, or nil if it no longer matters.
func (l *List) Saved(now time.Time) *Saved {
	if n := len(l.saved.Recent); len(l.saved.Calls) == 0 && (n == 0 || now.UnixNano()-l.saved.Recent[n-1] >= int64(recentFor)) {
		return nil
	}
	return &l.saved
}

// Pacing reports whether calls have failed so often of late that further ones must be kept
// without a try. Each failure restarts the room, and retries are paced. A nil List is not pacing.
func (l *List) Pacing(now time.Time) bool {
	return l != nil && len(l.saved.Recent) >= maxRecent && now.UnixNano()-l.saved.Recent[0] < int64(recentFor)
}

// Calls returns the calls, which must not be modified. A nil List has none.
func (l *List) Calls() []*Call {
	if l == nil {
		return nil
	}
	return l.saved.Calls
}

// Fits reports whether the list can take a call with so many bytes.
func (l *List) Fits(bytes int) bool {
	for _, c := range l.Calls() {
		bytes += len(c.Name) + len(c.Args)
	}
	return len(l.Calls()) < maxCalls && bytes <= maxBytes
}

// FitsMessage is Fits for a message that has failed.
func (l *List) FitsMessage(bytes int) bool {
	return len(l.Calls()) < maxMessages && l.Fits(bytes+maxBytes/2)
}

// Add adds a call, which has just failed or is kept without a try.
func (l *List) Add(now time.Time, c *Call, tried bool) {
	c.Since, c.Due, c.kept = now.UnixNano(), now.UnixNano(), l.commit.Unjournaled()
	if l.saved.Calls = append(l.saved.Calls, c); tried {
		l.saved.Recent = append(l.saved.Recent[max(0, len(l.saved.Recent)+1-maxRecent):], c.Since)
		l.Failed(now, c)
	}
}

// Amend replaces the arguments of a call with ones that this build reads. Its next retry waits until that is durable.
func (l *List) Amend(c *Call, args []byte) {
	c.Args, c.Unreadable, c.kept = args, "", l.commit.Unjournaled()
}

// Failed schedules the next retry of c.
func (l *List) Failed(now time.Time, c *Call) {
	c.Due = now.Add(backoff(c.Failures, MaxBackoff)).UnixNano()
	c.Failures, c.Attempt = c.Failures+1, c.Attempt+1
	l.Pause(now)
}

// Postpone schedules the next look at a call that this build cannot make. All such calls are due together.
func (l *List) Postpone(now time.Time, c *Call) {
	c.Due = now.Truncate(MaxBackoff).Add(MaxBackoff).UnixNano()
	l.commit.Unjournaled()
}

// Hold schedules another look soon, at a call for which the room may move to another build.
func (l *List) Hold(now time.Time, c *Call) {
	c.Due = now.Truncate(minBackoff).Add(minBackoff).UnixNano()
}

// Pause delays all retries after a failure.
func (l *List) Pause(now time.Time) {
	l.saved.NotBefore = now.Add(backoff(l.saved.Failures, maxPause)).UnixNano()
	l.saved.Failures++
	l.commit.Unjournaled()
}

func backoff(failures int, most time.Duration) time.Duration {
	return min(minBackoff<<(2*min(failures, 8)), most)
}

// Succeeded records that a retry has not failed.
func (l *List) Succeeded() { l.saved.Failures = 0 }

// Remove removes and returns the calls that match.
func (l *List) Remove(match func(*Call) bool) (removed []*Call) {
	l.saved.Calls = slices.DeleteFunc(l.saved.Calls, func(c *Call) bool {
		if match(c) {
			removed, l.settled = append(removed, c), l.commit.Journaled()
			return true
		}
		return false
	})
	return removed
}

// Retry makes the call with the given ID due, or all calls if id is 0.
func (l *List) Retry(id uint64) {
	l.saved.NotBefore, l.saved.Failures = 0, 0
	for _, c := range l.saved.Calls {
		if id == 0 || c.ID == id {
			c.Due, c.Outcome = min(c.Due, c.Since), ""
		}
	}
}

// Next returns the call to retry next and its time, or nil and zero.
func (l *List) Next() (next *Call, at time.Time) {
	for _, c := range l.saved.Calls {
		if c.Outcome == "" && l.commit.Durable(c.kept) && (next == nil || c.Due < next.Due) {
			next, at = c, l.saved.DueAt(c)
		}
	}
	return next, at
}

// Settled reports whether the store knows of all removals.
func (l *List) Settled() bool { return l.commit.Durable(l.settled) }

// DueAt returns when c is retried, or zero if it waits for an operator.
func (s *Saved) DueAt(c *Call) time.Time {
	if c.Outcome != "" {
		return time.Time{}
	}
	return time.Unix(0, max(c.Due, s.NotBefore))
}

// Earliest returns the time of the first retry, or zero if s is nil.
func (s *Saved) Earliest() (at time.Time) {
	if s == nil {
		return at
	}
	for _, c := range s.Calls {
		if c != nil {
			at = deadline.Earlier(at, s.DueAt(c))
		}
	}
	return at
}

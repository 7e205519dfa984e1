package poll

import (
	"slices"
	"time"
)

// The times at which deferred sockets are read.
const (
	// maxDeferral is the longest time between two reads, and so the most that any message is delayed.
	maxDeferral = 4 * time.Millisecond
	// lastCall is the time from the last read to a deadline, for passing its messages on.
	lastCall = 400 * time.Microsecond

	sameDeadline = 200 * time.Microsecond // deadlines closer than this count as one
	deadlineLife = 2 * time.Second        // since the last message that had it
	maxDeadlines = 32                     // beyond it, sockets are read immediately
)

// left returns the time until the next occurrence that is more than margin away, minus margin.
func (d *Deadline) left(now time.Time, margin time.Duration) time.Duration {
	return d.Every - (now.Sub(d.At.Add(-margin))%d.Every+d.Every)%d.Every
}

// schedule decides whether deferring sockets saves wake-ups, and when they are read.
type schedule struct {
	on        bool
	deadlines []heardDeadline
	from      time.Time
	messages  int // with a deadline, since from
}

type heardDeadline struct {
	Deadline
	heard time.Time
}

// add counts a message, and reports whether its socket should be deferred.
func (s *schedule) add(now time.Time, d Deadline) bool {
	s.measure(now)
	s.messages++
	for i := range s.deadlines {
		if known := &s.deadlines[i]; known.Every == d.Every && known.left(d.At, -sameDeadline) <= 2*sameDeadline {
			*known = heardDeadline{d, now}
			return s.on
		}
	}
	if len(s.deadlines) == maxDeadlines {
		return false
	}
	s.deadlines = append(s.deadlines, heardDeadline{d, now})
	return s.on
}

// measure updates on, by comparing the rate of messages with that of scheduled reads.
func (s *schedule) measure(now time.Time) {
	past := now.Sub(s.from)
	if past < measureInterval {
		return
	}
	s.deadlines = slices.DeleteFunc(s.deadlines, func(d heardDeadline) bool { return now.Sub(d.heard) > deadlineLife })
	reads := float64(past) / float64(maxDeferral)
	for _, d := range s.deadlines {
		reads += 1.5 * float64(past) / float64(d.Every) // two, of which one partly replaces a regular read
	}
	s.on = float64(s.messages) >= 1.5*reads || s.on && float64(s.messages) >= reads
	s.from, s.messages = now, 0
}

// next returns the time from a read at now to the next one.
func (s *schedule) next(now time.Time) time.Duration {
	wait := maxDeferral
	for i := range s.deadlines {
		d := &s.deadlines[i]
		wait = min(wait, d.left(now, d.Lead), d.left(now, lastCall))
	}
	return wait
}

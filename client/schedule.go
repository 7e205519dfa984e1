package client

import (
	"math"
	"time"
)

// The rules of "Searching for a path" and "Reconnect backoff" in docs/reference/protocol.md.
const (
	firstLateAfter    = 5 * time.Second         // it grows with each attempt
	searchLateAfter   = 3800 * time.Millisecond // TCP sends its third SYN after 3 s at the latest, and a handshake follows
	searchOpenTimeout = 10 * time.Second

	searchFor      = 50 * time.Second // by default, a seat is held for two heartbeats and the grace period
	maxSearchDelay = 2 * time.Second
	restartFor     = 3 * time.Second // for which the only gateway may refuse connections while it restarts
	restartDelay   = 150 * time.Millisecond

	freeRaces        = 2
	raceDelay        = 500 * time.Millisecond
	maxRaceDoublings = 4
	forgetRaceAfter  = 10 * time.Second
)

// schedule says when a client makes its next attempt to connect, and how long that may take. It backs off, except for a
// while after two events:
//
//   - The network has gone silent or has changed. The client then searches for a path with frequent attempts, because TCP
//     waits longer and longer between its own.
//   - The gateway has announced a restart.
type schedule struct {
	failures     int       // the step of the backoff
	searchBegan  time.Time // zero if the path is not suspected
	restartBegan time.Time
	refusedUntil time.Time // by a gateway's advice
	races        float64   // recentRaces at racedAt
	racedAt      time.Time
}

func (s *schedule) isSearching() bool  { return time.Since(s.searchBegan) < searchFor }
func (s *schedule) isRestarting() bool { return time.Since(s.restartBegan) < restartFor }

// reached records that a gateway has answered.
func (s *schedule) reached() { s.searchBegan = time.Time{} }

// raced records that a doubt has lasted long enough for an attempt.
func (s *schedule) raced() { s.races, s.racedAt = s.recentRaces()+1, time.Now() }

func (s *schedule) recentRaces() float64 {
	return max(0, s.races-float64(time.Since(s.racedAt))/float64(forgetRaceAfter))
}

// ended records the end of a connection that was welcomed. Its age counts from the start of its attempt, and it has
// delivered from its Welcome to its last message.
func (s *schedule) ended(age, delivered time.Duration) {
	switch {
	case age >= stableAfter:
		s.failures = 0
	case age >= usefulAfter:
		// One step remains, so that its jitter spreads the clients of a gateway that keeps closing them all.
		s.failures = min(s.failures, 1)
	}
	if delivered >= usefulAfter {
		s.races = 0
	}
}

// limits returns when an attempt that starts now is late, and when it times out.
func (s *schedule) limits() (lateAfter, timeout time.Duration) {
	if s.isSearching() {
		return searchLateAfter + spread(200*time.Millisecond), searchOpenTimeout
	}
	return firstLateAfter * time.Duration(1+s.failures), welcomeTimeout
}

// afterDoubt starts a search, and returns the delay of its first attempt. That grows if doubts are frequent.
func (s *schedule) afterDoubt() time.Duration {
	if s.searchBegan.IsZero() {
		s.searchBegan = time.Now()
	}
	excess := int(math.Ceil(s.recentRaces())) - freeRaces
	if excess < 0 {
		return 0
	}
	d := raceDelay << min(excess, maxRaceDoublings)
	return d + spread(d/4)
}

// afterLoss returns the delay after the end of a connection that has worked.
func (s *schedule) afterLoss() time.Duration {
	if s.failures == 0 {
		s.failures++
		return 0
	}
	return s.backOff()
}

// afterTimeout returns the delay after an attempt that got no answer.
func (s *schedule) afterTimeout() time.Duration {
	if s.isSearching() {
		return 0
	}
	return s.backOff()
}

// afterFailure returns the delay after an attempt that ended with an error.
func (s *schedule) afterFailure() time.Duration {
	if s.isRestarting() {
		return restartDelay + spread(restartDelay)
	}
	return s.backOff()
}

// afterAdvice adds jitter to a delay that a gateway has asked for, so that its clients do not return together.
func (s *schedule) afterAdvice(d time.Duration) time.Duration {
	s.failures++
	s.refusedUntil = time.Now().Add(d)
	return d + spread(backoffBase)
}

func (s *schedule) backOff() time.Duration {
	d := reconnect.Delay(s.failures)
	s.failures++
	if s.isSearching() {
		return d % maxSearchDelay
	}
	return d
}

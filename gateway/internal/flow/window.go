package flow

import (
	"math"
	"time"
)

const (
	// FirstWindow is the window of a download in bytes, a little more than TCP's initial window.
	FirstWindow = 4 * Fragment
	minWindow   = 256
	maxWindow   = 16 << 20

	// targetQueue is the delay that the window allows in the path's queue. It keeps the link busy while the gateway
	// fetches a fresh state.
	targetQueue = 200 * time.Millisecond

	roundTime     = time.Second      // the shortest period over which pongs are compared
	wideRounds    = 4                // calm rounds after which a path needs no window
	drainInterval = 15 * time.Second // between measurements of the empty path
)

// sample is what a pong tells.
type sample struct {
	roundTrip time.Duration
	inFlight  int64 // the bytes that arrived during the round trip
	acked     int64 // those of them that no earlier pong acknowledged
}

// window is a limit for unacknowledged output. It doubles in each round trip that finds no queue, and grows by half if a long
// path leaves that in doubt. After a round in which every pong found a queue, it becomes what the path delivers in a round trip and
// targetQueue.
type window struct {
	size  int32 // in bytes
	first int32 // the size at the last restart
	calm  uint8 // rounds in which the window never filled, since the last one with a queue

	// The current round.
	rate    int32         // the highest rate of delivery, in bytes per second
	fastest time.Duration // the shortest round trip
	began   time.Duration
}

// verdict is the result of a round.
type verdict uint8

const (
	undecided verdict = iota
	queued            // the path had a queue throughout the round
	wide              // it has had no lasting queue for wideRounds
)

// step returns the bytes between two marks.
func (w *window) step() int { return int(w.size / 4) }

func (w *window) set(size int64) { w.size = int32(min(max(size, minWindow), maxWindow)) }

func (w *window) grow(n int64) { w.set(int64(w.size) + n) }

// fit sets the size from the round's rate.
func (w *window) fit(base time.Duration) {
	w.set(int64(w.rate) * (base + targetQueue).Milliseconds() / 1000)
}

func (w *window) beginRound(now time.Duration) { w.rate, w.fastest, w.began = 0, math.MaxInt64, now }

// restart sets the size from the samples so far, and forgets them.
func (w *window) restart(now, base time.Duration) {
	if w.rate > 0 {
		w.fit(base)
	}
	w.set(int64(w.size))
	w.first, w.calm = w.size, 0
	w.beginRound(now)
}

func (w *window) observe(s sample) {
	w.rate, w.fastest = max(w.rate, perSecond(s.inFlight, s.roundTrip)), min(w.fastest, s.roundTrip)
}

// follow adapts the size to a sample that has been observed. base is the round trip of the empty path, and fullAt is
// when the window last became full.
func (w *window) follow(now, base, fullAt time.Duration, s sample) verdict {
	prompt := base + max(targetQueue/2, base/3) // a long round trip is mostly the queue of others, which varies
	switch inUse := s.inFlight >= int64(w.step()); {
	case inUse && s.roundTrip < base+targetQueue/2:
		w.grow(s.acked)
	case inUse && s.roundTrip < prompt: // the queue may be the window's own, which doubling would overfill for seconds
		w.grow(s.acked / 2)
	}
	if now-w.began < max(roundTime, 2*base) {
		return undecided
	}
	defer w.beginRound(now)
	if w.fastest >= prompt {
		w.fit(base)
		w.calm = 0
		return queued
	}
	if fullAt < w.began { // otherwise the window may be all that prevents a queue
		w.calm++
	}
	if w.calm >= wideRounds {
		return wide
	}
	return undecided
}

func perSecond(bytes int64, d time.Duration) int32 {
	return int32(min(bytes*1000/d.Milliseconds(), math.MaxInt32))
}

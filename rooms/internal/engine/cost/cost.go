// Package cost sums up the time that a room's recent steps have taken, and their output.
//
// A [Window] has two buckets, and reports one to two [Span]s. A bucket ends only with a step, so a long step never counts
// against a short time. All times are offsets from one origin, which the caller chooses.
package cost

import "time"

// Span is the least length of a bucket.
const Span = 5 * time.Second

// Sums are those of one step or of several. Times are in seconds.
type Sums struct {
	Busy, Code     float32 // the time of the steps, and the part of it in the game's code
	Lag, OwnLag    float32 // squares of the steps' delays: with and without the wait for a CPU
	Sent           float32 // bytes
	Ticks, Skipped float32
}

func (s *Sums) add(o *Sums) {
	s.Busy += o.Busy
	s.Code += o.Code
	s.Lag += o.Lag
	s.OwnLag += o.OwnLag
	s.Sent += o.Sent
	s.Ticks += o.Ticks
	s.Skipped += o.Skipped
}

// Recent is what a room has cost in the last Seconds, which are at least 1.
type Recent struct {
	Sums
	Seconds float64
}

// Window holds the sums of recent steps. The zero value has none.
type Window struct {
	since    time.Duration // start of the bucket now
	ended    time.Duration // end of the last step
	wasSpan  time.Duration
	now, was Sums
	running  bool
}

// Add adds a step, and reports whether a new bucket begins with its end.
func (w *Window) Add(start, end time.Duration, step *Sums) (turned bool) {
	if !w.running || start-w.ended >= 2*Span {
		*w = Window{running: true, since: start}
	}
	w.ended = end
	w.now.add(step)
	if span := end - w.since; span >= Span {
		w.since, w.wasSpan, w.now, w.was = end, span, Sums{}, w.now
	}
	return w.since == end
}

// Ended returns when the last step has ended.
func (w *Window) Ended() time.Duration { return w.ended }

// Recent returns the recent sums. inStep says that a step is in progress, which they do not include yet.
func (w *Window) Recent(now time.Duration, inStep bool) Recent {
	if !w.running || now-w.ended >= 2*Span {
		return Recent{Seconds: 1}
	}
	if inStep {
		now = w.ended
	}
	sums, span := w.now, now-w.since
	if span < Span {
		sums.add(&w.was)
		span += w.wasSpan
	}
	return Recent{sums, max(span, time.Second).Seconds()}
}

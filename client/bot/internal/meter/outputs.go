package meter

import (
	"slices"
	"time"
)

// frame has the times of a state, a message or an ack, by the bot's clock.
type frame struct {
	arrived time.Time
	// made is when the frame would have arrived without lag. It orders frames as the room saw them, and is the same
	// for all members. Only a state tells its lag, and shares it with the frames of its step.
	made time.Time
}

const (
	maxOutputs   = 256         // within one window; dropping the oldest can only raise a latency
	maxStateHold = time.Second // at the lowest rooms.Kind.ShareRate
)

// outputs holds the states and messages that a member has received lately.
type outputs struct {
	recent []frame // oldest first: those of the last maxWindow, and one more
	state  frame   // the last one, or zero

	intervals [16]time.Duration // between states; a ring
	counted   int
}

// addState records a state that arrived lag later than the room's fastest.
func (o *outputs) addState(arrived time.Time, lag time.Duration) {
	// Versions are rounded down, and have no monotonic clock reading.
	f := frame{arrived: arrived, made: arrived.Round(0).Add(resolution - lag)}
	if !o.state.made.IsZero() {
		o.intervals[o.counted%len(o.intervals)] = f.made.Sub(o.state.made)
		o.counted++
	}
	o.state = f
	o.add(f)
}

func (o *outputs) add(f frame) {
	for len(o.recent) >= maxOutputs || (len(o.recent) > 1 && f.made.Sub(o.recent[1].made) > maxWindow) {
		o.recent = slices.Delete(o.recent, 0, 1)
	}
	o.recent = append(o.recent, f)
}

// frameAt returns the times of a message or an ack.
func (o *outputs) frameAt(arrived time.Time) frame {
	if arrived.Sub(o.state.arrived) <= sameStep {
		return frame{arrived: arrived, made: o.state.made}
	}
	return frame{arrived: arrived, made: arrived}
}

// stateHold returns how long the room may keep a change to itself: the usual interval between its states. That is the
// lower quartile, because idle periods lengthen many intervals, and messages shorten some.
func (o *outputs) stateHold() time.Duration {
	if o.counted == 0 {
		return ackHold
	}
	all := o.intervals
	sorted := all[:min(o.counted, len(all))]
	slices.Sort(sorted)
	return min(sorted[len(sorted)/4], maxStateHold)
}

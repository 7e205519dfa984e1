package bot

import (
	"time"

	"github.com/limpet-games/limpet/wire"
)

// No frame identifies the first state that reflects an input. But a room sends acks directly after a state, a few times
// per second. So that state is taken to be the first one after the last ack that did not cover the input, and at least
// one network round trip after the input. If there is no such state, the input changed nothing, and the ack is its
// response.

// watch measures how long a member's inputs take to appear in the shared state.
type watch struct {
	inputs []sentInput // not acknowledged yet
	states []time.Time // arrival times since the last ack
	state  time.Time   // arrival time of the last state
}

type sentInput struct {
	n  wire.Input
	at time.Time
}

// maxWatched is the maximum number of inputs, and of states, that a bot tracks. During a long silence it keeps the
// earliest.
const maxWatched = 256

// sent records an input.
func (w *watch) sent(n wire.Input, now time.Time) {
	if len(w.inputs) < maxWatched {
		w.inputs = append(w.inputs, sentInput{n, now})
	}
}

// gotState records a state, and returns the time since the previous one, or 0.
func (w *watch) gotState(now time.Time) (gap time.Duration) {
	if len(w.inputs) > 0 && len(w.states) < maxWatched {
		w.states = append(w.states, now)
	}
	if !w.state.IsZero() {
		gap = max(1, now.Sub(w.state)) // states may arrive together
	}
	w.state = now
	return gap
}

// acked calls took with the latency of each acknowledged input. No response can arrive sooner than least.
func (w *watch) acked(applied wire.Input, now time.Time, least time.Duration, took func(time.Duration)) {
	left := w.inputs[:0]
	for _, in := range w.inputs {
		if in.n > applied {
			left = append(left, in)
			continue
		}
		shown := now
		for _, state := range w.states {
			if state.Sub(in.at) >= least {
				shown = state
				break
			}
		}
		took(shown.Sub(in.at))
	}
	w.inputs, w.states = left, w.states[:0]
}

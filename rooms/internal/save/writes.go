package save

import "time"

const (
	// restFactor gives the results of a journal at most a quarter of their room's time.
	restFactor = 3
	// A rest below minRest is not worth a timer. maxRest stays well within the ticks that a room has reserved.
	minRest, maxRest = time.Millisecond, 100 * time.Millisecond
)

// writes spaces the journal writes of a room whose results are expensive, so that several events share one. Times are
// relative to any fixed point.
type writes struct {
	took time.Duration // to make the last result
	next time.Duration
}

// Next returns when the next write may begin.
func (w *writes) Next() time.Duration { return w.next }

// Made notes how long a result took. It judges by the faster of the last two, because a stall can prolong either.
func (w *writes) Made(began, ended time.Duration) {
	rest := restFactor * min(w.took, ended-began)
	w.took = ended - began
	if rest >= minRest {
		w.next = ended + min(rest, maxRest)
	}
}

package meter

import (
	"time"

	"github.com/limpet-games/limpet/wire"
)

// ack is an ack of the inputs up to applied.
type ack struct {
	frame
	applied  wire.Input
	previous time.Time // of the room's flush before it, or zero
}

// accompanies reports whether the room sent an output in the same step as the ack.
func (a *ack) accompanies(out frame) bool { return a.made.Sub(out.made) <= sameStep }

// window returns what the package's rules prove about an input that a is the first to acknowledge.
func (a *ack) window(sent time.Time, before []frame) window {
	missed := later(sent.Add(-time.Nanosecond), a.previous) // a coarse clock may give the response an age of 0
	for _, out := range before {
		wouldHaveAcked := out.made.Sub(a.previous) >= ackHold
		if wouldHaveAcked && !a.accompanies(out) {
			missed = later(missed, out.made)
		}
	}
	return window{missed: missed.Sub(sent), applied: a.made.Sub(sent)}
}

// response returns the first of the outputs before a that reflects an input, if there is one. It adds the input to p.
func (a *ack) response(sent time.Time, before []frame, p *precedents) (frame, bool) {
	w := a.window(sent, before)
	defer p.add(w)
	hasCertain := len(before) > 0 && a.accompanies(before[len(before)-1])
	for _, out := range before {
		age := out.made.Sub(sent)
		switch {
		case out.arrived.Before(sent):
		case a.accompanies(out):
			return out, true
		case age <= w.missed || age <= w.applied-maxWindow:
		default:
			// Without a precedent, prefer the output that is certain. A room that has none responds to inputs as they
			// come, and no ack is ever faster than such a response.
			if v := p.judge(w, age); v == reflects || (v == unknown && !hasCertain) {
				return out, true
			}
		}
	}
	return frame{}, false
}

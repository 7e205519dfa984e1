package actor

import "bytes"

// A journaled room shows nothing that it cannot save. If an action has made its state too large, or impossible to encode,
// the room would therefore stand still for good. Instead that action fails like one that has panicked, and the room starts
// again from the store, which has all that anybody has seen.

// Cause is the first action of a Write. The zero value stands for a Write without actions.
//
// If a later action of the same Write is to blame, the next instance fails again, until that action is the first.
type Cause struct {
	action action
	poison Poison
}

// IsZero reports whether c is no action.
func (c *Cause) IsZero() bool { return c.action.kind == noAction }

// currentCause returns the current or last call of the handler, and its action if it has one.
func (r *Room) currentCause() Cause {
	if !r.blamed {
		return Cause{}
	}
	a := r.cfg.actions.current
	if a.kind == offerAction { // a cooldown needs its members
		a.data = bytes.Clone(a.data)
	} else if a.kind != noAction {
		a.typ, a.data = r.typeOf(a), nil
	}
	return Cause{a, r.blame}
}

// noteCause is called at the end of an action.
func (r *Room) noteCause() {
	if s := r.recorder(); s != nil && s.cause.IsZero() {
		s.cause = r.currentCause()
	}
}

// Fail makes err the room's Failure, as if c had panicked.
func (r *Room) Fail(c Cause, err error) {
	if r.failure == nil {
		r.failure, r.cfg.actions.current = err, c.action
		r.blame, r.blamed, r.settles = c.poison, true, false
	}
}

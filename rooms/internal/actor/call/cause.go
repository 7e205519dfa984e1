package call

import (
	"bytes"

	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
)

// A journaled room shows nothing that it cannot save. If an action has made its state too large, or impossible to encode,
// the room would therefore stand still for good. Instead that action fails like one that has panicked, and the room starts
// again from the store, which has all that anybody has seen.

// Cause is the first action of a journal write. The zero value stands for a write without actions.
//
// If a later action of the same write is to blame, the next instance fails again, until that action is the first.
type Cause struct {
	action Action
	poison poison.ID
}

// IsZero reports whether c is no action.
func (c *Cause) IsZero() bool { return c.action.Kind == noAction }

// Cause returns the current or last call of the handler, and its action if it has one.
func (c *Caller) Cause() Cause {
	if c.blame == blameless {
		return Cause{}
	}
	a := c.action
	if a.Kind == OfferAction { // a cooldown needs its members
		a.Data = bytes.Clone(a.Data)
	} else if a.Kind != noAction {
		a.typ, a.Data = c.typeOf(a), nil
	}
	return Cause{a, c.poisoned}
}

// Fail makes err the room's failure, as if cause had panicked.
func (c *Caller) Fail(cause Cause, err error) {
	if c.env.Failure == nil {
		c.env.Failure, c.action = err, cause.action
		c.Blame(cause.poison)
	}
}

// CallFor runs f as a call of the handler whose failure counts as that of cause.
func (c *Caller) CallFor(cause *Cause, f func()) {
	c.BeginAction(cause.action)
	func() {
		c.Enter(cause.poison)
		defer c.Guard()
		f()
	}()
	c.EndAction()
}

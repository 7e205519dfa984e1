package call

import (
	"errors"

	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
)

// A room without durability has no earlier state to return to, and its clients keep no inputs. A failure would end it. So
// after a panic in a call for a member, a message or a command, it continues with whatever that call has changed.

// Survivor is told of each such panic, with the result of Caller.Sender.
type Survivor func(p *panics.Error, sender string)

// ErrPanicked takes the place of the result of such a call.
var ErrPanicked = errors.New("the room's handler failed on this action")

// survive recovers from a panic if Config.Survived is set, and then sets *err unless err is nil. It must be deferred
// directly, and run before guard. It also stops the panic of a nested call, which would interrupt the room's own code.
func (c *Caller) survive(err *error) {
	if c.survived == nil {
		return
	}
	v := recover()
	if v == nil {
		return
	}
	c.notePanic()
	c.survived(panics.New(v), c.Sender())
	if err != nil {
		*err = ErrPanicked
	}
	if c.InAction() {
		if c.cooldowns == nil {
			c.cooldowns = cooldown.NewTable()
		}
		c.AddCooldown(c.cooldowns, false)
		c.action = Action{}
	}
}

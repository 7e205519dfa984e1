package socket

import (
	"time"

	"github.com/limpet-games/limpet/gateway/internal/poll"
)

// A connection that sends only messages with a deadline is read on its loop's schedule, so that one wake-up serves many.
// Only the connection's reader may call these methods.

// ReadBy notes that the client has sent a message with a deadline.
func (c *Conn) ReadBy(now time.Time, d poll.Deadline) {
	if c.onLoop {
		c.ownLoop().Defer(int(c.Out.fd), now, d)
	}
}

// ReadPromptly notes that the client has sent a message without a deadline, and reports whether that undoes ReadBy.
func (c *Conn) ReadPromptly() bool { return c.onLoop && c.ownLoop().Hurry(int(c.Out.fd)) }

// AlwaysReadPromptly notes that the client has sent something whose timing matters, and is likely to do so again.
func (c *Conn) AlwaysReadPromptly() {
	if c.onLoop {
		c.ownLoop().NeverDefer(int(c.Out.fd))
	}
}

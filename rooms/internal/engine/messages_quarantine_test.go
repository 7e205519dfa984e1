package engine

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// They arrive in one packet, and are more than a checkpoint lists as poison.
func TestPanickingMessagesHoldUpNoOther(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		const bad = 100
		c.unreachable.Store(true)
		c.tell("tally/a", "tally/b first")
		for i := range bad {
			c.tell("tally/a", fmt.Sprint("tally/b panic", i))
		}
		c.tell("tally/a", "tally/b last")
		c.tell("tally/b", "log")
		c.unreachable.Store(false)
		until(t, "the first panic", func() bool { return c.host.Supervisor.Failures().Panics > 0 })
		time.Sleep(time.Second)
		c.wantLog("tally/b", "got first, got last")
		if log := c.tell("tally/a", "log"); strings.Count(log, "the room's handler") != bad || !strings.HasSuffix(log, "reply last <nil>") {
			t.Errorf("the sender's log is %q", log)
		}
		wantPanics(t, c.host.Host, bad)
	})
}

func TestPanickingRepliesDoNotQuarantineTheirRoom(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.unreachable.Store(true)
		const replies = 20
		for range replies {
			c.tell("tally/a", "tally/c boomerang")
		}
		c.tell("tally/a", "tally/c good")
		c.unreachable.Store(false)
		time.Sleep(time.Minute + time.Second/3)
		c.wantLog("tally/a", "reply good <nil>")
		if n := c.host.Supervisor.Failures().Panics; n < replies || n >= 2*replies {
			t.Errorf("%d panics, want one for each reply, and a few retries", n)
		}
	})
}

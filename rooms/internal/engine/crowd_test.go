package engine

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// withSender runs a test with a member in a journaled room that has sent a message, on a host with so many other members.
func withSender(t *testing.T, others int64, test func(c *messageCluster, send func(text string))) {
	synctest.Test(t, func(t *testing.T) {
		tasks := newTaskCluster(t, rooms.Journal())
		tasks.kind.New, tasks.kind.Tasks = func() rooms.Handler { return new(messenger) }, nil
		c := &messageCluster{taskCluster: tasks}
		c.startHost()
		c.host.table.members.Add(others)
		_, p, _ := joined(t, c.host.node, "tally/a")
		var n wire.Input
		send := func(text string) { n++; p.input(n, "tally/b "+text) }
		c.tell("tally/b", "log")
		send("first")
		time.Sleep(10 * time.Second)
		test(c, send)
	})
}

func TestOnlyACrowdedHostSendsAheadOfTheReminder(t *testing.T) {
	for _, tc := range []struct {
		others int64
		idle   time.Duration
		want   string
	}{
		{0, 0, "got first"},
		{crowd, 0, "got first, got second"},
		{crowd, lingerFor, "got first"},
	} {
		withSender(t, tc.others, func(c *messageCluster, send func(string)) {
			time.Sleep(tc.idle)
			if lingers := len(c.store.Reminders()) > 0; lingers != (tc.want != "got first") {
				c.t.Errorf("%+v: reminders %+v", tc, c.store.Reminders())
			}
			c.host.refuse("Remind")
			send("second")
			time.Sleep(time.Second)
			c.wantLog("tally/b", tc.want)
			c.host.reconnect()
		})
	}
}

func TestLingeringReminderStartsSenderAfterCrash(t *testing.T) {
	withSender(t, crowd, func(c *messageCluster, send func(string)) {
		c.host.refuse("Remind")
		c.unreachable.Store(true)
		send("second")
		time.Sleep(time.Second)
		c.failOver()
		c.settle()
		c.wantLog("tally/b", "got first, got second")
	})
}

func TestCrowdedHostTruncatesJournalsLessOften(t *testing.T) {
	for others, interval := range map[int64]time.Duration{0: rooms.JournalCheckpoints, 2 * crowd: 2 * rooms.JournalCheckpoints, 100 * crowd: maxJournalInterval} {
		withSender(t, others, func(c *messageCluster, send func(string)) {
			before := c.host.table.find("tally/a").info(time.Now()).Saves
			for range 60 {
				send("more")
				time.Sleep(time.Second)
			}
			if n, want := c.host.table.find("tally/a").info(time.Now()).Saves-before, uint64(time.Minute/interval); n+1 < want || n > want+1 {
				c.t.Errorf("beside %d members: %d checkpoints in a minute, want %d", others, n, want)
			}
		})
	}
}

func TestCrowdedHostWritesRemindersTogether(t *testing.T) {
	withSender(t, crowd, func(c *messageCluster, send func(string)) {
		var calls atomic.Int32
		c.host.intercept(func(op string, do func()) error {
			if do(); op == "Remind" {
				calls.Add(1)
			}
			return nil
		})
		c.unreachable.Store(true)
		for range 5 {
			send("more")
			time.Sleep(remindInterval / 4)
		}
		all := c.store.Reminders()
		if n := calls.Load(); n > 2 || len(all) != 1 || time.Until(all[0].At) > remindAhead {
			t.Errorf("%d calls have left the reminders %+v", n, all)
		}
	})
}

// lateReporter starts a task once an input is durable.
type lateReporter struct{ reporter }

func (*lateReporter) Input(r rooms.Room, _ rooms.Member, data []byte) {
	r.Durable(func() { _ = rooms.RunTask(r, "report", data) })
}

func TestLingeringReminderIsNoJournalLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTaskCluster(t, rooms.Journal().Degrading())
		c.kind.New = func() rooms.Handler { return new(lateReporter) }
		h := c.start("a#1")
		h.table.members.Add(crowd)
		_, p, _ := joined(t, h.node, "tally/one")
		for n, text := range []string{"1", "2"} {
			p.input(wire.Input(n+1), text)
			time.Sleep(10 * time.Second)
		}
		if c.wantReported("1", "2"); testutil.ToFloat64(h.metrics.kinds["tally"].degraded) != 0 {
			t.Error("the room gave up its journal")
		}
	})
}

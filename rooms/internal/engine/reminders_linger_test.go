package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/wire"
)

// withSender runs a test with a member in a journaled room that has sent a message, on a host with that load.
func withSender(t *testing.T, load float64, test func(c *messageCluster, send func(text string))) {
	synctest.Test(t, func(t *testing.T) {
		tasks := newTaskCluster(t, rooms.Journal())
		tasks.kind.New, tasks.kind.Tasks = func() rooms.Handler { return new(messenger) }, nil
		tasks.kind.Routes = messengerRoutes
		c := &messageCluster{taskCluster: tasks, cpuLoad: load}
		c.startHost()
		_, p, _ := joined(t, c.host.node, "tally/a")
		var n wire.Input
		send := func(text string) { n++; p.input(n, "tally/b "+text) }
		c.tell("tally/b", "log")
		send("first")
		time.Sleep(10 * time.Second)
		test(c, send)
	})
}

func TestRoomSendsAheadOfItsReminderOnlyWhileOneLingers(t *testing.T) {
	for _, tc := range []struct {
		idle time.Duration
		want string
	}{
		{0, "got first, got second"},
		{reminder.LingerFor, "got first"},
	} {
		withSender(t, 0, func(c *messageCluster, send func(string)) {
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
	withSender(t, 0, func(c *messageCluster, send func(string)) {
		c.host.refuse("Remind")
		c.unreachable.Store(true)
		send("second")
		time.Sleep(time.Second)
		c.failOver()
		c.settle()
		c.wantLog("tally/b", "got first, got second")
	})
}

func TestLastingWorkAdvancesALingeringReminder(t *testing.T) {
	withSender(t, 0, func(c *messageCluster, send func(string)) {
		c.unreachable.Store(true)
		send("more")
		time.Sleep(reminder.BridgeFor + 100*time.Millisecond)
		if all := c.store.Reminders(); len(all) != 1 || time.Until(all[0].At) > remindAhead {
			t.Errorf("the reminders are %+v", all)
		}
	})
}

func TestBriefWorkLeavesALingeringReminderAlone(t *testing.T) {
	withSender(t, 0, func(c *messageCluster, send func(string)) {
		before := c.store.Reminders()
		for range 10 {
			send("more")
			time.Sleep(2 * time.Second)
		}
		if all := c.store.Reminders(); len(all) != 1 || !all[0].At.Equal(before[0].At) {
			t.Errorf("the reminders are %+v, and were %+v", all, before)
		}
	})
}

// lateMessenger sends a message once an input is durable.
type lateMessenger struct{ messenger }

func (g *lateMessenger) Input(r rooms.Room, m rooms.Member, data []byte) error {
	text := string(data)
	r.Durable(func() { _ = g.messenger.Input(r, m, []byte(text)) })
	return nil
}

func TestLingeringReminderIsNoJournalLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &messageCluster{taskCluster: newTaskCluster(t, rooms.Journal().Degrading())}
		c.kind.New, c.kind.Tasks = func() rooms.Handler { return new(lateMessenger) }, nil
		c.kind.Routes = messengerRoutes
		c.startHost()
		c.tell("tally/b", "log")
		_, p, _ := joined(t, c.host.node, "tally/a")
		for n, text := range []string{"1", "2"} {
			p.input(wire.Input(n+1), "tally/b "+text)
			time.Sleep(10 * time.Second)
		}
		c.wantLog("tally/b", "got 1, got 2")
		if value(t, c.host.registry, "limpet_journal_degraded_total") != 0 {
			t.Error("the room gave up its journal")
		}
	})
}

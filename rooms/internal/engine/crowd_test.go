package engine

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
	var saves []uint64
	for _, others := range []int64{0, 2 * crowd, 100 * crowd} {
		withSender(t, others, func(c *messageCluster, send func(string)) {
			before := c.host.table.find("tally/a").info(time.Now()).Saves
			for range 60 {
				send("more")
				time.Sleep(time.Second)
			}
			saves = append(saves, c.host.table.find("tally/a").info(time.Now()).Saves-before)
		})
	}
	if want := []uint64{13, 6, 3}; !slices.Equal(saves, want) {
		t.Errorf("%v checkpoints in a minute, want %v", saves, want)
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

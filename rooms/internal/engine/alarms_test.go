package engine

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// bell records when alarms fire, in all instances of all rooms.
type bell struct {
	mu    sync.Mutex
	fired []time.Time
}

// ringer is a tally with the inputs "alarm DURATION", "timer DURATION", "stop" and "on-stop DURATION".
type ringer struct {
	tally
	bell   *bell
	onStop time.Duration
}

func (g *ringer) Input(r rooms.Room, m rooms.Member, data []byte) error {
	what, text, _ := strings.Cut(string(data), " ")
	switch d, _ := time.ParseDuration(text); what {
	case "alarm":
		g.set(r, d)
	case "timer":
		r.SetTimer("ring", d)
	case "stop":
		r.StopTimer("ring")
	case "on-stop":
		g.onStop = d
	default:
		_ = g.tally.Input(r, m, data)
	}
	return nil
}

func (g *ringer) set(r rooms.Room, d time.Duration) {
	if err := rooms.SetAlarm(r, "ring", r.Now().Add(d)); err != nil {
		panic(err)
	}
}

func (g *ringer) Stop(r rooms.Room) {
	if g.onStop > 0 {
		g.set(r, g.onStop)
	}
}

func (g *ringer) Timer(r rooms.Room, _ string) {
	g.bell.mu.Lock()
	defer g.bell.mu.Unlock()
	if !slices.ContainsFunc(g.bell.fired, r.Now().Equal) { // a replay repeats the call
		g.bell.fired = append(g.bell.fired, r.Now())
	}
}

// alarmCluster runs ringers.
type alarmCluster struct {
	*taskCluster
	bell bell
}

func forAlarms(t *testing.T, test func(*testing.T, *alarmCluster)) {
	forDurableKinds(t, func(t *testing.T, tc *taskCluster) {
		c := &alarmCluster{taskCluster: tc}
		c.kind.Tasks, c.kind.New = nil, func() rooms.Handler { return &ringer{bell: &c.bell} }
		test(t, c)
	})
}

// visit sends inputs to a room, and waits until it is unloaded.
func (c *alarmCluster) visit(h *taskHost, inputs ...string) {
	c.t.Helper()
	l, p, _ := joined(c.t, h.node, "tally/one")
	for n, input := range inputs {
		p.input(wire.Input(n+1), input)
		synctest.Wait()
	}
	h.gateways.linkDown(l)
	until(c.t, "the room is unloaded", func() bool { return h.table.find("tally/one") == nil })
	synctest.Wait()
}

// wantFired waits until well after due, and checks that one alarm has fired, at most late after due.
func (c *alarmCluster) wantFired(due time.Time, late time.Duration) {
	c.t.Helper()
	time.Sleep(time.Until(due) + late + 30*time.Second)
	c.bell.mu.Lock()
	defer c.bell.mu.Unlock()
	if got := c.bell.fired; len(got) != 1 || got[0].Sub(due) < -time.Millisecond || got[0].Sub(due) > late {
		c.t.Errorf("alarms fired at %v, want one at %v", got, due)
	}
	if left := c.store.Reminders(); len(left) > 0 {
		c.t.Errorf("reminders are left: %+v", left)
	}
}

const onTime = 10 * time.Millisecond

func TestAlarmStartsUnloadedRoomOnTime(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		c.kind.KeepFor = 10 * time.Second
		h, due := c.start("a#1"), time.Now().Add(2*time.Minute)
		c.visit(h, "alarm 1h", "alarm "+time.Until(due).String())
		claim := c.store.Reminders()[0]
		time.Sleep(time.Minute)
		if n := h.reminders.writer.Len(); n != 0 || h.table.find("tally/one") != nil {
			t.Errorf("the waiting room is loaded, or %d reminders are in memory", n)
		}
		if now := c.store.Reminders(); len(now) != 1 || now[0].Version != claim.Version {
			t.Errorf("the reminder went from %+v to %+v", claim, now)
		}
		c.wantFired(due, onTime)
		if r, _ := c.store.Room("tally/one"); !r.Closed {
			t.Error("the room has not expired after its alarm")
		}
	})
}

func TestOperatorsSeeTheNextAlarm(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		c.kind.KeepFor = time.Minute
		h, due := c.start("a#1"), time.Now().Add(time.Hour)
		c.visit(h, "alarm 1h")
		saved, err := h.admin().SavedRoom(t.Context(), about("tally/one"))
		if err != nil || saved.Alarm.Sub(due).Abs() > time.Second || !strings.Contains(saved.Kept, "for its alarm") {
			t.Errorf("the stored room has the alarm %v, and is %q: %v", saved.Alarm, saved.Kept, err)
		}
		joined(t, h.node, "tally/one")
		if live, err := h.admin().Room(t.Context(), about("tally/one")); err != nil || !live.Alarm.Equal(saved.Alarm) {
			t.Errorf("the live room has the alarm %v: %v", live.Alarm, err)
		}
	})
}

func TestAlarmSetInStop(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		h := c.start("a#1")
		due := time.Now().Add(time.Minute)
		c.visit(h, "on-stop 1m")
		c.wantFired(due, time.Second)
	})
}

func TestCanceledAlarmStartsNoRoom(t *testing.T) {
	for _, cancel := range []string{"stop", "timer 20s", "close"} {
		t.Run(cancel, func(t *testing.T) {
			forAlarms(t, func(t *testing.T, c *alarmCluster) {
				c.visit(c.start("a#1"), "alarm 20s", cancel)
				before, _ := c.store.Room("tally/one")
				time.Sleep(time.Minute)
				after, _ := c.store.Room("tally/one")
				if left := c.store.Reminders(); len(left) > 0 || after.Claim != before.Claim {
					t.Errorf("the claim went from %+v to %+v; reminders: %+v", before.Claim, after.Claim, left)
				}
			})
		})
	}
}

func TestAlarmSurvivesCrash(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		a := c.start("a#1")
		_, p, _ := joined(t, a.node, "tally/one")
		p.input(1, "alarm 1h")
		p.waitAck(t, 1, 1)
		due := time.Now().Add(time.Minute)
		p.input(2, "alarm 1m")
		p.waitAck(t, 2, 2)
		a.crash()
		c.start("b#1")
		c.wantFired(due, onTime)
	})
}

func TestAlarmIsNotStoredBeforeItsReminder(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		a := c.start("a#1")
		_, p, _ := joined(t, a.node, "tally/one")
		p.input(1, "alarm 1h")
		p.waitAck(t, 1, 1)
		time.Sleep(10 * time.Second)
		var writes atomic.Int32
		a.intercept(func(op string, do func()) error {
			switch op {
			case "Remind":
				return errDown
			case "Save", "Append":
				writes.Add(1)
			}
			do()
			return nil
		})
		due := time.Now().Add(time.Minute)
		p.input(2, "alarm 1m")
		if time.Sleep(10 * time.Second); writes.Load() > 0 {
			t.Error("the room was stored with an alarm that is earlier than its reminder")
		}
		a.reconnect()
		c.wantFired(due, onTime)
	})
}

// The store gets the reminders of a room that drops its alarm, but not the room's change.
func TestAlarmSurvivesUndoneRemoval(t *testing.T) {
	for _, input := range []string{"stop", "alarm 1h", "close"} {
		t.Run(input, func(t *testing.T) {
			forAlarms(t, func(t *testing.T, c *alarmCluster) {
				a := c.start("a#1")
				_, p, _ := joined(t, a.node, "tally/one")
				due := time.Now().Add(time.Minute)
				p.input(1, "alarm 1m")
				p.waitAck(t, 1, 1)
				a.refuse("Save", "Append", "Close", "HandOff")
				p.input(2, input)
				time.Sleep(time.Second)
				a.stop()
				c.start("b#1")
				c.wantFired(due, onTime)
			})
		})
	}
}

func TestAlarmSurvivesRollback(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		h := c.start("a#1")
		before := c.store.Snapshot()
		time.Sleep(time.Second)
		due := time.Now().Add(time.Minute)
		c.visit(h, "alarm 1m")
		time.Sleep(5 * time.Second)
		c.store.Rollback(before)
		c.wantFired(due, onTime)
	})
}

func TestRetentionFindsAlarmWithoutReminder(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		c.kind.KeepFor = 10 * time.Second
		h := c.start("a#1")
		due := time.Now().Add(time.Minute)
		c.visit(h, "alarm 1m")
		time.Sleep(30 * time.Second)
		lost := c.store.Reminders()[0]
		lost.At = time.Time{}
		if err := h.reminders.store.Remind(t.Context(), []snapshot.Reminder{lost}); err != nil {
			t.Fatal(err)
		}
		c.wantFired(due, 5*time.Second)
	})
}

// A loaded room needs no renewals for a distant alarm, and no write each time that it postpones one.
func TestDistantAlarmCostsFewWrites(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		h := c.start("a#1")
		var writes atomic.Int32
		h.intercept(func(op string, do func()) error {
			if op == "Remind" {
				writes.Add(1)
			}
			do()
			return nil
		})
		_, p, _ := joined(t, h.node, "tally/one")
		p.input(1, "alarm 1s")
		for n := range wire.Input(60) {
			time.Sleep(2 * time.Second)
			p.input(n+2, "alarm 1h")
		}
		if n := writes.Load(); n > 6 {
			t.Errorf("the reminder was written %d times", n)
		}
	})
}

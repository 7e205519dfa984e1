package engine

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/wire"
)

func TestAlarmsLeaveSpaceForPlayers(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		c.kind.EmptyAfter = 30 * time.Second
		h := c.start("a#1")
		for n := range 150 {
			l, p, _ := joined(t, h.node, wire.RoomID(fmt.Sprint("tally/", n)))
			p.input(1, "alarm 1m")
			time.Sleep(time.Millisecond)
			h.gateways.linkDown(l)
		}
		time.Sleep(40 * time.Second)
		h.stop()
		h = c.start("a#2", func(cfg *Config) { cfg.MaxRooms = 40 })
		most := 0
		for range 450 {
			time.Sleep(100 * time.Millisecond)
			most = max(most, h.Load().Rooms)
		}
		if most == 0 || most > 20 || len(c.store.Reminders()) > 0 {
			t.Errorf("up to %d rooms were loaded, and %d reminders are left", most, len(c.store.Reminders()))
		}
	})
}

func TestRejectedRemindersAreReported(t *testing.T) {
	for _, op := range []string{"Remind", "TakeDue"} {
		forAlarms(t, func(t *testing.T, c *alarmCluster) {
			h := c.start("a#1")
			time.Sleep(10 * time.Second)
			h.refuse(op)
			_, p, _ := joined(t, h.node, "tally/one")
			p.input(1, "alarm 1h")
			if time.Sleep(2 * storehealth.RejectedAfter); !errors.Is(h.CheckReminders(), errDown) {
				t.Errorf("while %s fails: %v", op, h.CheckReminders())
			}
			h.reconnect()
			if time.Sleep(2 * time.Second); h.CheckReminders() != nil {
				t.Errorf("after %s has recovered: %v", op, h.CheckReminders())
			}
		})
	}
}

// hanger's timer never returns.
type hanger struct {
	ringer
	until chan struct{}
}

func (h *hanger) Timer(rooms.Room, string) { <-h.until }

func TestHungRetryEndsOnlyABusyHost(t *testing.T) {
	for _, busy := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c, first, rest := newTaskCluster(t, rooms.Journal()), make(chan struct{}), make(chan struct{})
			defer close(rest)
			until := first
			c.kind.New = func() rooms.Handler { return &hanger{until: until} }
			h := c.start("a#1")
			began := time.Now()
			h.Supervisor.cpuTime = func() time.Duration {
				if busy {
					return time.Since(began)
				}
				return 0
			}
			_, p, _ := joined(t, h.node, "tally/one")
			until = rest
			p.input(1, "alarm 1s")
			time.Sleep(10 * time.Second)
			close(first)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := h.Supervisor.WatchStuckRooms(ctx, 30*time.Second, func() bool { return true })
			if (err != nil) != busy || h.Supervisor.stuck.Count() == 0 || h.Supervisor.stuck.Has("tally/one") {
				t.Errorf("busy: %t; %d calls hang: %v", busy, h.Supervisor.stuck.Count(), err)
			}
		})
	}
}

// mailer sends a message for each input.
type mailer struct {
	rooms.Base
	state []byte
}

func (m *mailer) State() any { return &m.state }
func (m *mailer) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	_ = rooms.Send(r, "tally/other", data)
	return nil
}

type tickingMailer struct{ mailer }

func (*tickingMailer) Tick(rooms.Room, time.Duration) {}

// anyMailer is a mailer with or without ticks.
type anyMailer interface {
	rooms.Handler
	Input(rooms.Room, rooms.Member, []byte) error
}

func TestEarlyCheckpointsArePaced(t *testing.T) {
	for name, tc := range map[string]struct {
		handler     rooms.Handler
		least, most int32
	}{
		"small":   {new(mailer), 95, 105},
		"large":   {&mailer{state: make([]byte, 1<<20)}, 14, 18},
		"ticking": {new(tickingMailer), 8, 12},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newTaskCluster(t, rooms.Checkpoint(time.Second))
			c.kind.New = func() rooms.Handler { return tc.handler }
			c.kind.Routes = []rooms.Route{rooms.OnInput(anyMailer.Input)}
			h := c.start("a#1")
			_, p, _ := joined(t, h.node, "tally/one")
			var saves atomic.Int32
			h.intercept(func(op string, do func()) error {
				if do(); op == "Save" || op == "Append" {
					saves.Add(1)
				}
				return nil
			})
			for n := range 100 {
				p.input(wire.Input(n+1), "x")
				time.Sleep(20 * time.Millisecond)
			}
			if n := saves.Load(); n < tc.least || n > tc.most {
				t.Errorf("%s: %d checkpoints in 2 s, want %d to %d", name, n, tc.least, tc.most)
			}
		})
	}
}

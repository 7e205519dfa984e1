package sim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func TestScriptedCrashDuringCreation(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "keep/one"
		w := creation{s.simulation}
		s.serveKindsOf(w)
		killed := s.at("claim.granted", (*process).kill)
		s.callNode(s.hosts[0], http.MethodPost, "/api/v1/rooms", "create", `{"kind":"keep","name":"one","settings":{}}`)
		killed()
		s.replace(s.hosts[0])
		if err := w.visit(s.newPlayer("ann"), playerToken("ann"), room); !hasCode(err, wire.CodeNoRoom) {
			s.failf(room, "a join before the backend's retry was answered: %v", err)
		}
		s.must(w.create(s.r, room))
	})
}

func TestScriptedAlarmAfterACrash(t *testing.T)   { advanceAlarmAndCrash(t, time.Hour) }
func TestScriptedAlarmBeyondKeepFor(t *testing.T) { advanceAlarmAndCrash(t, keepFor) }

func advanceAlarmAndCrash(t *testing.T, keepFor time.Duration) {
	runScript(t, 1, func(s *script) {
		const room, delay = "alarm/one", 100 * time.Second
		s.serve(rooms.Kind{Name: "alarm", New: func() rooms.Handler { return &alarmClock{} }, Routes: alarmClockRoutes, EmptyAfter: time.Second, KeepFor: keepFor})
		s.createRoom(room)
		s.command(room, fmt.Sprint("set ", time.Hour.Milliseconds()))
		s.command(room, fmt.Sprint("set ", delay.Milliseconds()))
		due := time.Now().Add(delay)
		s.replace(s.hosts[0])
		time.Sleep(time.Until(due) + 5*time.Second)
		var got timer
		if s.query(s.r, room, "get", &got) && (len(got.Fired) != 1 || got.Fired[0].Sub(due).Abs() > time.Second) {
			s.failf(room, "the alarm is %+v, want it fired once when due", got)
		}
	})
}

// relay is a room that sends a message to the room that a command names, and responds with the number it has received.
type relay struct {
	rooms.Base
	received int
}

var relayRoutes = []rooms.Route{rooms.OnMessage((*relay).Receive), rooms.OnCommand((*relay).Command)}

func (y *relay) State() any { return &y.received }

func (y *relay) Command(r rooms.Room, to []byte) (response []byte, err error) {
	if string(to) != "count" {
		err = rooms.Send(r, string(to), []byte("hello"))
	}
	return mustJSON(y.received), err
}

func (y *relay) Receive(rooms.Room, string, []byte) ([]byte, error) {
	y.received++
	return nil, nil
}

func TestScriptedCrashBeforeAMessageLeaves(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(rooms.Kind{Name: "relay", New: func() rooms.Handler { return &relay{} }, Routes: relayRoutes})
		s.createRoom("relay/from")
		s.createRoom("relay/to")
		time.Sleep(5 * time.Second)
		killed := s.at("save.stored", (*process).kill)
		s.callNode(s.hosts[0], http.MethodPost, commandPath("relay/from"), "", "relay/to")
		killed()
		s.replace(s.hosts[0])
		time.Sleep(alarmRecovery)
		if n := s.command("relay/to", "count"); n != "1" {
			s.failf("relay/to", "has received %s messages, want 1", n)
		}
	})
}

// kindPerHost is a workload whose hosts each serve another kind.
type kindPerHost struct {
	workload
	of map[*node]rooms.Kind
}

func (w kindPerHost) kinds(p *process) []rooms.Kind { return []rooms.Kind{w.of[p.node]} }

// The target has missed its release. It asks its sender, which unloads between two attempts and restarts on the same host.
func TestScriptedSenderUnloadsBetweenRetries(t *testing.T) {
	runScript(t, 2, func(s *script) {
		from := rooms.Kind{Name: "from", EmptyAfter: time.Second, Durability: rooms.Journal(), New: func() rooms.Handler { return &relay{} }, Routes: relayRoutes}
		to := from
		to.Name = "to"
		s.serveKindsOf(kindPerHost{of: map[*node]rooms.Kind{s.hosts[0]: from, s.hosts[1]: to}})
		s.createRoom("from/a")
		s.createRoom("to/b")
		s.command("from/a", "to/b")
		time.Sleep(500 * time.Millisecond)
		s.current(s.hosts[1]).kill()
		time.Sleep(time.Minute)
		s.start(s.hosts[1])
		s.awaitReady()
		if n := s.command("to/b", "count"); n != "1" {
			s.failf("to/b", "has received %s messages, want 1", n)
		}
		if time.Sleep(2 * time.Minute); s.hostOf("to/b") != nil {
			s.failf("to/b", "stays in memory")
		}
	})
}

// A replay runs the reserved ticks, so the room's time is ahead when it migrates. That must not shorten the delay.
func TestScriptedSpectatorsInAMigrationAfterACrash(t *testing.T) {
	runScript(t, 3, func(s *script) {
		const room = "show/one"
		w := newSpectators(s.simulation, s.r).(*spectators)
		w.kind.Durability, w.kind.SpectatorDelay = rooms.Journal(), 2*time.Second
		s.serveKindsOf(w)
		s.createRoom(room)
		s.background.Go(func() { w.watch(s.newPlayer("fan"), room, func() {}) })
		for range 5 {
			time.Sleep(3100 * time.Millisecond)
			s.replace(s.hostOf(room))
			eventually(settleTime, func() bool { return s.hostOf(room) != nil })
			s.moveOff(room, s.hostOf(room))
		}
		s.command(room, "close")
	})
}

// Each of two timers panics once. The workload alone allows for more, which other faults can cause.
func TestScriptedOverdueTimersPanic(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := newPanics(s.simulation, s.r).(*panics)
		w.emptyAfter = 5 * time.Millisecond
		s.serveKindsOf(w)
		if w.poison(s.r); w.mayBeQuarantined("f1") {
			s.failf("fuse/f1", "has repeated a call that panicked")
		}
	})
}

// Rooms that fail over together postpone their first checkpoints. Half of them change, and then their hosts crash again.
func TestScriptedCrashAfterAMassFailover(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(rooms.Kind{Name: "desk", New: func() rooms.Handler { return &desk{} }, Routes: deskRoutes})
		tabs, want := make([]*tab, 40), map[*tab]string{}
		for i := range tabs {
			room := fmt.Sprint("desk/", i)
			tab, err := s.newPlayer(fmt.Sprint("p", i)).open(room, nil, nil, nil)
			s.must(err)
			defer tab.Close()
			s.moveOff(room, s.hosts[1])
			tabs[i] = tab
		}
		write := func(tabs []*tab, text string) {
			for _, tab := range tabs {
				_, err := tab.room.Send([]byte(text))
				s.must(err)
				want[tab] = text
			}
			ctx, cancel := context.WithTimeout(s.t.Context(), 1500*time.Millisecond)
			defer cancel()
			for _, tab := range tabs {
				s.must(tab.room.Settle(ctx))
			}
		}
		write(tabs, "before")
		s.current(s.hosts[0]).kill()
		time.Sleep(time.Second)
		write(tabs[:len(tabs)/2], "between")
		s.current(s.hosts[1]).kill()
		s.start(s.hosts[0])
		s.start(s.hosts[1])
		time.Sleep(settleTime)
		for i, tab := range tabs {
			if last, err := tab.room.Request(s.t.Context(), nil); string(last) != want[tab] {
				s.failf(fmt.Sprint("desk/", i), "its last input is %q, %v: want %q", last, err, want[tab])
			}
		}
	})
}

// No host is left to confirm the crashes, and gossip is slow to notice them. Another gateway would be of no use.
func TestScriptedAllHostsStayDown(t *testing.T) {
	for _, gateways := range []int{1, 2} {
		runScript(t, 3, func(s *script) {
			s.serve(residentKind)
			began := time.Now()
			var names []string
			for i := range 9 {
				names = append(names, fmt.Sprint("p", i))
				_, tab := s.joinThrough(s.t, s.gateways[0], names[i], "resident")
				defer tab.Close()
			}
			for _, n := range s.gateways[gateways:] {
				s.current(n).kill()
			}
			time.Sleep(20 * time.Second)
			for _, n := range s.hosts {
				s.current(n).kill()
			}
			time.Sleep(10 * time.Second)
			for _, n := range slices.Concat(s.hosts, s.gateways[gateways:]) {
				s.start(n)
			}
			s.awaitReady()
			time.Sleep(10 * time.Second)
			for _, name := range names {
				room, events := "resident/"+name, string(mustJSON(s.eventsOf(s.r, name, began)))
				if s.hostOf(room) == nil || strings.Contains(events, "cut_off") {
					s.failf(room, "with %d gateways, its member has not got it back on the same connection: %s", gateways, events)
				}
			}
		})
	}
}

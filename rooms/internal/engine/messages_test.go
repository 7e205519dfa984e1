package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// messenger sends the message TEXT for the input or command "ROOM TEXT", and logs what it gets.
type messenger struct {
	rooms.Base
	state struct {
		Log      []string
		Deferred []rooms.ResponseID
	}
}

// anyMessenger is a messenger, or a handler that is built on one.
type anyMessenger interface {
	rooms.Handler
	Input(rooms.Room, rooms.Member, []byte) error
	Request(rooms.Room, rooms.Member, []byte) ([]byte, error)
	Receive(rooms.Room, string, []byte) ([]byte, error)
	Reply(rooms.Room, string, []byte, []byte, error)
	Command(rooms.Room, []byte) ([]byte, error)
	Configure(rooms.Room, []byte) error
}

var messengerRoutes = []rooms.Route{
	rooms.OnInput(anyMessenger.Input), rooms.OnRequest(anyMessenger.Request), rooms.OnMessage(anyMessenger.Receive),
	rooms.OnReply(anyMessenger.Reply), rooms.OnCommand(anyMessenger.Command), rooms.OnConfigure(anyMessenger.Configure),
}

func (g *messenger) State() any { return &g.state }

func (g *messenger) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	_, _ = g.Command(r, data)
	return nil
}

func (g *messenger) Configure(r rooms.Room, data []byte) error {
	_, err := g.Command(r, data)
	return err
}

func (g *messenger) Command(r rooms.Room, data []byte) ([]byte, error) {
	switch to, text, _ := strings.Cut(string(data), " "); to {
	case "log":
		return []byte(strings.Join(g.state.Log, ", ")), nil
	case "close":
		r.Close("done")
		return nil, nil
	case "respond":
		id := g.state.Deferred[0]
		g.state.Deferred = g.state.Deferred[1:]
		return nil, rooms.Respond(r, id, []byte(text), nil)
	default:
		if text == "farewell" {
			r.Close("done")
		}
		return nil, rooms.Send(r, to, []byte(text))
	}
}

func (g *messenger) Request(r rooms.Room, _ rooms.Member, _ []byte) ([]byte, error) {
	g.state.Deferred = append(g.state.Deferred, rooms.Defer(r))
	return nil, nil
}

func (g *messenger) Receive(r rooms.Room, _ string, data []byte) ([]byte, error) {
	g.state.Log = append(g.state.Log, "got "+string(data))
	switch strings.TrimRight(string(data), "0123456789") {
	case "panic":
		panic("in Receive")
	case "refuse":
		return nil, rooms.Refuse("no")
	case "defer":
		return g.Request(r, nil, nil)
	}
	return data, nil
}

func (g *messenger) Reply(_ rooms.Room, _ string, _ []byte, reply []byte, err error) {
	if string(reply) == "boomerang" {
		panic("in Reply")
	}
	g.state.Log = append(g.state.Log, fmt.Sprintf("reply %s %v", reply, err))
}

// messageCluster runs one host at a time, whose directory can be made to fail.
type messageCluster struct {
	*taskCluster
	host        *taskHost
	hosts       int
	unreachable atomic.Bool
	cpuLoad     float64
	newBuild    bool // for the hosts that start from now on
}

func forMessageClusters(t *testing.T, test func(*testing.T, *messageCluster)) {
	forDurableKinds(t, func(t *testing.T, tasks *taskCluster) {
		tasks.kind.New, tasks.kind.Tasks, tasks.kind.Grace = func() rooms.Handler { return new(messenger) }, nil, time.Hour
		tasks.kind.Routes = messengerRoutes
		c := &messageCluster{taskCluster: tasks}
		c.startHost()
		test(t, c)
	})
}

func (c *messageCluster) startHost() {
	c.hosts++
	var host atomic.Pointer[Host]
	c.host = c.start(directory.NodeID(fmt.Sprint("h#", c.hosts)), func(cfg *Config) {
		cfg.CPULoad = func() float64 { return c.cpuLoad }
		if c.newBuild {
			cfg.build = "next"
		}
		cfg.Locate = func(ctx context.Context, q directory.Request) (directory.Location, error) {
			if c.unreachable.Load() || host.Load() == nil {
				return directory.Location{}, wire.Refuse(wire.CodeRoomBroken, "it is broken")
			}
			return host.Load().Activate(ctx, q.Room, q.Mode, q.After)
		}
	})
	host.Store(c.host.Host)
}

func (c *messageCluster) failOver() {
	c.host.crash()
	c.unreachable.Store(false)
	c.startHost()
}

func (c *messageCluster) tell(room wire.RoomID, text string) string {
	c.t.Helper()
	activate(c.t, c.host.Host, room, wire.ModeJoinOrCreate, 0)
	reply, err := c.host.Commands.Send(c.t.Context(), room, command.Command{Data: []byte(text)})
	if err != nil {
		c.t.Fatalf("%s for %s: %v", text, room, err)
	}
	return string(reply)
}

// settle waits until nothing is left in memory or in reminders, without starting any room.
func (c *messageCluster) settle() {
	c.t.Helper()
	time.Sleep(time.Minute)
	if live, reminders := c.host.admin().List(), c.store.Reminders(); len(live)+len(reminders) > 0 {
		c.t.Fatalf("rooms %+v and reminders %+v are left", live, reminders)
	}
}

func (c *messageCluster) wantLog(room wire.RoomID, want string) {
	c.t.Helper()
	if got := c.tell(room, "log"); got != want {
		c.t.Errorf("the log of %s is %q, want %q", room, got, want)
	}
}

func (c *messageCluster) load(room wire.RoomID) snapshot.LoadResult {
	c.t.Helper()
	l, err := c.host.claims.LoadLatest(c.t.Context(), room)
	if err != nil {
		c.t.Fatal(err)
	}
	return l
}

func TestReminderStartsSenderAfterCrash(t *testing.T) {
	for name, send := range map[string]func(*messageCluster){
		"command": func(c *messageCluster) { c.tell("tally/a", "tally/b farewell") },
		"settings": func(c *messageCluster) {
			c.host.intercept(func(op string, do func()) error { // the host crashes with its first checkpoint
				if do(); op == "Save" {
					c.host.refuse()
				}
				return nil
			})
			if _, err := c.host.Create(c.t.Context(), "tally/a", 0, directory.Made{Settings: []byte("tally/b hello")}); err != nil {
				c.t.Fatal(err)
			}
		},
		"open room": func(c *messageCluster) { c.tell("tally/a", "tally/b hello") },
	} {
		t.Run(name, func(t *testing.T) {
			forMessageClusters(t, func(t *testing.T, c *messageCluster) {
				c.unreachable.Store(true)
				send(c)
				c.failOver()
				c.settle()
				if got := c.tell("tally/b", "log"); got != "got hello" && got != "got farewell" {
					t.Errorf("the target's log is %q", got)
				}
			})
		})
	}
}

func TestReminderStartsRoomWithDeferredOutcome(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.tell("tally/a", "tally/b defer")
		c.settle()
		c.unreachable.Store(true)
		c.tell("tally/b", "respond later")
		c.failOver()
		c.settle()
		c.wantLog("tally/a", "reply later <nil>")
	})
}

func TestPanicsOnMessagesAreSkipped(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.tell("tally/b", "log")
		for _, text := range []string{"one", "panic", "boomerang", "two"} {
			c.tell("tally/a", "tally/b "+text)
			time.Sleep(7 * time.Second) // between two retries of the reply, which restart the room
		}
		c.failOver()
		c.tell("tally/a", "log")
		if d, err := c.host.admin().Room(t.Context(), about("tally/a")); err != nil || len(d.Failed) != 1 || d.Failed[0].Method != "Reply" {
			t.Errorf("the room's description has the failed calls %+v, %v; want the reply", d.Failed, err)
		}
		got, err := c.host.admin().DiscardCalls(t.Context(), api.CallsOrder{Room: "tally/a"})
		if err != nil || len(got.Calls) != 1 || got.Calls[0].Method != "Reply" || got.Calls[0].Name != "tally/b" {
			t.Errorf("the failed calls are %+v, %v; want the reply", got, err)
		}
		c.settle()
		c.wantLog("tally/b", "got one, got boomerang, got two")
		c.wantLog("tally/a", "reply one <nil>, reply  the room's handler failed on this message, reply two <nil>")
	})
}

func TestRoomCreatedByRejectedMessageIsDeleted(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.tell("tally/a", "tally/kept hello")
		c.tell("tally/a", "tally/typo refuse")
		c.settle()
		if c.load("tally/kept").Closed || !c.load("tally/typo").Closed {
			t.Errorf("closed: kept %v, typo %v", c.load("tally/kept").Closed, c.load("tally/typo").Closed)
		}
	})
}

// A new room accepts a message only after the sender has stored something, which takes longer than the room's EmptyAfter.
func TestMessageCreatesRoomDespiteSlowStore(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.host.intercept(func(op string, do func()) error {
			if op == "Save" || op == "Append" {
				time.Sleep(2 * c.kind.EmptyAfter)
			}
			do()
			return nil
		})
		c.tell("tally/a", "tally/b hello")
		c.settle()
		c.wantLog("tally/b", "got hello")
	})
}

func TestClosedRoomWaitsForItsMessages(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		for _, stalls := range []bool{false, true} {
			c.unreachable.Store(stalls)
			l, p, _ := joined(t, c.host.node, "tally/a")
			began := time.Now()
			p.input(1, "tally/b farewell")
			l.wait(t, "the close", isGone(7, wire.CodeRoomClosed))
			if took, closed := time.Since(began), c.load("tally/a").Closed; closed == stalls || (took == exchange.CloseGrace) != stalls {
				t.Errorf("stalled %v: members learn of the close after %v; tombstone: %v", stalls, took, closed)
			}
			c.unreachable.Store(false)
			c.settle()
		}
		c.wantLog("tally/b", "got farewell, got farewell")
		if !c.load("tally/a").Closed {
			t.Error("the room has no tombstone")
		}
	})
}

func TestRoomReturnsPacketsWhileItsTombstoneIsInFlight(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.host.intercept(func(op string, do func()) error {
			if do(); op == "Close" {
				time.Sleep(time.Second)
			}
			return nil
		})
		_, p, _ := joined(t, c.host.node, "tally/b")
		p.input(1, "close")
		time.Sleep(100 * time.Millisecond)
		c.tell("tally/a", "tally/b hello")
		time.Sleep(500 * time.Millisecond)
		if d, err := c.host.admin().Room(t.Context(), about("tally/a")); len(d.Backlogs) != 1 || d.Backlogs[0].Why != "the room is moving or closing" {
			t.Errorf("the sender waits for %+v, %v", d.Backlogs, err)
		}
		c.settle()
		c.wantLog("tally/b", "got hello")
	})
}

func TestDetailsListTheLatestMessages(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		joined(t, c.host.node, "tally/b")
		c.tell("tally/a", "tally/b hello")
		time.Sleep(time.Second)
		for room, want := range map[wire.RoomID]string{
			"tally/a": "[{1 sent tally/b } {2 replied tally/b }] <nil>", "tally/b": "[{1 received tally/a }] <nil>",
		} {
			if d, err := c.host.admin().Room(t.Context(), about(room)); fmt.Sprint(d.Messages, err) != want {
				t.Errorf("%s: got %v, %v; want %s", room, d.Messages, err, want)
			}
		}
	})
}

func TestOperatorsSeeStalledMessages(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.unreachable.Store(true)
		c.tell("tally/a", "tally/b one")
		c.tell("tally/a", "tally/b two")
		time.Sleep(time.Minute)
		d, err := c.host.admin().Room(t.Context(), about("tally/a"))
		if got, want := fmt.Sprint(d.Outbox, d.Backlogs, err), "2 [{tally/b 2 0 60 it is broken}] <nil>"; got != want {
			t.Errorf("details: %s, want %s", got, want)
		}
		if row := scanTable(t, c.host.Host, "stalled, stall where room = 'tally/a'"); row != "[[60 tally/b: it is broken]]" {
			t.Errorf("a query sees %+v", row)
		}
		if saved, err := c.host.admin().SavedRoom(t.Context(), about("tally/a")); err != nil || saved.Outbox != 2 {
			t.Errorf("the stored room has %d messages: %v", saved.Outbox, err)
		}
	})
}

// Older builds must reject a room with messages, and retention must keep it. A quiet room is as before.
func TestStoredMessagesAreNeverDropped(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		inspect := func() (rejected, unfinished bool) {
			l := c.load("tally/a")
			var head struct {
				Format int `cbor:"0,keyasint"`
			}
			if l.Data != nil {
				_, state, err := snapshot.Decode(l.Data, "tally", 0)
				if err != nil || cbor.Unmarshal(state[8:], &head) != nil {
					t.Fatalf("the checkpoint is unreadable: %v", err)
				}
			}
			look := inspect(t, l)
			const lastReleasedEntry = 17
			return head.Format > 2 || slices.ContainsFunc(l.Journal.Entries, func(e []byte) bool { return e[0] > lastReleasedEntry }), look.Unfinished
		}
		c.unreachable.Store(true)
		c.tell("tally/a", "tally/b hello")
		for range 2 { // in the journal, and in a checkpoint
			if rejected, unfinished := inspect(); !rejected || !unfinished {
				t.Errorf("with a message: rejected %v, unfinished %v", rejected, unfinished)
			}
			time.Sleep(2 * rooms.JournalCheckpoints)
		}
		c.unreachable.Store(false)
		c.settle()
		if rejected, unfinished := inspect(); rejected || unfinished {
			t.Errorf("without messages: rejected %v, unfinished %v", rejected, unfinished)
		}
	})
}

func TestDeferredRequestsSurviveCrashAndAreLimited(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		const limit = 64
		l, p, _ := joined(t, c.host.node, "tally/a")
		for n := range wire.Input(limit + 1) {
			p.request(n+1, "")
		}
		time.Sleep(2 * time.Second)
		if got := responses(l); got != fmt.Sprint(limit+1, " busy") {
			t.Errorf("the responses are %q", got)
		}
		c.failOver()
		l, p, _ = joined(t, c.host.node, "tally/a") // with the same member and client instance
		p.request(1, "")
		p.request(2, "")
		synctest.Wait()
		c.tell("tally/a", "respond first")
		synctest.Wait()
		if got := responses(l); got != "1 first" {
			t.Errorf("after a crash, the responses are %q", got)
		}
		if err := c.host.admin().Kick(t.Context(), aboutMember("tally/a", 100, "")); err != nil {
			t.Fatal(err)
		}
		if d, err := c.host.admin().Room(t.Context(), about("tally/a")); err != nil || d.Deferred != 0 {
			t.Errorf("after a kick, %d responses are deferred: %v", d.Deferred, err)
		}
	})
}

func (p *player) request(n wire.Input, payload string) {
	p.send(peer.KindRequest, peer.AppendRequest(nil, p.who, n, 0, []byte(payload)))
}

// responses returns the number and the payload or error code of each response on a link.
func responses(l *pipe) string {
	var list []string
	for _, h := range l.list() {
		if len(h.frame) == 0 || wire.TypeOf(h.frame) != wire.TypeAnswer {
			continue
		}
		a, _ := wire.DecodeAnswer(h.frame)
		if a.Code != wire.CodeNone {
			a.Payload = []byte(a.Code.String())
		}
		list = append(list, fmt.Sprintf("%d %s", a.N, a.Payload))
	}
	return strings.Join(list, ", ")
}

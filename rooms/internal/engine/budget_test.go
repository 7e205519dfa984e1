package engine

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/wire"
)

// gossip is a room that sends a message in every tick while it chats. An input transfers its member to the room that it
// names. A request is answered once a message has made a round trip.
type gossip struct {
	messenger
	chats *atomic.Bool
}

func (g *gossip) Tick(r rooms.Room, _ time.Duration) {
	if g.chats.Load() && r.Name() != "listener" {
		_ = rooms.Send(r, "tally/listener", []byte{}) // the tests count the checkpoints
	}
}

func (g *gossip) Input(r rooms.Room, m rooms.Member, name []byte) error {
	_ = rooms.Transfer(r, rooms.To{Kind: r.Kind(), Name: string(name)}, m) // they wait for the redirect
	return nil
}

func (g *gossip) Request(r rooms.Room, _ rooms.Member, _ []byte) ([]byte, error) {
	return nil, rooms.Send(r, "tally/b", []byte(rooms.Defer(r)))
}

func (*gossip) Receive(rooms.Room, string, []byte) ([]byte, error) { return nil, nil }

func (*gossip) Reply(r rooms.Room, _ string, payload []byte, _ []byte, err error) {
	if len(payload) > 0 {
		_ = rooms.Respond(r, rooms.ResponseID(payload), nil, err) // they wait for the response
	}
}

// saveTime is how long a checkpoint takes in a gossipCluster.
const saveTime = 10 * time.Millisecond

// gossipCluster has a member in the room a.
type gossipCluster struct {
	*messageCluster
	chats  atomic.Bool
	link   *pipe
	player *player
}

func withGossip(t *testing.T, load float64, test func(*testing.T, *gossipCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &gossipCluster{messageCluster: &messageCluster{taskCluster: newTaskCluster(t, rooms.Checkpoint(5*time.Second)), cpuLoad: load}}
		c.kind.New, c.kind.Tasks, c.kind.EmptyAfter = func() rooms.Handler { return &gossip{chats: &c.chats} }, nil, time.Hour
		c.kind.Routes = messengerRoutes
		c.startHost()
		c.host.intercept(func(op string, do func()) error {
			if op == "Save" {
				time.Sleep(saveTime)
			}
			do()
			return nil
		})
		for _, room := range []wire.RoomID{"tally/a", "tally/b", "tally/listener"} {
			c.tell(room, "log")
		}
		c.link, c.player, _ = joined(t, c.host.node, "tally/a")
		time.Sleep(time.Second)
		test(t, c)
	})
}

func (c *gossipCluster) chat() {
	c.chats.Store(true)
	time.Sleep(3 * time.Second)
}

func (c *gossipCluster) redirected() bool {
	return slices.ContainsFunc(c.link.list(), func(h heard) bool { return h.kind == peer.KindLeft })
}

// timeUntil returns how long it takes until done returns true, up to a minute.
func timeUntil(done func() bool) (took time.Duration) {
	for synctest.Wait(); !done() && took < time.Minute; synctest.Wait() {
		time.Sleep(time.Millisecond)
		took += time.Millisecond
	}
	return took
}

func (c *messageCluster) savesIn(f func()) uint64 {
	r := c.host.table.find("tally/a")
	before := statusOf(r).Saves
	f()
	return statusOf(r).Saves - before
}

func TestBudgetSpacesCheckpointsForMessages(t *testing.T) {
	for load, want := range map[float64][2]uint64{0: {50, 70}, 1: {12, 14}} {
		withGossip(t, load, func(t *testing.T, c *gossipCluster) {
			c.chat()
			if n := c.savesIn(func() { time.Sleep(10 * time.Second) }); n < want[0] || n > want[1] {
				t.Errorf("at load %v: %d checkpoints in 10 s, want %d", load, n, want)
			}
		})
	}
}

func TestBudgetSpacesCheckpointsOfJournals(t *testing.T) {
	for load, want := range map[float64]uint64{0: 12, 0.65: 8, 1: 3} {
		withSender(t, load, func(c *messageCluster, send func(string)) {
			n := c.savesIn(func() {
				for range 60 {
					send(strings.Repeat("more", 500)) // enough for the journal to outgrow its checkpoint
					time.Sleep(time.Second)
				}
			})
			if n+1 < want || n > want+1 {
				c.t.Errorf("at load %v: %d checkpoints in a minute, want %d", load, n, want)
			}
		})
	}
}

func TestBudgetFollowsTheStore(t *testing.T) {
	withSender(t, 0, func(c *messageCluster, _ func(string)) {
		for _, step := range []struct {
			delay time.Duration
			want  save.Budget
		}{{saturatedStore, save.Least}, {time.Millisecond, save.Full}} {
			c.host.intercept(func(_ string, do func()) error {
				time.Sleep(step.delay)
				do()
				return nil
			})
			time.Sleep(15 * time.Second)
			if got := c.host.saves.Budget(); got != step.want {
				c.t.Errorf("with calls of %v, the budget is %v, want %v", step.delay, got, step.want)
			}
		}
	})
}

// They are those of the offer, of its outcome, and of the departure. The target is new, which could cost a fourth.
func TestTransferTakesThreeCheckpoints(t *testing.T) {
	withGossip(t, 1, func(t *testing.T, c *gossipCluster) {
		c.player.input(1, "b")
		timeUntil(func() bool { return c.host.table.find("tally/a").box.Len() == 0 })
		if took := timeUntil(c.redirected); took >= 4*saveTime {
			t.Errorf("the transfer took %v", took)
		}
	})
}

// The limits allow for a tick, and for a checkpoint in flight ahead of each one.
func TestPlayersDoNotWaitForTheBudget(t *testing.T) {
	withGossip(t, 1, func(t *testing.T, c *gossipCluster) {
		c.chat()
		for n := range wire.Input(3) {
			before := responses(c.link)
			c.player.request(n+1, "")
			if took := timeUntil(func() bool { return responses(c.link) != before }); took > 6*saveTime {
				t.Errorf("request %d took %v", n+1, took)
			}
			time.Sleep(1100 * time.Millisecond)
		}
		c.tell("tally/a", "log")
		c.tell("tally/b", "log")
		c.player.input(4, "b")
		if took := timeUntil(c.redirected); took > 50*time.Millisecond+6*saveTime {
			t.Errorf("the transfer took %v", took)
		}
	})
}

func TestTransferCreatesNoRoomUntilItIsStored(t *testing.T) {
	withGossip(t, 0, func(t *testing.T, c *gossipCluster) {
		stored := make(chan struct{})
		c.host.intercept(func(op string, do func()) error {
			if op == "Save" {
				<-stored
			}
			do()
			return nil
		})
		c.player.input(1, "new")
		time.Sleep(150 * time.Millisecond)
		if c.load("tally/new").Claim.Incarnation != 0 {
			t.Error("the target was created")
		}
		close(stored)
		if took := timeUntil(c.redirected); took > saveTime {
			t.Errorf("the transfer took another %v", took)
		}
	})
}

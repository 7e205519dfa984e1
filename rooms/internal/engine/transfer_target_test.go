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
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// ferry transfers all members for the command "NAME DATA", and logs the outcomes.
type ferry struct{ messenger }

func (g *ferry) Command(r rooms.Room, data []byte) ([]byte, error) {
	name, cargo, _ := strings.Cut(string(data), " ")
	if name == "log" {
		return g.messenger.Command(r, data)
	}
	to := rooms.To{Kind: r.Kind(), Name: name, Find: name == "", Existing: cargo == "existing", Join: func(rooms.Member) any { return []byte(cargo) }}
	err := rooms.Transfer(r, to, slices.Collect(r.Members)...)
	if strings.HasSuffix(cargo, "close") {
		r.Close("done")
	}
	return nil, err
}

func (g *ferry) Join(r rooms.Room, _ rooms.Member, data []byte) error {
	switch strings.TrimSuffix(string(data), " close") {
	case "panic":
		panic("in Join")
	case "refuse":
		_ = rooms.Send(r, "tally/ledger", []byte("rejected")) // the test checks that it arrives
		return rooms.Refuse("no")
	}
	return nil
}

func (g *ferry) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) {
	switch m.ID() {
	case 13:
		panic("in Leave")
	case 14:
		g.state.Log = append(g.state.Log, "14 left")
	}
}

func (g *ferry) TransferDone(_ rooms.Room, t rooms.TransferResult) {
	if t.Room == "tally/cursed" {
		panic("in TransferDone")
	}
	g.state.Log = append(g.state.Log, fmt.Sprint(t.Room, " ", t.Err))
}

// ferryCluster is a host with a member in tally/a.
type ferryCluster struct {
	messageCluster
	delay  atomic.Int64 // of each lookup's result
	player *player
}

func newFerryCluster(t *testing.T, d rooms.Durability) *ferryCluster {
	c := &ferryCluster{messageCluster: messageCluster{taskCluster: newTaskCluster(t, d)}}
	c.kind.New, c.kind.Tasks, c.kind.Grace = func() rooms.Handler { return new(ferry) }, nil, 10*time.Minute
	c.kind.Routes = append(slices.Clone(messengerRoutes), rooms.OnJoin((*ferry).Join))
	c.startFerryHost()
	activate(t, c.host.Host, "tally/a", wire.ModeCreate, 0)
	link := newPipe(c.host.Host)
	c.player = newPlayer(link, link.ear, "tally/a", 1, 7)
	c.player.user = "ann"
	c.player.attach(t, peer.WhyJoin, wire.Attach{})
	return c
}

func (c *ferryCluster) startFerryHost() {
	c.hosts++
	var host atomic.Pointer[Host]
	c.host = c.start(directory.NodeID(fmt.Sprint("h#", c.hosts)), func(cfg *Config) {
		cfg.Locate = func(ctx context.Context, q directory.Request) (at directory.Location, err error) {
			h := host.Load()
			switch {
			case c.unreachable.Load() || h == nil:
				return at, wire.Refuse(wire.CodeRoomBroken, "it is broken")
			case q.Make == nil:
				return h.Activate(ctx, q.Room, q.Mode, q.After)
			}
			made := *q.Make
			made.OrJoin = true
			if at, err = h.Create(ctx, q.Room, 0, made); err == nil && q.Mode == wire.ModeAny {
				_, err = h.Reserve(ctx, directory.Reservation{Room: q.Room, Member: q.Member, Filter: q.Filter})
			}
			time.Sleep(time.Duration(c.delay.Load()))
			return at, err
		}
	})
	host.Store(c.host.Host)
}

func forFerryClusters(t *testing.T, test func(*testing.T, *ferryCluster)) {
	for name, d := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, newFerryCluster(t, d)) }) })
	}
}

func (c *ferryCluster) wantMembers(room wire.RoomID, want int) {
	c.t.Helper()
	activate(c.t, c.host.Host, room, wire.ModeJoin, 0)
	if d, err := c.host.admin().Room(c.t.Context(), about(room)); err != nil || len(d.Roll) != want {
		c.t.Errorf("%s has the members %+v, %v; want %d", room, d.Roll, err, want)
	}
}

func TestTransferGivesUpOnATargetThatDoesNotStart(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.unreachable.Store(true)
		c.tell("tally/a", "b")
		time.Sleep(29 * time.Second)
		c.wantLog("tally/a", "")
		time.Sleep(5 * time.Second)
		c.wantLog("tally/a", "tally/b it is broken")
		c.wantMembers("tally/a", 1)
	})
}

func TestTransferToAnExistingRoomCreatesNone(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.tell("tally/a", "b existing")
		time.Sleep(2 * time.Second)
		c.wantLog("tally/a", "tally/b no such room")
		activate(t, c.host.Host, "tally/b", wire.ModeCreate, 0)
		c.tell("tally/a", "b existing")
		time.Sleep(2 * time.Second)
		c.wantMembers("tally/b", 1)
	})
}

func TestOperatorLearnsThatAMemberInTransitWasNotKicked(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.unreachable.Store(true)
		c.tell("tally/a", "b")
		d, err := c.host.admin().Room(t.Context(), about("tally/a"))
		if err != nil || len(d.Roll) != 1 {
			t.Fatal(d.Roll, err)
		}
		id, ban := d.Roll[0].ID, map[string]string{d.Roll[0].User: "banned"}
		if err := c.host.admin().Kick(t.Context(), aboutMember("tally/a", id, "out")); !isInTransit(err) {
			t.Errorf("Kick: %v", err)
		}
		if from, err := c.host.admin().Expel(t.Context(), ban); len(from) > 0 || !isInTransit(err) {
			t.Errorf("Expel: %v, %v", from, err)
		}
		c.unreachable.Store(false)
		time.Sleep(10 * time.Second)
		if from, err := c.host.admin().Expel(t.Context(), ban); !slices.Equal(from, []wire.RoomID{"tally/b"}) || err != nil {
			t.Errorf("Expel after the transfer: %v, %v", from, err)
		}
	})
}

// Its members have nowhere to stay. Only a reminder starts it after the crash.
func TestClosedRoomCompletesItsTransfer(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.unreachable.Store(true)
		c.tell("tally/a", "b close")
		time.Sleep(time.Minute)
		c.host.crash()
		c.unreachable.Store(false)
		c.startFerryHost()
		time.Sleep(time.Minute)
		c.wantMembers("tally/b", 1)
		time.Sleep(c.kind.Grace)
		if c.settle(); !c.load("tally/a").Closed {
			t.Error("the source has not ended")
		}
	})
}

func TestClosedRoomWithoutDurabilityEndsAfterItsTransfer(t *testing.T) {
	for _, command := range []string{"b close", "b refuse close"} {
		synctest.Test(t, func(t *testing.T) {
			c := newFerryCluster(t, rooms.None())
			c.tell("tally/a", command)
			c.player.wait(t, "the end of the membership", func(h heard) bool { return h.kind == peer.KindLeft })
			time.Sleep(c.kind.Grace)
			c.settle()
		})
	}
}

func TestNewTargetWaitsForItsOffer(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.delay.Store(int64(10 * c.kind.EmptyAfter))
		c.tell("tally/a", "b")
		time.Sleep(2 * time.Second)
		c.wantLog("tally/a", "tally/b <nil>")
	})
}

func TestTargetCreatedByARejectedTransferIsDeleted(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.tell("tally/a", "b refuse")
		time.Sleep(5 * time.Second)
		c.wantLog("tally/a", "tally/b no")
		c.wantLog("tally/ledger", "got rejected")
		if !c.load("tally/b").Closed {
			t.Error("the target still exists")
		}
	})
}

func TestPanicsInTransfersAreSkipped(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.tell("tally/a", "b panic")
		time.Sleep(10 * time.Second)
		c.wantLog("tally/a", "tally/b the room's handler failed on this message")
		c.tell("tally/a", "cursed")
		time.Sleep(10 * time.Second)
		c.wantMembers("tally/a", 0)
		c.wantMembers("tally/cursed", 1)
	})
}

func TestPanicInLeaveSparesTheRestOfTheGroup(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		for _, id := range []wire.MemberID{13, 14} {
			link := newPipe(c.host.Host)
			newPlayer(link, link.ear, "tally/a", 1, id).attach(t, peer.WhyJoin, wire.Attach{})
		}
		c.tell("tally/a", "b")
		time.Sleep(20 * time.Second)
		c.wantLog("tally/a", "14 left, tally/b <nil>")
		c.wantMembers("tally/b", 3)
	})
}

func TestFoundRoomReleasesTheSeatsOfItsGroup(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		c.tell("tally/a", " tea")
		time.Sleep(time.Second)
		open, _ := c.host.Open("tally", wire.Filter{}, 1)
		if len(open) != 1 || open[0].Room == "tally/a" || open[0].Members != 1 || open[0].Reserved != 0 {
			t.Errorf("the fullest open room is %+v", open)
		}
	})
}

// format returns the format of a room's stored checkpoint.
func (c *ferryCluster) format(room wire.RoomID) int {
	c.t.Helper()
	var head struct {
		Format int `cbor:"0,keyasint"`
	}
	_, state, err := snapshot.Decode(c.load(room).Data, "tally", 0)
	if err != nil || cbor.Unmarshal(state[8:], &head) != nil {
		c.t.Fatalf("the checkpoint of %s is unreadable: %v", room, err)
	}
	return head.Format
}

// Older builds would start the rooms without the transfer, or stop redirecting its client.
func TestTransfersNeedTheExtendedFormat(t *testing.T) {
	forFerryClusters(t, func(t *testing.T, c *ferryCluster) {
		if c.kind.Durability.Journaled() {
			c.unreachable.Store(true)
			if c.tell("tally/a", "b"); !slices.ContainsFunc(c.load("tally/a").Journal.Entries, func(e []byte) bool { return journal.Kind(e[0]) == journal.Message }) {
				t.Error("older builds can replay the journal")
			}
			return
		}
		want := func(when string, format int, ids ...wire.RoomID) {
			t.Helper()
			for _, id := range ids {
				if got := c.format(id); got != format {
					t.Errorf("%s, %s has format %d, want %d", when, id, got, format)
				}
			}
		}
		c.unreachable.Store(true)
		c.tell("tally/a", "b")
		want("in transit", 3, "tally/a")
		c.unreachable.Store(false)
		time.Sleep(time.Minute)
		want("until the client follows", 3, "tally/a", "tally/b")
		time.Sleep(c.kind.Grace)
		c.settle()
		want("afterwards", 1, "tally/a", "tally/b")
	})
}

// isInTransit reports whether a kick was refused because of a transfer.
func isInTransit(err error) bool {
	return err != nil && wire.CodeOf(err).Code == wire.CodeBusy && strings.Contains(err.Error(), "being transferred")
}

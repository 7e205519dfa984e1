package engine

import (
	"context"
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func TestAlarmIsPassedToABuildThatLoadsItsRoom(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		older := c.kind
		c.kind.StateVersion++
		a, due := c.start("a#1"), time.Now().Add(20*time.Second)
		a.refuse("TakeDue")
		c.visit(a, "alarm 20s")
		peer := &directory.Node{ID: "a#1", Build: "newer", Kinds: []string{"tally"}}
		c.start("b#1", func(cfg *Config) {
			cfg.Kinds = []rooms.Kind{older}
			cfg.Peers = func() []*directory.Node { return []*directory.Node{peer} }
			cfg.Place = func(directory.Want, func(directory.NodeID) bool) (*directory.Node, error) { return peer, nil }
			cfg.Locate = func(ctx context.Context, q directory.Request) (directory.Location, error) {
				return a.Activate(ctx, q.Room, q.Mode, 0)
			}
		})
		c.wantFired(due, onTime)
	})
}

func TestAlarmFiresWhileTheStoreKeepsFailing(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		h, due := c.start("a#1"), time.Now().Add(30*time.Second)
		c.visit(h, "alarm 30s")
		for range 20 {
			h.refuse()
			until(t, "the host notices the outage", h.Health.Unavailable)
			h.reconnect()
			time.Sleep(4 * time.Second)
		}
		c.wantFired(due, 2*remindAhead)
	})
}

func TestRoomThatClosesBeforeItsHandoverIsNoLoss(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		h := c.start("a#1")
		joined(t, h.node, "tally/one")
		r := h.table.find("tally/one")
		p := &handoverRun{left: map[wire.RoomID]*leftRoom{r.id: {durable: true, behind: true}}, every: 1}
		if err := h.admin().CloseWithoutCopy(t.Context(), about(r.id)); err != nil {
			t.Fatal(err)
		}
		<-r.done
		if p.hand(t.Context(), []*room{r}, time.Now().Add(time.Second), 1); len(p.left) > 0 {
			t.Errorf("it is reported as %+v", p.left[r.id])
		}
	})
}

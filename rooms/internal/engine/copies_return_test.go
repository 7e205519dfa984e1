package engine

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// The copy has the changes that were only in the previous process's memory.
func TestHandoverKeepsACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := tallyKind()
		k.Durability = rooms.Checkpoint(time.Hour)
		w := newHandedOver(t, k)
		stateless := k
		stateless.New = func() rooms.Handler { return rooms.Base{} }
		stateless.Routes = nil
		n := w.next(t, true, stateless)
		if rep, _ := n.Handover.Adoption(); rep.Shared != 1 || n.Supervisor.Failures().Lost != 1 {
			t.Errorf("adoption is %+v, with failures %+v", rep, n.Supervisor.Failures())
		}
		listed, err := n.admin().Copies.List(t.Context(), w.p.room)
		if err != nil || len(listed) != 1 || listed[0].Cause != api.CauseLoss {
			t.Fatalf("the copies are %+v, %v", listed, err)
		}
		kept, err := n.admin().Copies.Load(t.Context(), w.p.room, listed[0].Key)
		stored, loadErr := snapshot.LoadOne(t.Context(), n.cfg.Store, w.p.room)
		if err := errors.Join(err, loadErr); err != nil || bytes.Equal(kept.Data, stored.Data) {
			t.Fatalf("the copy is only the store's checkpoint, or: %v", err)
		}
		a, err := copies.LoadStored(map[string]rooms.Kind{k.Name: *w.a.kinds[k.Name]}, nil, w.p.room, kept.Loaded(), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if a.Roster().Len() != 1 || a.Sequence() < 3 {
			t.Errorf("the copy has %d members and ends at message %d, want 1 and all three inputs", a.Roster().Len(), a.Sequence())
		}
	})
}

func TestClosedRoomHasACopyUnlessItWasShortLived(t *testing.T) {
	for _, tc := range []struct {
		age       time.Duration
		new, kept bool
	}{{25 * time.Hour, false, true}, {time.Hour, true, true}, {time.Hour, false, false}} {
		forDurableKinds(t, func(t *testing.T, c *taskCluster) {
			c.kind.New = func() rooms.Handler { return new(tally) }
			h := c.start("a#1")
			_, p, _ := joined(t, h.node, "tally/one")
			p.input(1, "a")
			time.Sleep(10 * time.Second)
			h.stop()
			time.Sleep(tc.age)
			h = c.start("a#2", func(cfg *Config) {
				if tc.new {
					cfg.build = "next"
				}
			})
			activate(t, h.Host, "tally/one", wire.ModeJoin, 0)
			l := newPipe(h.Host)
			p = newPlayer(l, l.ear, "tally/one", 7, 101)
			p.attach(t, peer.WhyJoin, wire.Attach{})
			p.input(1, "b")
			p.input(2, "close")
			time.Sleep(10 * time.Second)
			back, err := h.admin().BringBack(t.Context(), api.BringBackOrder{Room: "tally/one"})
			if err != nil || (back.Room != "") != tc.kept {
				t.Fatalf("%+v: it returns as %+v, %v", tc, back, err)
			}
			if !tc.kept {
				return
			}
			activate(t, h.Host, "tally/one", wire.ModeJoin, 0)
			synctest.Wait()
			if state, err := h.table.find("tally/one").actor.Game().Plain(); !strings.Contains(fmt.Sprint(state), "[a b]") {
				t.Errorf("the room is back with %v, %v; want both inputs", state, err)
			}
		})
	}
}

func TestReturningRoomGetsTheOutcomesThatItMissed(t *testing.T) {
	forMessageClusters(t, func(t *testing.T, c *messageCluster) {
		c.tell("tally/a", "log")
		c.tell("tally/b", "log")
		c.settle()
		c.host.stop()
		time.Sleep(time.Minute)
		c.newBuild = true
		c.startHost()
		c.tell("tally/a", "tally/b defer")
		time.Sleep(5 * time.Second)
		c.unreachable.Store(true) // so that the outcome follows the close
		c.tell("tally/a", "tally/b refuse")
		c.tell("tally/a", "close")
		c.unreachable.Store(false)
		c.settle()
		if back, err := c.host.admin().BringBack(t.Context(), api.BringBackOrder{Room: "tally/a"}); err != nil || back.Room == "" {
			t.Fatalf("it returns as %+v, %v", back, err)
		}
		c.settle()
		c.wantLog("tally/a", "reply  no") // the deferred message is still open
		c.wantLog("tally/b", "got defer, got refuse")
	})
}

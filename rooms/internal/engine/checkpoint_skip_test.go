package engine

import (
	"bytes"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
)

// withUnchangedRoom runs a test with an empty room that ticks on a crowded host, and has just been written.
func withUnchangedRoom(t *testing.T, test func(*messageCluster, *tickLog)) {
	withTicks(t, 2*crowd, func(c *messageCluster, log *tickLog) {
		time.Sleep(5 * time.Second)
		for c.savesIn(100*time.Millisecond) == 0 {
		}
		test(c, log)
	})
}

// setLabel changes the room in its next tick.
func (l *tickLog) setLabel(value string) {
	l.inEachTick(func(r rooms.Room) {
		l.inEachTick(nil)
		r.SetLabels(map[string]string{"label": value})
	})
}

// wantStoredSoon checks that the store has the text after a batch of ticks and a checkpoint interval.
func (c *messageCluster) wantStoredSoon(text string) {
	c.t.Helper()
	time.Sleep(deferFor + 1500*time.Millisecond)
	stored, _ := c.store.Room("tally/a")
	if _, state, err := snapshot.Decode(stored.Data, "tally", 0); err != nil || !bytes.Contains(state, []byte(text)) {
		c.t.Errorf("the store lacks %q: %q, %v", text, state, err)
	}
}

func TestUnchangedRoomIsRarelyWritten(t *testing.T) {
	withUnchangedRoom(t, func(c *messageCluster, _ *tickLog) {
		if n := c.savesIn(6 * maxSkipped); n < 5 || n > 6 {
			t.Errorf("%d checkpoints in %v", n, 6*maxSkipped)
		}
		if unsaved := c.host.table.find("tally/a").info(time.Now()).Unsaved; unsaved > 1.5 {
			t.Errorf("the room reports changes that are unsaved for %g s", unsaved)
		}
	})
}

func TestChangeAfterSkippedCheckpointsIsWritten(t *testing.T) {
	withUnchangedRoom(t, func(c *messageCluster, log *tickLog) {
		for _, value := range []string{"first", "other", "first"} {
			log.setLabel(value)
			c.wantStoredSoon(value)
		}
	})
}

func TestUnchangedRoomIsWrittenAfterARollback(t *testing.T) {
	withUnchangedRoom(t, func(c *messageCluster, log *tickLog) {
		before := c.store.Snapshot()
		log.setLabel("first")
		c.wantStoredSoon("first")
		c.store.Rollback(before)
		time.Sleep(time.Second)
		c.wantStoredSoon("first")
	})
}

func TestNoCheckpointIsSkippedIfRollbacksCanGoUnnoticed(t *testing.T) {
	withUnchangedRoom(t, func(c *messageCluster, _ *tickLog) {
		c.store.HideServer()
		time.Sleep(time.Minute)
		if n := c.savesIn(10 * time.Second); n < 9 {
			t.Errorf("%d checkpoints in 10 s", n)
		}
	})
}

func TestSupersededRoomConfirmsNoCommandThatChangesNothing(t *testing.T) {
	withUnchangedRoom(t, func(c *messageCluster, _ *tickLog) {
		(&memStore{Store: c.store}).takenOver("tally/a")
		if _, err := c.host.Commands.Send(c.t.Context(), "tally/a", actor.Command{Data: []byte("log")}); err == nil {
			t.Error("the command was confirmed")
		}
	})
}

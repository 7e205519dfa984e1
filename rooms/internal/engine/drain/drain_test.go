package drain

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration/migrationtest"
	"github.com/limpet-games/limpet/wire"
)

// cluster is a host with two peers, b and c, which Place tries in that order.
type cluster struct {
	*migrationtest.Host
	free map[directory.NodeID]int // a peer that is missing does not respond
}

func (c cluster) Clustered() bool { return true }

func (c cluster) Has(id wire.RoomID) bool {
	return slices.ContainsFunc(c.Rooms(), func(r migration.Room) bool { return r.ID() == id })
}

func (c cluster) Place(_ directory.Want, skip func(directory.NodeID) bool) (*directory.Node, error) {
	for _, id := range []directory.NodeID{"a#1", "b#1", "c#1"} {
		if !skip(id) {
			return &directory.Node{ID: id}, nil
		}
	}
	return nil, errors.New("no host")
}

func (c cluster) FreeSlots(_ context.Context, n *directory.Node) (int, error) {
	if free, ok := c.free[n.ID]; ok {
		return free, nil
	}
	return 1000, errors.New("timeout")
}

func newDrainer(t *testing.T, rooms int) (*Drainer, cluster) {
	h, _ := migrationtest.NewHost(rooms)
	c := cluster{h, map[directory.NodeID]int{"b#1": 100, "c#1": 100}}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	return New(Config{Node: "a#1", Host: c, Context: t.Context, Go: running.Go}), c
}

func mustStart(t *testing.T, d *Drainer, o Options) {
	t.Helper()
	if _, err := d.Start(t.Context(), o); err != nil {
		t.Fatal(err)
	}
}

func TestDrainThatDoesNotFitIsRejected(t *testing.T) {
	d, c := newDrainer(t, 5)
	c.free["b#1"] = 3
	delete(c.free, "c#1")
	plan, err := d.Start(t.Context(), Options{})
	if err == nil || d.Draining() || plan.Fits || len(plan.Targets) != 1 ||
		!slices.Equal(plan.Unplaced, []wire.RoomID{"tally/3", "tally/4"}) {
		t.Errorf("%+v, %v, draining %v", plan, err, d.Draining())
	}
}

func TestDrainTriesTheNextHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c := newDrainer(t, 10)
		c.Reject = func(_ wire.RoomID, to directory.NodeID, _ time.Duration) error {
			if to == "b#1" {
				return errors.New("full")
			}
			return nil
		}
		mustStart(t, d, Options{})
		time.Sleep(time.Second)
		if s := d.Status(); s.State != Done || s.Moved != 10 || s.Pause.Max != 2 || c.Received("c#1") != 10 || !d.Draining() {
			t.Errorf("%+v", s)
		}
	})
}

func TestRoomPostponesUntilPatienceEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c := newDrainer(t, 3)
		c.Reject = func(id wire.RoomID, _ directory.NodeID, patience time.Duration) error {
			if id == "tally/1" && patience > 0 {
				return migration.ErrNotReady
			}
			return nil
		}
		mustStart(t, d, Options{Patience: 10 * time.Second, Lonely: time.Second})
		time.Sleep(9 * time.Second)
		if s := d.Status(); s.State != Running || len(s.Blockers) != 1 || s.Blockers[0].Room != "tally/1" {
			t.Errorf("%+v", s)
		}
		if err := d.StartUnplanned(Options{}); !errors.Is(err, errAlreadyDraining) {
			t.Errorf("second drain: %v", err)
		}
		time.Sleep(2 * time.Second)
		if s := d.Status(); s.State != Done {
			t.Errorf("%+v", s)
		}
	})
}

func TestDrainWaitsForTheStoreUntilCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c := newDrainer(t, 3)
		c.Down.Store(true)
		mustStart(t, d, Options{})
		time.Sleep(time.Minute)
		if s := d.Status(); s.State != Running || s.Waits == "" || s.Left != 3 {
			t.Errorf("%+v", s)
		}
		if err := d.Cancel(); err != nil || d.Draining() || d.Status().State != Cancelled || d.Cancel() == nil {
			t.Errorf("%v: %+v", err, d.Status())
		}
	})
}

func TestEvacuateLeavesRoomsOnlyDuringAnOutage(t *testing.T) {
	for _, outage := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d, c := newDrainer(t, 3)
			c.Down.Store(outage)
			left := false
			err := d.Evacuate(t.Context(), EvacuateOptions{Deadline: time.Minute, Others: func() bool { return true },
				Leave: func(context.Context) error { left = true; return nil }})
			if err != nil || left != outage || (c.Received("b#1") == 3) == outage {
				t.Errorf("outage %v: left %v, %d migrated, %v", outage, left, c.Received("b#1"), err)
			}
		})
	}
}

// stuck is a host whose migrations end only when it stops.
type stuck struct {
	cluster
	stopped chan struct{}
}

func (s stuck) Migrate(context.Context, wire.RoomID, *directory.Node, time.Duration, migration.Cause) (time.Duration, error) {
	<-s.stopped
	return 0, errors.New("host has stopped")
}

func TestStuckMigrationDoesNotBlockShutdown(t *testing.T) {
	for _, cancelled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d, c := newDrainer(t, 1)
			host := stuck{c, make(chan struct{})}
			defer close(host.stopped)
			d.cfg.Host = host
			mustStart(t, d, Options{})
			time.Sleep(time.Second)
			if cancelled {
				go func() { _ = d.Cancel() }()
				synctest.Wait()
			}
			began := time.Now()
			err := d.Evacuate(t.Context(), EvacuateOptions{Deadline: time.Minute, Others: func() bool { return true }})
			if took := time.Since(began); err != nil || took != time.Minute+inFlightTimeout {
				t.Errorf("cancelled %v: took %v, %v", cancelled, took, err)
			}
		})
	}
}

package balance

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration/migrationtest"
	"github.com/limpet-games/limpet/wire"
)

// newUneven returns a balancer for a host with 20 rooms and an empty peer. It does not run.
func newUneven(auto bool) (*Balancer, *migrationtest.Host, []*migrationtest.Room) {
	h, rooms := migrationtest.NewHost(20)
	return New(Config{
		Node: balanceNode(0, nil).ID, Host: h, Auto: auto, Serves: tallies, Leaving: func() bool { return false },
		Peers: func() []*directory.Node {
			peer := balanceNode(1, nil)
			return []*directory.Node{balanceNode(0, nil), loaded(peer, h.Received(peer.ID), 0)}
		},
	}), h, rooms
}

func TestPolicyWaitsUntilTheDifferenceStays(t *testing.T) {
	for auto, want := range map[bool][]int{false: {20, 20, 20}, true: {20, 10, 10}} {
		synctest.Test(t, func(t *testing.T) {
			b, h, _ := newUneven(auto)
			for round, want := range want {
				if b.round(t.Context()); len(h.Rooms()) != want {
					t.Errorf("auto %v: %d rooms after round %d, want %d", auto, len(h.Rooms()), round, want)
				}
			}
		})
	}
}

func TestSmallImbalanceIsFixedOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, _ := newUneven(true)
		h, _ := migrationtest.NewHost(6)
		b.cfg.Host = h
		for range 3 {
			b.round(t.Context())
		}
		if s, err := b.Start(Options{}); err != nil || len(h.Rooms()) != 6 || s.MovesAll != 3 {
			t.Errorf("%d of 6 rooms have stayed, and the plan is %+v, %v", len(h.Rooms()), s, err)
		}
	})
}

func TestPinnedAndNewRoomsStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, rooms := newUneven(false)
		for i, r := range rooms {
			r.Hashed, r.Arrived = i >= 3, time.Now()
		}
		if s := b.Status(); s.MovesAll != 0 {
			t.Errorf("immediately: %+v", s)
		}
		time.Sleep(minStay)
		if s := b.Status(); s.MovesAll != 3 {
			t.Errorf("later: %+v", s)
		}
	})
}

// After a rollback, the rooms to spread are the ones that have just arrived.
func TestRecentRoomsMigrateOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, rooms := newUneven(false)
		for _, r := range rooms {
			r.Arrived = time.Now()
		}
		time.Sleep(time.Second)
		for recent, want := range map[bool]int{true: 10, false: 0} {
			if s, err := b.Start(Options{Recent: recent}); err != nil || s.MovesAll != want {
				t.Errorf("recent %v: %+v, %v", recent, s, err)
			}
		}
	})
}

func TestPostponedMigrationIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h, _ := newUneven(false)
		h.Reject = func(id wire.RoomID, _ directory.NodeID, _ time.Duration) error {
			return map[wire.RoomID]error{"tally/0": migration.ErrNotReady, "tally/1": errors.New("full")}[id]
		}
		if _, err := b.Start(Options{Rate: 5}); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		b.round(t.Context())
		if s := b.Status(); s.Moved != 8 || s.Failures != 1 || time.Since(start) != 2*time.Second {
			t.Errorf("after %s: %+v", time.Since(start), s)
		}
	})
}

func TestStoreOutageEndsRebalancing(t *testing.T) {
	b, h, _ := newUneven(false)
	if _, err := b.Start(Options{}); err != nil {
		t.Fatal(err)
	}
	h.Down.Store(true)
	b.round(t.Context())
	if _, err := b.Start(Options{}); err == nil || b.Status().Running || len(h.Rooms()) != 20 {
		t.Errorf("%v: %+v", err, b.Status())
	}
}

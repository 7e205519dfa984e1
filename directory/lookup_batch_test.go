package directory

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// roomsOn claims n rooms for a host.
func (c *cluster) roomsOn(host *testNode, n int) (all []Location) {
	c.t.Helper()
	for i := range n {
		at, err := c.claims.claim(wire.Room("chat", fmt.Sprint("r", i)), wire.ModeCreate, 0, host.Self(), host.addr)
		if err != nil {
			c.t.Fatal(err)
		}
		all = append(all, at)
	}
	return all
}

// crash stops a host, and waits for the proof.
func (c *cluster) crash(host *testNode) {
	c.t.Helper()
	host.cutLinks()
	if !c.gateways()[0].detector.Suspect(c.t.Context(), host.Self()) {
		c.t.Fatal("the crash is not proven")
	}
}

// relocate returns the results of Relocate, and how many are locations.
func relocate(t *testing.T, n *testNode, lost []Location) (all []*Location, found int) {
	all, calls := make([]*Location, len(lost)), make([]int, len(lost))
	n.resolver.Relocate(t.Context(), lost[0].Node, lost, func(i int, at *Location) { all[i] = at; calls[i]++ })
	for i, at := range all {
		if calls[i] != 1 || at != nil && (at.Room != lost[i].Room || at.Node == lost[i].Node || at.Epoch <= lost[i].Epoch) {
			t.Errorf("%+v: %d results, the last is %+v", lost[i], calls[i], at)
		}
		if at != nil {
			found++
		}
	}
	return all, found
}

// busyHost counts a host's concurrent activations, and hangs in one room.
type busyHost struct {
	Host
	hangs wire.RoomID

	mu        sync.Mutex
	now, most int
}

func (h *busyHost) Activate(ctx context.Context, room wire.RoomID, mode wire.Mode, floor wire.Epoch) (Location, error) {
	h.add(1)
	defer h.add(-1)
	if room == h.hangs && !retry.Sleep(ctx, time.Minute) {
		return Location{}, wire.Refuse(wire.CodeTimeout, "timed out starting the room")
	}
	return h.Host.Activate(ctx, room, mode, floor)
}

func (h *busyHost) add(n int) (most int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now += n
	h.most = max(h.most, h.now)
	return h.most
}

// newBusyCluster starts three busyHosts and two gateways.
func newBusyCluster(t *testing.T, hangs wire.RoomID) *cluster {
	c := newCluster(t, 0, 0)
	c.before = func(n *testNode) {
		if n.service != nil {
			n.service.cfg.Host = &busyHost{Host: n.host, hangs: hangs}
		}
	}
	return c.grow(3, 2)
}

func TestRoomsFailOverInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms, roundTrip = 1000, 10 * time.Millisecond
		c := newBusyCluster(t, "")
		victim, others := c.hosts()[0], c.hosts()[1:]
		lost := c.roomsOn(victim, rooms)
		c.crash(victim)
		c.claims.delays.Store(int64(roundTrip))
		began := time.Now()
		var results [2][]*Location
		var gateways sync.WaitGroup
		for i, g := range c.gateways() {
			gateways.Go(func() {
				var found int
				if results[i], found = relocate(t, g, lost); found != rooms {
					t.Errorf("gateway %d has located %d of %d rooms", i, found, rooms)
				}
			})
		}
		if gateways.Wait(); t.Failed() {
			return
		}
		// Each of two hosts needs 4 round trips for its share. Lookups of single rooms, 64 at a time, take 16.
		if trips := time.Since(began) / roundTrip; trips > 12 {
			t.Errorf("took %d round trips to the store", trips)
		}
		if asked := c.claims.timesAsked() - rooms; asked != rooms {
			t.Errorf("%d claims for %d rooms", asked, rooms)
		}
		for i, at := range results[0] {
			if *at != *results[1][i] {
				t.Fatalf("the gateways have %+v and %+v", at, results[1][i])
			}
		}
		for _, h := range others {
			if most := h.service.cfg.Host.(*busyHost).add(0); most > maxBatchedStarts {
				t.Errorf("%s has started %d rooms concurrently", h.Self(), most)
			}
			if n := h.host.Rooms(); n < rooms/3 {
				t.Errorf("%s has only %d rooms", h.Self(), n)
			}
			if n := testutil.ToFloat64(h.service.metrics.forwards); n > 0 {
				t.Errorf("%s has forwarded %v lookups", h.Self(), n)
			}
		}
		c.until("every owner has the last room's entry", func() bool {
			a, _ := others[0].service.Entry(lost[rooms-1].Room)
			b, _ := others[1].service.Entry(lost[rooms-1].Room)
			return a == *results[0][rooms-1] && a == b
		})
	})
}

// Single lookups would make an overloaded host slower still.
func TestBusyHostsKeepTheirBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCluster(t, "")
		victim := c.hosts()[0]
		lost := c.roomsOn(victim, 600)
		c.crash(victim)
		for _, h := range c.hosts() {
			h.host.delay.Store(int64(stalledAfter * 3 / 4))
		}
		if _, found := relocate(t, c.gateways()[0], lost); found != len(lost) {
			t.Errorf("located %d of %d rooms", found, len(lost))
		}
	})
}

func TestSlowRoomDoesNotHoldUpItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCluster(t, "chat/r7")
		victim := c.hosts()[0]
		lost := c.roomsOn(victim, 200)
		lost = append(lost, Location{Room: "chat/closed", Node: victim.Self()})
		c.crash(victim)
		began := time.Now()
		all, found := relocate(t, c.gateways()[0], lost)
		if found != len(lost)-2 || all[7] != nil || all[200] != nil {
			t.Errorf("located %d of %d rooms, the slow one at %v, the closed one at %v", found, len(lost), all[7], all[200])
		}
		if took := time.Since(began); took >= stalledAfter/2 {
			t.Errorf("took %s", took)
		}
	})
}

// A gateway that has lost its link proves nothing: the claims protect the rooms, and the batches stop early.
func TestBatchesLeaveRoomsWithALiveHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms = 1000
		c := newBusyCluster(t, "")
		lost := c.roomsOn(c.hosts()[0], rooms)
		if _, found := relocate(t, c.gateways()[0], lost); found > 0 {
			t.Errorf("%d rooms have left their host", found)
		}
		if asked := c.claims.timesAsked() - rooms; asked > 2*batchesPerOwner*maxLookupBatch {
			t.Errorf("%d futile claims", asked)
		}
	})
}

func TestLookupOutlastsAFailedBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCluster(t, "")
		victim := c.hosts()[0]
		lost := c.roomsOn(victim, 10)
		c.crash(victim)
		for _, h := range c.hosts() {
			h.host.delay.Store(int64(2 * stalledAfter))
		}
		var batch sync.WaitGroup
		batch.Go(func() {
			if _, found := relocate(t, c.gateways()[0], lost); found > 0 {
				t.Errorf("%d rooms have started in time", found)
			}
		})
		time.Sleep(stalledAfter / 2)
		c.resolve(c.gateways()[1], Request{Room: lost[0].Room, Mode: wire.ModeJoin, After: lost[0].Epoch, Not: victim.Self()})
		batch.Wait()
	})
}

// Hosts of older releases know no batches, as owners or as new hosts.
func TestBatchesBesideOlderHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, 1)
		c.before = func(n *testNode) {
			n.mesh = link.New(link.Config{Self: string(n.Self()), Cluster: t.Name(), Dial: n.proc.Dial})
			n.mesh.OnCall(callLocate, n.service.handleLocate)
			n.mesh.OnCall(callActivate, n.service.handleActivate)
			n.service.cfg.Mesh, n.detector.cfg.Mesh = n.mesh, n.mesh
		}
		c.start("older", RoleHost, "chat")
		c.agree()
		victim, g := c.hosts()[0], c.gateways()[0]
		lost := c.roomsOn(victim, 100)
		c.crash(victim)
		all, found := relocate(t, g, lost)
		if found == 0 || found == len(lost) {
			t.Errorf("located %d of %d rooms, want those that the newer host both owns and gets", found, len(lost))
		}
		for i, was := range lost {
			if at := c.resolve(g, Request{Room: was.Room, Mode: wire.ModeJoin, After: was.Epoch, Not: was.Node}); all[i] != nil && at != *all[i] {
				t.Errorf("at %+v, then at %+v", all[i], at)
			}
		}
	})
}

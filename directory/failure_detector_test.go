package directory

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// A host's process ends: its rooms are found elsewhere long before gossip or
// the lease's end would say so.
func TestDeadHostIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 2)
		g := c.gateways()[0]
		places := map[wire.RoomID]Location{}
		for i := range 30 {
			room := wire.RoomID(fmt.Sprint("chat/r", i))
			places[room] = c.resolve(g, Request{Room: room, Mode: wire.ModeJoinOrCreate})
		}
		dead := c.hosts()[1]
		start := time.Now()
		c.remove(dead)
		dead.cutLinks()
		if !g.detector.Suspect(context.Background(), dead.Self()) {
			t.Error("refused at its address by two, but not proven gone")
		}
		t.Logf("proven after %s", time.Since(start))
		for room, old := range places {
			if old.Node != dead.Self() {
				continue
			}
			loc := c.resolve(g, Request{Room: room, Mode: wire.ModeJoinOrCreate, After: old.Epoch})
			if loc.Node == dead.Self() || loc.Epoch <= old.Epoch || loc.Incarnation != old.Incarnation {
				t.Errorf("room was at %+v, is at %+v", old, loc)
			}
		}
		t.Logf("all its rooms live elsewhere after %s", time.Since(start))
		if took := time.Since(start); took > 1500*time.Millisecond {
			t.Errorf("took %s", took)
		}
		c.until("all have removed it", func() bool {
			for _, n := range c.nodes {
				if !n.Removed(dead.Self()) || n.View().Node(dead.Self()) != nil {
					return false
				}
			}
			return true
		})
		for _, h := range c.hosts() {
			if n := h.service.table.drop(func(l Location) bool { return l.Node == dead.Self() }); n != 0 {
				t.Errorf("%s keeps %d entries of the dead host", h.Self(), n)
			}
		}
		if !c.claims.hasEnded(dead.Self()) {
			t.Error("its lease was not ended")
		}
	})
}

// Nobody calls Suspect: links break, and that is enough.
func TestBrokenLinkStartsAProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1)
		g := c.gateways()[0]
		dead := c.hosts()[0]
		if _, err := g.mesh.Link(context.Background(), string(dead.Self()), dead.addr); err != nil {
			t.Fatal(err)
		}
		dead.cutLinks()
		c.until("it is removed", func() bool { return g.Removed(dead.Self()) })
	})
}

// A host that answers, or only keeps silent, is not proven gone.
func TestLivingHostIsNotRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1)
		g := c.gateways()[0]
		if g.detector.Suspect(context.Background(), c.hosts()[0].Self()) {
			t.Error("a living host was removed")
		}
		// It accepts connections and says nothing, as a stopped process does.
		silent := c.process().Listen(simLinksPort)
		paused := &Node{ID: MakeNodeID("h9", 1), Role: RoleHost, Link: silent.Addr().String()}
		g.Members.mu.Lock()
		g.Members.left.Put(paused.ID, paused)
		g.Members.mu.Unlock()
		if g.detector.Suspect(context.Background(), paused.ID) {
			t.Error("a silent host was removed")
		}
		if g.detector.Suspect(context.Background(), MakeNodeID("h8", 1)) {
			t.Error("a node that was never heard of was removed")
		}
	})
}

// One node's word does not do: a gateway may be refused where hosts are not.
func TestOneWitnessIsNotProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1)
		g := c.gateways()[0]
		alive := c.hosts()[0]
		wrong := *g.View().Node(alive.Self())
		wrong.Link = net.JoinHostPort(c.process().IP(), simLinks) // where nothing listens
		if g.detector.probe(context.Background(), &wrong) {
			t.Error("a host was removed on one node's word")
		}
		if c.claims.hasEnded(alive.Self()) {
			t.Error("its lease was ended")
		}
	})
}

// With a single other host, it is a gateway that seconds.
func TestGatewaySecondsTheLastHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, 1)
		dead, last := c.hosts()[0], c.hosts()[1]
		dead.cutLinks()
		if !last.detector.Suspect(context.Background(), dead.Self()) {
			t.Error("not proven by a host and a gateway")
		}
		c.until("the gateway has removed it", func() bool { return c.gateways()[0].Removed(dead.Self()) })
	})
}

func TestPresumedGone(t *testing.T) {
	for _, tt := range []struct {
		name                    string
		gateways                int
		crashed, isolated, want bool
	}{
		{name: "only gateway", gateways: 1, crashed: true, want: true},
		{name: "gateways agree", gateways: 3, crashed: true, want: true},
		{name: "another gateway reaches the host", gateways: 2},
		{name: "no other gateway responds", gateways: 2, crashed: true, isolated: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, tt.gateways)
				g, host := c.gateways()[0], c.hosts()[0]
				if tt.isolated {
					c.gateways()[1].cutLinks()
				}
				if tt.crashed {
					host.cutLinks()
				}
				refusing := *g.View().Node(host.Self())
				refusing.Link = net.JoinHostPort(c.process().IP(), simLinks)
				if g.detector.probe(t.Context(), &refusing) || g.Removed(host.Self()) {
					t.Error("gateways alone have proven a crash")
				}
				if got := g.detector.PresumedGone(host.Self()); got != tt.want {
					t.Errorf("PresumedGone = %v, want %v", got, tt.want)
				}
				if time.Sleep(presumeFor + probeTimeout); g.detector.PresumedGone(host.Self()) {
					t.Error("the presumption has not expired")
				}
			})
		})
	}
}

// All who lose a link at once start few probes.
func TestSuspicionsAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 2)
		dead := c.hosts()[2]
		c.remove(dead)
		dead.cutLinks()
		var all sync.WaitGroup
		for i := range 200 {
			all.Go(func() {
				if !c.nodes[i%len(c.nodes)].detector.Suspect(context.Background(), dead.Self()) {
					t.Error("not proven")
				}
			})
		}
		all.Wait()
	})
}

// A restart under the same name at the same address is proof by itself.
func TestRestartBuriesTheBootBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1)
		g := c.gateways()[0]
		before := c.hosts()[0]
		var rooms []wire.RoomID
		for i := range 20 {
			room := wire.RoomID(fmt.Sprint("chat/r", i))
			if c.resolve(g, Request{Room: room, Mode: wire.ModeJoinOrCreate}).Node == before.Self() {
				rooms = append(rooms, room)
			}
		}
		c.remove(before)
		before.cutLinks()
		after := c.startOn(c.process(), before.proc.Listen(simLinksPort), "h0", RoleHost, "chat", "arena")
		c.until("the boot before is gone from all views", func() bool {
			for _, n := range c.nodes {
				if n != after && !n.Removed(before.Self()) || n.View().Node(before.Self()) != nil && n != after {
					return false
				}
			}
			return true
		})
		c.until("the lease of the boot before is ended", func() bool { return c.claims.hasEnded(before.Self()) })
		for _, room := range rooms {
			if loc := c.resolve(g, Request{Room: room, Mode: wire.ModeJoinOrCreate}); loc.Node == before.Self() {
				t.Errorf("room %s is still at the boot before", room)
			}
		}
	})
}

// The owner of a room's partition dies while the room lives elsewhere: another
// replica answers, with the room where it was.
func TestOwnerDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4, 1)
		g := c.gateways()[0]
		for _, owner := range c.hosts()[:2] {
			room := c.roomOn(owner, "arena")
			var home *testNode
			for _, h := range c.hosts() {
				if h != owner {
					home = h
				}
			}
			want, err := home.host.Activate(context.Background(), room, wire.ModeJoinOrCreate, 0)
			if err != nil {
				t.Fatal(err)
			}
			home.service.Register(want)
			c.until("the owner knows", func() bool { _, ok := owner.service.table.get(room); return ok })
			c.remove(owner)
			owner.cutLinks()
			if got := c.resolve(g, Request{Room: room, Mode: wire.ModeJoin}); got != want {
				t.Errorf("found %+v, want %+v", got, want)
			}
			if _, taken := c.claims.counts(); taken > 2 {
				t.Errorf("%d activations", taken)
			}
		}
	})
}

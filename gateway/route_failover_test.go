package gateway

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// batching is a directory whose batches locate all rooms but one.
type batching struct {
	*fakeDirectory
	skips   wire.RoomID
	batches atomic.Int32
}

func (d *batching) Relocate(_ context.Context, failed directory.NodeID, lost []directory.Location, done func(int, *directory.Location)) {
	d.batches.Add(1)
	for i, was := range lost {
		d.mu.Lock()
		places := d.places[was.Room]
		d.mu.Unlock()
		if at := places[len(places)-1]; was.Room != d.skips && at.Node != failed && at.Epoch > was.Epoch {
			done(i, &at)
		} else {
			done(i, nil)
		}
	}
}

// startBatching starts a gateway whose players are in n rooms on a host.
func startBatching(t testing.TB, h *fakeHost, n int) (g *node, d *batching, rooms []wire.RoomID, last attachment) {
	g = start(t, func(c *Config) {
		d = &batching{fakeDirectory: c.Directory.(*fakeDirectory), skips: "chat/r0"}
		c.Directory = d
	})
	g.dir = d.fakeDirectory
	for i := range n {
		rooms = append(rooms, wire.Room("chat", fmt.Sprint("r", i)))
		g.dir.put(h.at(rooms[i], 10))
		_, last = g.connect().joinRoom(h, rooms[i], 10)
	}
	return g, d, rooms, last
}

func expectReattaches(t testing.TB, h *fakeHost, rooms int) {
	seen := map[wire.RoomID]bool{}
	for range rooms {
		a := h.nextAttach()
		if a.Why != peer.WhyReattach || seen[a.Room] {
			t.Fatalf("attach: %+v", a.Attach)
		}
		seen[a.Room] = true
	}
}

func TestRoomsOfACrashedHostAreLookedUpTogether(t *testing.T) {
	simulate(t, func(t testing.TB) {
		h1, h2 := startHost(t, "h1#1"), startHost(t, "h2#1")
		n, d, rooms, _ := startBatching(t, h1, 20)
		n.dir.put(h2.at("chat/other", 10))
		n.connect().joinRoom(h2, "chat/other", 10)
		for _, room := range rooms {
			n.dir.put(h2.at(room, 11))
		}
		before := len(n.dir.requests())
		h1.stop()
		expectReattaches(t, h2, len(rooms))
		if single := n.dir.requests()[before:]; d.batches.Load() != 1 || len(single) != 1 || single[0].Room != d.skips {
			t.Errorf("%d batches and the lookups %+v, want one batch and one lookup", d.batches.Load(), single)
		}
	})
}

func TestRoomsOfALiveHostSurviveAFutileBatch(t *testing.T) {
	simulate(t, func(t testing.TB) {
		h := startHost(t, "h1#1")
		_, _, rooms, last := startBatching(t, h, 5)
		last.link.Close(context.Canceled)
		expectReattaches(t, h, len(rooms))
	})
}

package engine

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/drain"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// fragile does not start for as long as broken says so.
type fragile struct {
	tally
	starts *int
	broken func() bool
}

func (f *fragile) Start(rooms.Room, rooms.Start) {
	if *f.starts++; f.broken() {
		panic("no level of that name\nsecond line")
	}
}

// fragileKind counts the starts of its rooms.
func fragileKind(starts *int, broken func() bool) rooms.Kind {
	k := tallyKind()
	k.New = func() rooms.Handler { return &fragile{starts: starts, broken: broken} }
	return k
}

func (s *memStore) claimed() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claimReqs
}

// Who asks for a room that does not start hears so at once, and the room is not
// tried again for each of them.
func TestBrokenRoomIsAnsweredAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		starts, broken := 0, true
		h := start(t, newMemStore(), "a#1", fragileKind(&starts, func() bool { return broken }))
		id := wire.RoomID("tally/one")
		wantCode(t, h.Host, id, wire.ModeJoinOrCreate, wire.CodeRoomBroken)
		claims := h.memStore().claimed()
		for range 20 {
			wantCode(t, h.Host, id, wire.ModeJoin, wire.CodeRoomBroken)
		}
		if starts != 1 || h.memStore().claimed() != claims {
			t.Errorf("started %d times, claimed %d times more", starts, h.memStore().claimed()-claims)
		}
		if n := h.Supervisor.breakdowns.recentlyRequested(); n != 1 {
			t.Errorf("%v rooms are counted as broken", n)
		}
		wantCode(t, h.Host, id, wire.ModeCreate, wire.CodeRoomExists)
		time.Sleep(brokenPause)
		wantCode(t, h.Host, id, wire.ModeJoin, wire.CodeRoomBroken)
		if starts != 2 {
			t.Errorf("started %d times, want it tried again after a pause", starts)
		}
		broken = false
		time.Sleep(brokenPause)
		activate(t, h.Host, id, wire.ModeJoin, 0)
		if _, still := h.Supervisor.breakdowns.get(id); still {
			t.Error("a room that runs is remembered as broken")
		}
	})
}

// What one incarnation of a room failed on is not held against the next.
func TestNextIncarnationOfABrokenRoomStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		starts, broken := 0, true
		mem := newMemStore()
		h := start(t, mem, "a#1", fragileKind(&starts, func() bool { return broken }))
		id := wire.RoomID("tally/one")
		for range quarantine.MaxFailures {
			wantCode(t, h.Host, id, wire.ModeJoinOrCreate, wire.CodeRoomBroken)
			time.Sleep(brokenPause)
		}
		broken = false
		wantCode(t, h.Host, id, wire.ModeJoinOrCreate, wire.CodeRoomBroken)
		if starts != quarantine.MaxFailures {
			t.Errorf("started %d times, want it quarantined after %d", starts, quarantine.MaxFailures)
		}
		mem.Edit(id, func(r *memstore.Room) { r.Closed, r.Data = true, nil }) // by another host
		activate(t, h.Host, id, wire.ModeJoinOrCreate, 0)
	})
}

// A room that a search makes and that does not start leaves nothing behind.
func TestRoomOfASearchThatDoesNotStartIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		starts, mem := 0, newMemStore()
		h := start(t, mem, "a#1", fragileKind(&starts, func() bool { return true }))
		_, err := h.Create(t.Context(), "tally/drawn", 0, directory.Made{})
		if wire.CodeOf(err).Code != wire.CodeRoomBroken {
			t.Errorf("create: %v", err)
		}
		mem.Edit("tally/drawn", func(r *memstore.Room) {
			if !r.Closed {
				t.Error("the room stays open in the store")
			}
		})
		if all := h.Supervisor.BrokenRooms(10); len(all) != 0 {
			t.Errorf("broken: %+v", all)
		}
	})
}

// neighbours lets hosts know each other, of which each can take any room.
func neighbours(cfg *Config, build string, others ...*directory.Node) {
	cfg.build = build
	cfg.Peers = func() []*directory.Node { return others }
	cfg.Place = func(_ directory.Want, not func(directory.NodeID) bool) (*directory.Node, error) {
		for _, n := range others {
			if !not(n.ID) {
				return n, nil
			}
		}
		return nil, wire.Refuse(wire.CodeUnavailable, "no host could take the room")
	}
}

// A host leaves a room that it can't start to one of another build; when no build
// starts it, the last one says so.
func TestBrokenRoomIsLeftToAnotherBuild(t *testing.T) {
	for name, mended := range map[string]bool{"the other build starts it": true, "none does": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem, starts := newMemStore(), 0
				all := []*directory.Node{{ID: "a#1", Build: "old"}, {ID: "b#1", Build: "old"}, {ID: "c#1", Build: "new"}}
				host := func(n *directory.Node, broken bool) *node {
					v := newView(mem)
					cfg := testConfig(v, n.ID, []rooms.Kind{fragileKind(&starts, func() bool { return broken })})
					neighbours(&cfg, n.Build, all...)
					return startWith(t, v, cfg)
				}
				a, c := host(all[0], true), host(all[2], !mended)
				id := wire.RoomID("tally/one")
				_, err := a.Activate(t.Context(), id, wire.ModeJoinOrCreate, 0)
				if held := (*directory.HeldElsewhere)(nil); !errors.As(err, &held) || held.Node != "c#1" {
					t.Fatalf("activation: %v, want to be sent to the other build", err)
				}
				if mended {
					activate(t, c.Host, id, wire.ModeJoin, 0)
					return
				}
				wantCode(t, c.Host, id, wire.ModeJoin, wire.CodeRoomBroken)
				_, err = a.Activate(t.Context(), id, wire.ModeJoin, 0)
				if held := (*directory.HeldElsewhere)(nil); !errors.As(err, &held) || held.Node != "c#1" {
					t.Errorf("activation: %v, want to hear who holds it", err)
				}
			})
		})
	}
}

// A host that takes no rooms does not keep those that it has let out of memory.
func TestDrainingHostLetsGoOfIdleRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		host := func(id directory.NodeID, others ...*directory.Node) *node {
			v := newView(mem)
			cfg := testConfig(v, id, []rooms.Kind{tallyKind()})
			neighbours(&cfg, "one", others...)
			return startWith(t, v, cfg)
		}
		a, b := host("a#1", &directory.Node{ID: "a#1"}, &directory.Node{ID: "b#1"}), host("b#1")
		id := wire.RoomID("tally/one")
		createForBackend(t, a.Host, id)
		time.Sleep(time.Minute) // longer than an empty room stays
		until(t, "the room is out of memory", func() bool { return a.table.find(id) == nil })
		mem.Edit(id, func(r *memstore.Room) { r.Holder = a.lease.Holder() }) // as hosts of the first release leave it
		if err := a.Drainer.StartUnplanned(drain.Options{}); err != nil {
			t.Fatal(err)
		}
		_, err := b.Activate(t.Context(), id, wire.ModeJoin, 0)
		if held := (*directory.HeldElsewhere)(nil); !errors.As(err, &held) || held.Node != "a#1" {
			t.Fatalf("activation: %v, want to be sent to the holder", err)
		}
		wantCode(t, a.Host, id, wire.ModeJoin, wire.CodeUnavailable)
		activate(t, b.Host, id, wire.ModeJoin, 0)
	})
}

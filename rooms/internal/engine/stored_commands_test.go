package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A room of a state that this build can't read is set aside, begins anew, and comes
// back to the build that can; any host does that, also one that does not hold it.
func TestBrokenRoomIsSetAsideAndPutBack(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(100 * time.Millisecond), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem := newMemStore()
				older := brokerKind(durability)
				newer := older
				newer.StateVersion = older.StateVersion + 1
				host := func(id string, k rooms.Kind) *node {
					v := newView(mem)
					return startWith(t, v, testConfig(snapshot.Sealed(v, sealKeys(t, 'a')), directory.NodeID(id), []rooms.Kind{k}))
				}
				room := wire.Room(older.Name, "one")
				a := host("a#1", newer)
				_, p, first := joined(t, a, room)
				p.moves(1, 3)
				p.waitAck(t, 3, 3)
				a.stop()

				b, c := host("b#1", older), host("c#1", older)
				wantCode(t, b.Host, room, wire.ModeJoin, wire.CodeRoomBroken)
				if all := b.Supervisor.BrokenRooms(10); len(all) != 1 || all[0].Room != room || all[0].Cause == "" {
					t.Errorf("broken rooms: %+v", all)
				}
				aside, err := c.admin().SetAside(t.Context(), because(room, "why not"))
				if err != nil {
					t.Fatal(err)
				}
				kept := wire.RoomID(aside.As)
				if all := b.Supervisor.BrokenRooms(10); len(all) != 0 {
					t.Errorf("still broken: %+v", all)
				}
				wantCode(t, b.Host, room, wire.ModeJoin, wire.CodeNoRoom)
				wantCode(t, b.Host, kept, wire.ModeJoinOrCreate, wire.CodeNoRoom)
				if loc := activate(t, b.Host, room, wire.ModeJoinOrCreate, 0); loc.Incarnation == first.at.Incarnation {
					t.Error("the room did not begin anew")
				}
				b.stop()
				if _, err := c.admin().PutBack(t.Context(), about(kept)); wire.CodeOf(err).Code != wire.CodeRoomExists {
					t.Errorf("put back in place of a room: %v", err)
				}
				if err := c.admin().CloseStoredWithoutCopy(t.Context(), because(room, "why not")); err != nil {
					t.Fatal(err)
				}
				if back, err := c.admin().PutBack(t.Context(), about(kept)); err != nil || back.Room != string(room) {
					t.Fatalf("put back: %+v, %v", back, err)
				}
				d := host("d#1", newer)
				activate(t, d.Host, room, wire.ModeJoin, 0)
				if got, err := d.admin().Room(t.Context(), about(room)); err != nil || len(got.Roll) != 1 || got.Roll[0].Applied != 3 {
					t.Errorf("members: %+v, %v", got.Roll, err)
				}
				l := newPipe(d.Host)
				q := newPlayer(l, l.ear, room, 9, 300)
				if got := q.attach(t, peer.WhyJoin, wire.Attach{}); got.kind != peer.KindAttached {
					t.Errorf("join: %v", got)
				}
			})
		})
	}
}

// Closing lifts what kept a room, and its kind, from starting.
func TestClosingABrokenRoomLiftsItsQuarantine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		starts, broken := 0, true
		h := start(t, newMemStore(), "a#1", fragileKind(&starts, func() bool { return broken }))
		var all []wire.RoomID
		for _, id := range []wire.RoomID{"tally/a", "tally/b", "tally/c"} {
			all = append(all, id)
			wantCode(t, h.Host, id, wire.ModeJoinOrCreate, wire.CodeRoomBroken)
			for i := range quarantine.MaxFailures {
				h.Supervisor.quarantine.Record(id, time.Now().Add(time.Duration(i)*time.Second), true)
			}
		}
		broken = false
		wantCode(t, h.Host, "tally/d", wire.ModeJoinOrCreate, wire.CodeKindUnavailable)
		for _, id := range all {
			if err := h.admin().CloseStoredWithoutCopy(t.Context(), because(id, "why not")); err != nil {
				t.Fatal(err)
			}
		}
		activate(t, h.Host, "tally/d", wire.ModeJoinOrCreate, 0)
		activate(t, h.Host, "tally/a", wire.ModeJoinOrCreate, 0)
		if err := h.admin().CloseStoredWithoutCopy(t.Context(), because("tally/none", "why not")); wire.CodeOf(err).Code != wire.CodeNoRoom {
			t.Errorf("close of no room: %v", err)
		}
	})
}

// The admin API closes a room in the store if its host does not respond.
func TestIdleInstanceStopsAfterItsRoomIsClosedInTheStore(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{
		"none": rooms.None(), "checkpoint": rooms.Checkpoint(100 * time.Millisecond), "journal": rooms.Journal(),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem, kind := newMemStore(), brokerKind(durability)
				host := func(id directory.NodeID) *node {
					v := newView(mem)
					return startWith(t, v, testConfig(v, id, []rooms.Kind{kind}))
				}
				a, b, room := host("a#1"), host("b#1"), wire.Room(kind.Name, "one")
				l, _, _ := joined(t, a, room)
				time.Sleep(2 * auditInterval)
				if a.Rooms() != 1 {
					t.Fatal("the room has stopped although its claim is valid")
				}
				if err := b.admin().CloseStoredWithoutCopy(t.Context(), because(room, "")); err != nil {
					t.Fatal(err)
				}
				time.Sleep(auditInterval + time.Second)
				if a.Rooms() != 0 {
					t.Fatal("the closed room still runs")
				}
				l.wait(t, "gone", isGone(7, wire.CodeNone))
			})
		})
	}
}

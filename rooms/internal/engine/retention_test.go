package engine

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// keptKind is kept for an hour.
func keptKind() rooms.Kind {
	k := tallyKind()
	k.KeepFor = time.Hour
	return k
}

// saved reports whether the store has an open room.
func (s *memStore) has(id wire.RoomID) bool {
	r, found := s.Room(id)
	return found && !r.Closed
}

func TestUnusedRoomsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", keptKind(), fleetingKind(), rooms.Kind{Name: "kept", New: tallyKind().New, Routes: tallyRoutes})
		for _, id := range []wire.RoomID{"tally/left", "tally/again", "kept/left"} {
			createForBackend(t, h.Host, id)
		}
		began := h.table.find("tally/left").claim.Epoch
		_, p, _ := joined(t, h, "tally/played")
		time.Sleep(50 * time.Minute)
		activate(t, h.Host, "tally/again", wire.ModeJoin, 0)
		if !mem.has("tally/left") {
			t.Fatal("a room ends before its time")
		}
		time.Sleep(40 * time.Minute)
		if mem.has("tally/left") {
			t.Error("a room that nobody used for an hour is still there")
		}
		for _, id := range []wire.RoomID{"tally/again", "tally/played", "kept/left"} {
			if !mem.has(id) {
				t.Errorf("%s has ended", id)
			}
		}
		p.input(1, "still here")
		p.waitAck(t, 1, 1)
		// A token proves that the room was there. Its owner hears that it is over, not that it was lost.
		wantCodeAfter(t, h.Host, "tally/left", began-1, wire.CodeNoRoom)
		activate(t, h.Host, "tally/left", wire.ModeJoinOrCreate, 0)
	})
}

func wantCodeAfter(t *testing.T, h *Host, id wire.RoomID, floor wire.Epoch, want wire.Code) {
	t.Helper()
	if _, err := h.Activate(t.Context(), id, wire.ModeJoin, floor); err == nil || wire.CodeOf(err).Code != want {
		t.Errorf("activate %s above %d: %v, want %v", id, floor, err, want)
	}
}

// TestCrashedRoomsEnd: what a host leaves that dies counts as unused from when others find it, if members were in it.
func TestCrashedRoomsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", keptKind(), fleetingKind())
		joined(t, h, "tally/played")
		activate(t, h.Host, "fleeting/one", wire.ModeCreate, 0)
		joined(t, h, "fleeting/played")
		time.Sleep(time.Hour + sweepInterval)
		h.store.fail(errDown)
		h.stop()
		next := start(t, mem, "b#1", keptKind(), fleetingKind())
		time.Sleep(55 * time.Minute)
		if !mem.has("tally/played") {
			t.Error("a room ends although its members may be on their way back")
		}
		if mem.has("fleeting/played") {
			t.Error("what is left of a room without durability stays for ever")
		}
		time.Sleep(30 * time.Minute)
		if mem.has("tally/played") {
			t.Error("a room whose host died stays for ever")
		}
		wantCode(t, next.Host, "tally/played", wire.ModeJoin, wire.CodeNoRoom)
	})
}

// The members that a crashed room still has are no new players, so they do not put off its expiry.
func TestReleasedRoomExpiresWithItsMembers(t *testing.T) {
	kind := tallyKind()
	kind.KeepFor = 4 * time.Minute // and so a sweep each minute
	for range 5 {                  // its first step races with its start
		synctest.Test(t, func(t *testing.T) {
			mem := newMemStore()
			h := start(t, mem, "a#1", kind)
			joined(t, h, "tally/played")
			time.Sleep(10 * time.Second)
			claim := h.table.find("tally/played").claim
			h.store.fail(errDown)
			h.stop()
			time.Sleep(10 * time.Second)
			start(t, mem, "b#1", kind).Records.ReleaseSoon(claim)
			time.Sleep(7 * time.Minute)
			if mem.has("tally/played") {
				t.Error("the room is still there")
			}
		})
	}
}

// TestFormerRoomsStay: a build that takes a kind's durability away does not sweep away what the one before has saved.
func TestFormerRoomsStay(t *testing.T) {
	idle := 3 * time.Hour
	if testing.Short() {
		idle = 4 * sweepInterval
	}
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", tallyKind())
		_, p, _ := joined(t, h, "tally/one")
		p.input(1, "hello")
		p.waitAck(t, 1, 1)
		h.stop()
		fleeting := tallyKind()
		fleeting.Durability = rooms.None()
		start(t, mem, "b#1", fleeting)
		time.Sleep(idle)
		if !mem.has("tally/one") {
			t.Error("the room is gone")
		}
	})
}

// TestRestoredStoreEndsNoLiveRoom: in a backup a room has rested for too long, which another host runs by now.
func TestRestoredStoreEndsNoLiveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		keeps, runs := start(t, mem, "a#1", keptKind()), start(t, mem, "b#1", tallyKind())
		activate(t, keeps.Host, "tally/one", wire.ModeCreate, 0)
		time.Sleep(firstSweep + 5*sweepInterval)
		restore := mem.image()
		joined(t, runs, "tally/one")
		time.Sleep(2*sweepInterval - 2*time.Second) // just before a look
		runs.store.fail(errDown)
		mem.Flush()
		restore()
		time.Sleep(4 * time.Second)
		runs.store.fail(nil)
		time.Sleep(time.Minute)
		if !mem.has("tally/one") || runs.table.find("tally/one") == nil {
			t.Error("a room has ended under its players")
		}
	})
}

func TestRoomsWithTasksStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backend{taken: map[string]string{}, away: true}
		kind := keptKind()
		kind.New, kind.KeepFor = func() rooms.Handler { return &reporter{} }, time.Minute
		kind.Tasks = map[string]rooms.TaskFunc{"report": b.take}
		mem := newMemStore()
		h := start(t, mem, "a#1", kind)
		l, p, _ := joined(t, h, "tally/one")
		p.input(1, "report 1")
		p.waitAck(t, 1, 1)
		l.send(peer.KindLeave, peer.AppendLeave(nil, p.who, 2))
		time.Sleep(20 * kind.KeepFor)
		if !mem.has("tally/one") {
			t.Fatal("a room ended whose task waits")
		}
		b.leave(false)
		until(t, "the task is done", func() bool { time.Sleep(time.Second); return len(b.took()) == 1 })
		time.Sleep(5 * kind.KeepFor)
		if mem.has("tally/one") {
			t.Error("the room stays although its task is done")
		}
	})
}

func TestSavedRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", keptKind(), tickingKind())
		createForBackend(t, h.Host, "tally/old")
		time.Sleep(35 * time.Minute)
		createForBackend(t, h.Host, "tally/idle")
		createForBackend(t, h.Host, "ticking/idle")
		time.Sleep(5 * time.Minute)
		_, p, _ := joined(t, h, "tally/live")
		p.input(1, "hello")
		p.waitAck(t, 1, 1)

		names := func(q api.SavedQuery) (names []string) {
			t.Helper()
			page, err := h.admin().Saved(t.Context(), q)
			if err != nil || page.Next != "" {
				t.Fatal(page, err)
			}
			for _, r := range page.Rooms {
				names = append(names, r.Room)
			}
			return names
		}
		for _, tt := range []struct {
			q    api.SavedQuery
			want []string
		}{
			{api.SavedQuery{Order: api.ByAge}, []string{"tally/old", "tally/idle", "ticking/idle"}},
			{api.SavedQuery{Order: api.ByAge, Limit: 1}, []string{"tally/old"}},
			{api.SavedQuery{Kind: "tally", Limit: 1}, []string{"tally/live"}},
			{api.SavedQuery{Kind: "tally", Name: "o"}, []string{"tally/old"}},
		} {
			if got := names(tt.q); !slices.Equal(got, tt.want) {
				t.Errorf("%+v: %q, want %q", tt.q, got, tt.want)
			}
		}
		d, err := h.admin().SavedRoom(t.Context(), about("tally/live"))
		if err != nil || !d.Live || d.Host != "a" || len(d.Members) != 1 || !strings.Contains(string(d.State), "hello") {
			t.Errorf("%+v, %v", d, err)
		}
		if _, err := h.admin().RemoveSaved(t.Context(), api.SavedRemoval{Room: "tally/live"}); err == nil || !mem.has("tally/live") {
			t.Errorf("a live room is removed: %v", err)
		}
		const yearInMS = 365 * 24 * 3600 * 1000 // as seconds, more than a Duration holds
		if got, err := h.admin().RemoveSaved(t.Context(), api.SavedRemoval{Kind: "tally", Unused: yearInMS}); err != nil || got.Rooms != 0 {
			t.Errorf("unused for a thousand years: %+v, %v", got, err)
		}
		all := api.SavedRemoval{Kind: "tally", Unused: 600, DryRun: true}
		for range 2 {
			got, err := h.admin().RemoveSaved(t.Context(), all)
			if err != nil || got.Rooms != 1 || mem.has("tally/old") != all.DryRun {
				t.Errorf("%+v: %+v, %v", all, got, err)
			}
			all.DryRun = false
		}
	})
}

// The schedule of package retention.
const (
	firstSweep    = time.Minute
	sweepInterval = 10 * time.Minute
)

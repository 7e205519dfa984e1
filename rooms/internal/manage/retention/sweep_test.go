package retention

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// world is a store and a Host. A room's checkpoint is one word that stands for its content.
type world struct {
	*Service
	copies.Host
	t        *testing.T
	store    *memstore.Store
	unusable bool
	calls    []string
}

func newWorld(t *testing.T) *world {
	kinds := map[string]*rooms.Kind{
		"hour":    {New: func() rooms.Handler { return new(rooms.Base) }, KeepFor: time.Hour, Durability: rooms.Journal()},
		"forever": {KeepFor: rooms.ForEver, Durability: rooms.Journal()},
	}
	w := &world{t: t, store: memstore.New()}
	keeper := copies.New(copies.Config{Host: w, Store: w.store})
	go func() { _ = keeper.Run(t.Context()) }() // it returns nil
	w.Service = New(Config{Copies: keeper, Node: "a#1", Host: w, Store: w.store, Unsealed: w.store, Kinds: kinds, Served: kinds, Now: time.Now})
	if err := w.store.TakeLease(t.Context(), "live#1/1", 24*time.Hour); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w *world) Now() time.Time                 { return time.Now() }
func (w *world) Author() uint64                 { return 0 }
func (w *world) OtherBuilds() bool              { return false }
func (w *world) StoreFill() float64             { return 0 }
func (w *world) StoreUsable() bool              { return !w.unusable }
func (w *world) StoreStable(time.Duration) bool { return true }
func (w *world) Release(c snapshot.Claim)       { w.calls = append(w.calls, "release "+string(c.Room)) }
func (w *world) ResumeTasks(id wire.RoomID)     { w.calls = append(w.calls, "resume "+string(id)) }

func (w *world) StartInTurn(_ context.Context, id wire.RoomID) bool {
	w.calls = append(w.calls, "start "+string(id))
	return true
}

func (w *world) Expire(_ context.Context, c snapshot.Claim, _ func()) bool {
	w.calls = append(w.calls, "expire "+string(c.Room))
	return true
}

func (w *world) KeepReceipts(_ context.Context, l snapshot.LoadResult, _ time.Duration) error {
	w.calls = append(w.calls, "receipts "+string(l.Claim.Room))
	return nil
}

func (w *world) Inspect(l snapshot.LoadResult) (look actor.CheckpointSummary, saved time.Time, err error) {
	switch string(l.Data) {
	case "garbage":
		err = errors.New("not a checkpoint")
	case "tasks":
		look.Unfinished = true
	case "members":
		look.Members = slices.Grow(look.Members, 1)[:1]
	}
	return look, saved, err
}

func (w *world) save(id wire.RoomID, holder snapshot.Holder, content string) {
	w.t.Helper()
	nonce := snapshot.Nonce(time.Now().UnixMilli())
	claims, err := w.store.Claim(w.t.Context(), []snapshot.ClaimRequest{{Room: id, Mode: wire.ModeJoinOrCreate, Holder: holder, Nonce: nonce}})
	if err != nil || claims[0].Err != nil {
		w.t.Fatal(claims, err)
	}
	errs, err := w.store.Save(w.t.Context(), []snapshot.SaveRequest{{Claim: claims[0].Claim, Seq: 1, Data: []byte(content)}})
	if err != nil || errs[0] != nil {
		w.t.Fatal(errs, err)
	}
}

func (w *world) has(id wire.RoomID) bool {
	r, found := w.store.Room(id)
	return found && !r.Closed
}

func TestSweepDeletesOnlyExpiredRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.save("hour/expired", lease.Idle, "empty")
		w.save("hour/running", "live#1/1", "empty")
		w.save("hour/crashed", "dead#1/1", "members")
		w.save("hour/busy", lease.Idle, "tasks")
		w.save("hour/unreadable", lease.Idle, "garbage")
		w.save("forever/old", lease.Idle, "empty")
		w.save("unknown/old", lease.Idle, "empty")
		time.Sleep(2 * time.Hour)
		w.save("hour/recent", lease.Idle, "empty")

		dry, err := w.Remove(t.Context(), api.SavedRemoval{Kind: "hour", Unused: 3600, DryRun: true})
		kept := map[string]int64{keptLive: 1, keptBusy: 1, keptUnreadable: 1, keptCrashed: 1}
		if err != nil || dry.Rooms != 1 || !maps.Equal(dry.Kept, kept) {
			t.Errorf("dry run: %+v, %v", dry, err)
		}
		w.unusable = true
		if err := w.sweep(t.Context()); err != nil || !w.has("hour/expired") || w.calls != nil {
			t.Fatalf("the dry run or a sweep of an unusable store had effects: %v, %v", w.calls, err)
		}

		w.unusable = false
		if err := w.sweep(t.Context()); err != nil || w.has("hour/expired") {
			t.Errorf("expired room remains: %v", err)
		}
		slices.Sort(w.calls)
		if want := []string{"receipts hour/expired", "release hour/crashed", "resume hour/busy", "start hour/crashed"}; !slices.Equal(w.calls, want) {
			t.Errorf("calls %q, want %q", w.calls, want)
		}
		if page, err := w.List(t.Context(), api.SavedQuery{}); err != nil || len(page.Rooms) != 7 {
			t.Errorf("remaining: %+v, %v", page.Rooms, err)
		}
		if n := testutil.ToFloat64(w.rooms.WithLabelValues("hour")); n != 5 {
			t.Errorf("gauge counts %v rooms, want 5", n)
		}
	})
}

// A room that was claimed again after the listing is not deleted.
func TestRemovalLosesToClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.save("hour/one", lease.Idle, "empty")
		time.Sleep(time.Hour)
		listed, _, err := w.store.List(t.Context(), "", 9)
		if err != nil || len(listed) != 1 {
			t.Fatalf("%+v, %v", listed, err)
		}
		w.save("hour/one", "live#1/1", "empty")
		rem := w.newRemoval(func(wire.RoomID) (time.Duration, bool) { return time.Minute, true })
		if err := rem.page(t.Context(), listed); err != nil || rem.rooms != 0 {
			t.Errorf("%d rooms removed, %v", rem.rooms, err)
		}
		if err := rem.close(t.Context(), []snapshot.CloseRequest{{Claim: listed[0].Claim}}, []int64{1}); err != nil || rem.rooms != 0 {
			t.Errorf("closed under an old claim: %v", err)
		}
		if _, err := w.Remove(t.Context(), api.SavedRemoval{Room: "hour/one"}); err == nil || !w.has("hour/one") {
			t.Errorf("running room was deleted: %v", err)
		}
	})
}

func TestOneHostSweepsEachKind(t *testing.T) {
	peers := []*directory.Node{
		{ID: "a#1", Role: directory.RoleHost, Kinds: []string{"chat"}},
		{ID: "b#1", Role: directory.RoleHost, Kinds: []string{"chat", "tally"}},
		{ID: "c#1", Role: directory.RoleHost, Kinds: []string{"tally"}},
	}
	for _, n := range peers {
		s := New(Config{Node: n.ID, Peers: func() []*directory.Node { return peers }})
		for kind, want := range map[string]directory.NodeID{"chat": "a#1", "tally": "b#1", "gone": "a#1"} {
			if got := s.responsibleFor(kind); got != (n.ID == want) {
				t.Errorf("%s sweeps %s: %v", n.ID, kind, got)
			}
		}
	}
}

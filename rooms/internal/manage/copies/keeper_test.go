package copies

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// world is a store, and the Host of all its keepers. A room's checkpoint is a word.
type world struct {
	*memstore.Store
	t                    *testing.T
	mixed, full, damaged atomic.Bool
	listed               atomic.Int64 // rooms whose copies were listed
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) { test(&world{Store: memstore.New(), t: t}) })
}

func (w *world) Now() time.Time    { return time.Now() }
func (w *world) OtherBuilds() bool { return w.mixed.Load() }

func (w *world) Author() uint64 { return 0 }

func (w *world) Current(context.Context, wire.RoomID) (api.StoredCopy, bool) {
	return api.StoredCopy{}, false
}

func (w *world) StoreFill() float64 {
	if w.full.Load() {
		return 0.95
	}
	return 0
}

func (w *world) ListCopies(ctx context.Context, ids []wire.RoomID) ([][]snapshot.Copy, error) {
	if w.damaged.Load() {
		return nil, errors.New("malformed")
	}
	w.listed.Add(int64(len(ids)))
	return w.Store.ListCopies(ctx, ids)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// host starts a keeper, and gives it time to settle.
func (w *world) host(build string, set ...func(*Config)) *Keeper {
	cfg := Config{Host: w, Store: w, Build: build, KeepFor: map[string]time.Duration{"k": 0}}
	for _, f := range set {
		f(&cfg)
	}
	time.Sleep(2 * claimSlack)
	k := New(cfg)
	go func() { _ = k.Run(w.t.Context()) }() // it returns nil
	time.Sleep(3 * followInterval)
	return k
}

func (w *world) claim(room wire.RoomID) snapshot.Claim {
	all, err := w.Claim(w.t.Context(), []snapshot.ClaimRequest{{Room: room, Mode: wire.ModeJoinOrCreate, Holder: lease.Idle,
		Nonce: snapshot.Nonce(time.Now().UnixMilli())}})
	w.must(err)
	w.must(all[0].Err)
	return all[0].Claim
}

func (w *world) start(k *Keeper, room wire.RoomID, state string) error {
	c := w.claim(room)
	return k.BeforeStart(w.t.Context(), Start{Claim: c, Data: func() (api.StoredCopy, error) {
		return api.StoredCopy{Claim: c, Data: []byte(state)}, nil
	}})
}

// state returns the checkpoint of a copy.
func (w *world) state(k *Keeper, room wire.RoomID, key string) string {
	w.t.Helper()
	if key == "" {
		return "now"
	}
	c, err := k.Load(w.t.Context(), room, key)
	w.must(err)
	return string(c.Data)
}

func (w *world) copies(k *Keeper, room wire.RoomID) (states []string) {
	all, err := k.List(w.t.Context(), room)
	w.must(err)
	for _, c := range all {
		states = append(states, w.state(k, room, c.Key))
	}
	return states
}

// spans describes what a change has touched.
func (w *world) spans(k *Keeper, id string) (spans []string) {
	page, err := k.FindCopies(w.t.Context(), api.CopiesOrder{Kind: "k", Change: id})
	w.must(err)
	for _, r := range page.Rooms {
		for _, s := range r.Spans {
			room := wire.RoomID(r.Room)
			spans = append(spans, w.state(k, room, s.Before)+"-"+w.state(k, room, s.After))
		}
	}
	return spans
}

func (w *world) want(what string, got []string, want string) {
	w.t.Helper()
	if strings.Join(got, " ") != want {
		w.t.Errorf("%s: %q, want %q", what, got, want)
	}
}

func (w *world) changes(k *Keeper) []api.Change {
	list, err := k.Changes(w.t.Context(), api.ChangesOrder{})
	w.must(err)
	return list.Changes
}

func TestEachDeployIsRecordedOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		var k *Keeper
		for _, build := range []string{"v1", "v1", "v2", "v2", "v1", "v2"} {
			w.host("chat", func(c *Config) { c.KeepFor = map[string]time.Duration{"other": 0} })
			k = w.host(build)
		}
		var got []string
		for _, c := range w.changes(k) {
			got = append(got, c.Action+":"+c.Build)
		}
		w.want("the changes", got, "deploy:v2 rollback:v1 deploy:v2 deploy:v1 deploy:chat")
	})
}

func TestSpansFollowARoomBetweenBuilds(t *testing.T) {
	inWorld(t, func(w *world) {
		old := w.host("v1")
		w.mixed.Store(true)
		next := w.host("v2")
		for i, k := range []*Keeper{old, next, next, old, old, next} { // it is created in the middle of the rollout
			w.must(w.start(k, "k/a", fmt.Sprint(i)))
		}
		id := w.changes(next)[0].ID
		w.want("the spans", w.spans(next, id), "1-3 5-now")

		for i := range 4 * maxCopies {
			w.must(w.start([]*Keeper{old, next}[i%2], "k/a", "later"))
		}
		if n := len(w.copies(next, "k/a")); n != maxCopies {
			w.t.Errorf("the room has %d copies", n)
		}
		w.want("the first span", w.spans(next, id)[:1], "1-3")
	})
}

func TestOtherCodeUnderOneVersionIsADeploy(t *testing.T) {
	inWorld(t, func(w *world) {
		var k *Keeper
		for _, executable := range []string{"amd64.a", "arm64.x", "amd64.a", "amd64.b"} {
			k = w.host("v1", func(c *Config) { c.Executable = executable })
		}
		if all := w.changes(k); len(all) != 2 {
			w.t.Errorf("the changes are %+v", all)
		}
	})
}

func TestRestartOfAnOldHostDoesNotSplitADeploy(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host("v1")
		w.mixed.Store(true)
		w.must(w.start(w.host("v2"), "k/a", "early"))
		w.host("v1")
		k := w.host("v2")
		w.want("the spans", w.spans(k, w.changes(k)[0].ID), "early-now")
	})
}

func TestCostFollowsTheRoomsInUse(t *testing.T) {
	inWorld(t, func(w *world) {
		for i := range 3 * findListed {
			w.claim(wire.Room("k", fmt.Sprint(i)))
		}
		w.host("v1")
		k := w.host("v2")
		w.must(w.start(k, "k/7", "old"))
		w.must(w.start(k, "k/new", "new"))
		page, err := k.FindCopies(w.t.Context(), api.CopiesOrder{Kind: "k", Change: w.changes(k)[0].ID})
		if err != nil || len(page.Rooms) != 1 || page.Untouched != 3*findListed || w.listed.Load() != 3 {
			w.t.Errorf("after %d lookups: %+v, %v", w.listed.Load(), page, err)
		}
	})
}

func TestRoomsStartWithoutCopiesIfTheyMust(t *testing.T) {
	inWorld(t, func(w *world) {
		w.claim("k/a")
		k := w.host("v1")
		w.full.Store(true)
		w.must(w.start(k, "k/a", "full"))
		w.want("the copies in a full store", w.copies(k, "k/a"), "")

		k = w.host("v2")
		w.damaged.Store(true)
		if w.start(k, "k/a", "first") == nil {
			w.t.Error("the room starts at the first failure")
		}
		w.must(w.start(k, "k/a", "second"))
		time.Sleep(2 * followInterval)
		if all := w.changes(k); !all[0].Incomplete || !all[1].Incomplete {
			w.t.Errorf("the changes are %+v", all)
		}
	})
}

func TestExpiredRoomHasACopyIfItsRetentionWasShortened(t *testing.T) {
	inWorld(t, func(w *world) {
		kinds := map[string]*rooms.Kind{"k": {Name: "k", Durability: rooms.Journal()}}
		for i, want := range []string{"", "last"} {
			k := w.host("v1", func(c *Config) { c.KeepFor["k"] = time.Hour >> i })
			room := wire.Room("k", fmt.Sprint(i))
			w.must(k.BeforeExpiry(w.t.Context(), kinds, []snapshot.LoadResult{{Claim: w.claim(room), Data: []byte("last")}}))
			w.want("the copies", w.copies(k, room), want)
		}
	})
}

func TestBeforePrefersTheCopyWithLostData(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host("v1")
		c, ctx := w.claim("k/a"), w.t.Context()
		k := w.host("v2")
		deploy := w.changes(k)[0].ID
		wantBefore := func(want string) {
			got, err := k.Before(ctx, c.Room, deploy)
			w.must(err)
			w.want("the copy", []string{string(got.Data)}, want)
		}
		if _, err := k.Before(ctx, c.Room, deploy); !errors.Is(err, snapshot.ErrNoCopy) {
			w.t.Errorf("an untouched room has a copy: %v", err)
		}
		w.must(w.start(k, c.Room, "first"))
		wantBefore("first")
		time.Sleep(time.Second)
		c = w.claim(c.Room)
		w.must(k.Keep(ctx, Copy{Cause: api.CauseLoss, StoredCopy: api.StoredCopy{Claim: c, Data: []byte("diverged")}}))
		wantBefore("diverged")
	})
}

func TestOriginalsAreCopies(t *testing.T) {
	inWorld(t, func(w *world) {
		k, c, ctx := w.host("v1"), w.claim("k/a"), w.t.Context()
		origin := snapshot.Origin{Room: c.Room, Incarnation: c.Incarnation, At: time.Now(), Expires: time.Now().Add(KeptFor)}
		_, err := memstore.KeepOriginal(ctx, w, lease.Idle, origin, []byte("original"))
		w.must(err)
		time.Sleep(time.Second)
		w.must(k.Keep(ctx, Copy{Cause: api.CauseEnd, StoredCopy: api.StoredCopy{Claim: c, Data: []byte("copy")}}))
		w.want("the copies", w.copies(k, c.Room), "original copy")
		w.must(k.Delete(ctx, c.Room, func(api.Copy) bool { return true }))
		w.want("the copies after a deletion", w.copies(k, c.Room), "")
	})
}

func TestLossIsReportedAfterARestartOrARollback(t *testing.T) {
	inWorld(t, func(w *world) {
		k, c := w.host("lossy"), w.claim("k/a")
		data := func() (api.StoredCopy, error) { return api.StoredCopy{Claim: c, Data: []byte("gems")}, nil }
		w.must(k.BeforeStart(w.t.Context(), Start{Claim: c, Data: data, Loss: "no place", Lost: []string{"Gems"}}))
		for _, build := range []string{"lossy", "good"} {
			if got := w.host(build).RecordedLoss(); !strings.Contains(got, "build lossy had no place for Gems of kind k") {
				w.t.Errorf("build %s reports %q", build, got)
			}
		}
		if got := latestLoss([]api.Change{k.deploy.Load().Change}, time.Now().Add(KeptFor)); got != "" {
			w.t.Errorf("after the copies have expired, the report is %q", got)
		}
	})
}

func TestEditsDoNotDisplaceTheRecordOfARestore(t *testing.T) {
	inWorld(t, func(w *world) {
		k := w.host("v1")
		restore, err := k.Record(w.t.Context(), api.Change{Action: api.ActionRestore, Before: w.changes(k)[0].ID})
		w.must(err)
		for range maxCommands + 1 {
			_, err := k.Record(w.t.Context(), api.Change{Action: "set"})
			w.must(err)
		}
		if all := w.changes(k); len(all) != maxCommands+2 || all[maxCommands].ID != restore.ID {
			w.t.Errorf("%d changes are recorded, and the oldest are %+v", len(all), all[len(all)-2:])
		}
	})
}

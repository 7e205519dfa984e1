package tablecache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

type balance struct{ Gold int }

func (b balance) Check() error {
	if b.Gold < 0 {
		return errors.New("negative")
	}
	return nil
}

var prices = rooms.NewTable("prices", func() balance { return balance{Gold: 25} })

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// rig is a cache on a store, in which the test plays the table's room.
type rig struct {
	*Cache
	t     *testing.T
	store *memstore.Store
	room  snapshot.Store // its connection
	claim snapshot.Claim
	saves uint64

	mu          sync.Mutex
	calls       []string // of the cache
	down, doubt error
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, store: memstore.New()}
	r.room = r.store.Connect(func(_ context.Context, _ string, do func()) error { do(); return nil })
	return r
}

func (r *rig) set(field *error, to error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*field = to
}

func (r *rig) start(kinds ...rooms.Kind) {
	store := r.store.Connect(func(_ context.Context, op string, do func()) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.calls = append(r.calls, op); r.down == nil {
			do()
		}
		return r.down
	})
	r.Cache = New(Config{Kinds: kinds, Store: store, Vouch: func(context.Context, wire.RoomID) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.doubt
	}})
	go func() { _ = r.Run(r.t.Context()) }() // it returns no error
}

// restart gives the room its next claim, as an edit does before it saves.
func (r *rig) restart() {
	req := snapshot.ClaimRequest{Room: "prices/live", Holder: "a/1", Nonce: r.claim.Nonce + 1, Mode: wire.ModeJoinOrCreate}
	r.claim = must(r.room.Claim(r.t.Context(), []snapshot.ClaimRequest{req}))[0].Claim
}

func (r *rig) save(gold int) {
	k := must(prices.Kind().Checked())
	a := must(actor.New(actor.Config{Kind: &k, Room: r.claim.Room, Incarnation: r.claim.Incarnation, Epoch: r.claim.Epoch}, time.Now()))
	body, _, err := a.Encoder().EncodeDraft(must(game.NewDraft(&k, must(document.Parse(fmt.Appendf(nil, `{"Gold":%d}`, gold))))))
	r.saves++
	head := snapshot.Header{Kind: k.Name, Incarnation: r.claim.Incarnation, Epoch: r.claim.Epoch, Seq: r.saves}
	data := must(snapshot.Encode(head, envelope.SealState(nil, time.Now(), must(body, err))))
	if err := must(r.room.Save(r.t.Context(), []snapshot.SaveRequest{{Claim: r.claim, Seq: r.saves, Data: data}}))[0]; err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) edit(gold int) {
	r.restart()
	r.save(gold)
}

// want checks the value two seconds later.
func (r *rig) want(gold int, when string) {
	r.t.Helper()
	time.Sleep(2 * time.Second)
	if got := prices.FromContext(gametable.NewContext(r.t.Context(), r.Cache)).Gold; got != gold {
		r.t.Errorf("%s: got %d, want %d", when, got, gold)
	}
}

// callsIn returns the cache's calls of the store during the next d.
func (r *rig) callsIn(d time.Duration) string {
	r.mu.Lock()
	before := len(r.calls)
	r.mu.Unlock()
	time.Sleep(d)
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.ToLower(strings.Join(slices.Compact(slices.Clone(r.calls[before:])), " "))
}

func TestFollowsTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.start(prices.Kind())
		r.want(25, "without a room")
		r.edit(30)
		r.want(30, "after an edit")
		if calls := r.callsIn(time.Minute); calls != "check" {
			t.Errorf("an idle cache calls %q", calls)
		}

		before := r.store.Snapshot()
		r.restart()
		r.want(30, "between an edit's claim and its checkpoint")
		r.save(40)
		r.want(40, "after that checkpoint")
		r.store.Rollback(before)
		r.want(40, "after a rollback")
		r.store.Flush()
		r.want(40, "after the loss of the store")
		r.set(&r.down, errors.New("down"))
		r.edit(50)
		r.want(40, "during an outage")
		r.set(&r.down, nil)
		r.want(50, "after it")
		r.edit(-1)
		r.want(50, "after an edit that this build's Check refuses")
		must(r.room.Close(t.Context(), []snapshot.CloseRequest{{Claim: r.claim}}))
		r.want(25, "after a close")
		r.edit(60)
		r.want(60, "in the next incarnation")
	})
}

func TestDefaultsNeverStandInForAStoredValue(t *testing.T) {
	for name, spoil := range map[string]func(*rig){
		"store does not respond": func(r *rig) { r.down = errors.New("down") },
		"awaits a restore":       func(r *rig) { r.store.Flush(); r.doubt = errors.New("awaits a restore") },
		"checkpoint":             func(r *rig) { r.store.Edit(r.claim.Room, func(room *memstore.Room) { room.Data = []byte("damaged") }) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.edit(30)
			spoil(r)
			r.start(prices.Kind())
			time.Sleep(time.Minute)
			if err := r.Check(); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("got %v, want an error with %q", err, name)
			}
			r.edit(30)
			r.set(&r.down, nil)
			r.set(&r.doubt, nil)
			if err := r.Await(t.Context()); err != nil {
				t.Error(err)
			}
			r.want(30, "after the repair")
			if all := must(Read(t.Context(), r.room, map[string]rooms.Kind{"prices": prices.Kind()})); *all.Get(prices).Shared.(*balance) != (balance{30}) {
				t.Errorf("an offline command reads %v", all.Get(prices).Shared)
			}
		})
	}
}

func TestCostsNothingWithoutTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.start(rooms.Kind{Name: "bank", Names: []string{"live"}, New: func() rooms.Handler { return rooms.Base{} }})
		if err, calls := r.Check(), r.callsIn(time.Minute); err != nil || calls != "" {
			t.Errorf("got %v and the calls %q", err, calls)
		}
	})
}

// reader calls between between two reads.
type reader struct {
	rooms.Base
	between func() `cbor:"-"`
	read    []int  `cbor:"-"`
}

func (h *reader) Start(r rooms.Room, _ rooms.Start) {
	h.read = append(h.read, prices.Get(r).Gold)
	h.between()
	h.read = append(h.read, prices.Get(r).Gold)
}

func (h *reader) Stop(r rooms.Room) { h.read = append(h.read, prices.Get(r).Gold) }

func TestValueLastsForOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.start(prices.Kind())
		r.want(25, "at first")
		h := &reader{between: func() { r.edit(30); r.want(30, "during the call") }}
		k := must(rooms.Kind{Name: "reader", New: func() rooms.Handler { return h }}.Checked())
		must(actor.New(actor.Config{Kind: &k, Room: "reader/a", Tables: r.Cache}, time.Now())).Stop(time.Now())
		if !slices.Equal(h.read, []int{25, 25, 30}) {
			t.Errorf("two calls have read %v", h.read)
		}
	})
}

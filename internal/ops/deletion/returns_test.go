package deletion

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

const ann = "ann@example.com"

var annsRoom = wire.Room("profile", userroom.Name(ann))

// host is a Queue that notes what it does.
type host struct {
	*testing.T
	*Queue
	store *memstore.Store
	did   []string
}

func newHost(t *testing.T) *host {
	h := &host{T: t, store: memstore.New()}
	h.Queue = New(Config{Store: h.store, Now: time.Now, Log: zerolog.Nop(),
		Erase: func(_ context.Context, d *api.UserDeletion) error {
			time.Sleep(time.Second)
			h.did = append(h.did, "erase "+d.User)
			return nil
		},
		Tell: func(_ context.Context, room, user string) error {
			h.did = append(h.did, room+" "+user)
			return nil
		}})
	return h
}

func (h *host) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *host) delete(user string) {
	h.Helper()
	_, err := h.Delete(h.Context(), user)
	h.must(err)
	h.want("erase " + user)
	time.Sleep(time.Second)
}

// want runs the repeats that are due, and checks what has been done since the last call.
func (h *host) want(did ...string) {
	h.Helper()
	if !h.repeatDue(h.Context()) || !slices.Equal(h.did, did) {
		h.Fatalf("did %q, want %q: %v", h.did, did, h.Overdue())
	}
	h.did = nil
}

func TestOwnRoomsDoNotReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, began := newHost(t), time.Now()
		h.delete(ann)
		for _, c := range []struct {
			Return
			refused bool
		}{
			{Return{Room: annsRoom, AsOf: api.UnknownAge}, true},
			{Return{Room: annsRoom, AsOf: began.Add(time.Second / 2)}, true},
			{Return{Room: "profile/bob", Source: annsRoom, AsOf: began}, true},
			{Return{Room: annsRoom, Source: "profile/bob", AsOf: began}, false},
			{Return{Room: annsRoom, AsOf: time.Now()}, false},
			{Return{Room: "profile/bob", AsOf: began}, false},
		} {
			if err := h.Before(t.Context(), c.Return); (reason.Of(err) == reason.UserDeleted) != c.refused {
				t.Errorf("%+v: %v", c, err)
			} else if !c.refused {
				h.must(h.After(t.Context(), c.Return))
			}
		}
		h.want()
		if err := h.After(t.Context(), Return{Room: annsRoom, AsOf: began}); reason.Of(err) != reason.UserDeleted {
			t.Errorf("a restore that the deletion has overtaken ends with %v", err)
		}
		h.want("erase " + ann)
	})
}

func TestGlobalRoomsAreToldAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t)
		h.delete("bob")
		ret := Return{Room: "wins/0", Global: true, AsOf: time.Now()}
		h.delete(ann)
		h.must(h.Before(t.Context(), ret))
		h.want()
		time.Sleep(returnTime) // the node has crashed before After
		h.want("wins/0 " + ann)

		ret.AsOf, ret.Part = api.UnknownAge, []byte(`{"b\u006fb":1}`)
		h.must(h.Before(t.Context(), ret))
		h.must(h.After(t.Context(), ret))
		time.Sleep(returnTime)
		h.want("wins/0 bob")
	})
}

func TestRestoredStoreRepeatsLaterDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t)
		restore := func(backup *memstore.Snapshot) {
			records, err := Export(t.Context(), h.store)
			h.must(err)
			h.store.Rollback(backup)
			for range 2 {
				_, err = Merge(t.Context(), h.store, records)
				h.must(err)
			}
		}
		h.delete("bob")
		before := h.store.Snapshot()
		h.delete(ann)
		after := h.store.Snapshot() // she may have a new profile in this one
		afresh := Return{Room: annsRoom, AsOf: time.Now()}
		time.Sleep(time.Hour)
		restore(before)
		h.want("erase " + ann)
		restore(after)
		h.want()
		h.must(h.Before(t.Context(), afresh))
	})
}

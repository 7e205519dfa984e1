package memstore_test

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

func direct(_ context.Context, _ string, do func()) error {
	do()
	return nil
}

func TestContract(t *testing.T) {
	stores := map[*testing.T]*memstore.Store{}
	storetest.Run(t, func(t *testing.T) snapshot.Store {
		if stores[t] == nil {
			stores[t] = memstore.New()
		}
		return stores[t].Connect(direct)
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestRollbackAndFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, s := t.Context(), memstore.New()
		c := must(s.Claim(ctx, []snapshot.ClaimRequest{{Room: "k/a", Holder: "a/1", Nonce: 1, Mode: wire.ModeCreate}}))[0].Claim
		write := func(n uint64, text string) {
			data := []byte(text)
			err := errors.Join(
				must(s.Save(ctx, []snapshot.SaveRequest{{Claim: c, Seq: n, Data: data}}))[0],
				must(s.Append(ctx, []snapshot.AppendRequest{{Claim: c, First: n, Entries: [][]byte{data}}}))[0],
				s.Remind(ctx, []snapshot.Reminder{{Room: c.Room, At: time.Now(), Data: data}}),
				s.ChangeTable(ctx, "bans", n-1, n, map[string][]byte{"row": data}),
			)
			if err != nil {
				t.Fatal(err)
			}
			must(s.Beat(ctx, "a", n))
		}
		read := func() []any {
			b := must(s.Beat(ctx, "a", 0))
			return []any{must(s.Load(ctx, []wire.RoomID{c.Room})), s.Reminders(), must(s.Table(ctx, "bans", 0)), b.Last, b.Mark}
		}
		if err := s.TakeLease(ctx, "a/1", 2*time.Second); err != nil {
			t.Fatal(err)
		}
		write(1, "old")
		want, before := read(), s.Snapshot()
		for range 2 {
			write(2, "new")
			must(s.Close(ctx, []snapshot.CloseRequest{{Claim: c}}))
			if err := s.EndLease(ctx, "a/1"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(900 * time.Millisecond)
			s.Rollback(before)
			if got := read(); !reflect.DeepEqual(got, want) {
				t.Errorf("after the rollback: %v, want %v", got, want)
			}
			if !must(s.LeaseAlive(ctx, "a/1")) {
				t.Error("the lease is not revived")
			}
		}
		time.Sleep(200 * time.Millisecond)
		if must(s.LeaseAlive(ctx, "a/1")) {
			t.Error("the rollback extended the lease")
		}
		mark := must(s.Beat(ctx, "a", 0)).Mark
		s.Flush()
		if _, found := s.Room(c.Room); found || must(s.Beat(ctx, "a", 0)).Mark == mark {
			t.Error("a room or the mark survived the flush")
		}
	})
}

func TestLostReply(t *testing.T) {
	s, lost := memstore.New(), errors.New("lost")
	c := s.Connect(func(_ context.Context, op string, do func()) error {
		if op == "Claim" {
			do()
		}
		return lost
	})
	res, err := c.Claim(t.Context(), []snapshot.ClaimRequest{{Room: "k/a", Holder: "a/1", Nonce: 1, Mode: wire.ModeCreate}})
	if _, found := s.Room("k/a"); res != nil || !errors.Is(err, lost) || !found {
		t.Errorf("claim: %v, %v; stored: %t", res, err, found)
	}
	if err := c.TakeLease(t.Context(), "a/1", time.Hour); !errors.Is(err, lost) || must(s.LeaseAlive(t.Context(), "a/1")) {
		t.Errorf("a call that was not delivered: %v", err)
	}
}

package lossguard

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// absent are the claims of rooms that the store lacks.
type absent Purpose

func (p absent) Purpose(wire.RoomID) Purpose { return Purpose(p) }

func (absent) Load(context.Context, wire.RoomID) (snapshot.LoadResult, error) {
	return snapshot.LoadResult{Err: snapshot.ErrNoRoom}, nil
}

func TestRoomsThatMayHaveExistedWaitUntilTheLossIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := memstore.New()
		store := mem.Connect(func(_ context.Context, _ string, do func()) error { do(); return nil })
		g := New(Config{Store: store})
		go func() { _ = g.Run(t.Context()) }()
		beat := func() {
			b, err := store.Beat(t.Context(), "a#1", 0)
			if err != nil {
				t.Fatal(err)
			}
			g.Observe(Heartbeat{Store: storeloss.ID(b.Mark), Now: b.Time})
		}
		want := func(when string, held ...Purpose) {
			t.Helper()
			for _, p := range []Purpose{Command, StartNew, StartAny} {
				err := g.Pass(t.Context(), "tally/one", absent(p))
				if waits := slices.Contains(held, p); waits && !errors.Is(err, ErrAwaitsRestore) || !waits && err != nil {
					t.Errorf("%s: a claim with purpose %d gets %v", when, p, err)
				}
			}
			if err := g.Check(); (err != nil) != (len(held) > 0) {
				t.Errorf("%s: the report is %v", when, err)
			}
		}

		beat()
		want("at first")
		mem.Flush()
		beat()
		want("after the loss", StartAny)
		if err := g.Accept(t.Context()); err != nil {
			t.Fatal(err)
		}
		want("after it is accepted")
	})
}

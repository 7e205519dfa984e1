package receipts

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

func TestAnotherHostFindsAReceiptUntilItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New().Connect(func(_ context.Context, _ string, do func()) error { do(); return nil })
		host := func() *Archives {
			return New(Config{Store: store, Clock: clock.New(zerolog.Nop(), nil), Rewrites: recentwrites.New(time.Second, zerolog.Nop()),
				Live: func(wire.RoomID) bool { return true }, MaxRoomBytes: 1})
		}
		key := wire.Instance{1}
		if err := host().Write(t.Context(), "bank/one", []checkpoint.Receipt{{ID: key[:]}}); err != nil {
			t.Fatal(err)
		}

		other := host()
		go func() { _ = other.Run(t.Context()) }()
		a := other.Acquire("bank/one")
		defer other.Release(a)
		if err := other.Load(t.Context(), a, time.Now()); err != nil {
			t.Fatal(err)
		}
		for _, kept := range []bool{true, false} {
			if found, err := a.Find(key); err != nil || (found != nil) != kept || (other.Refusal(a, false) != nil) != kept {
				t.Errorf("want it kept: %t; got %v, %v, and the refusal %v", kept, found, err, other.Refusal(a, false))
			}
			time.Sleep(KeptFor + time.Minute)
		}
	})
}

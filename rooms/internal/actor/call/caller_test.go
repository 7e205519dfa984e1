package call_test

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
)

func TestPanicIsBlamedOnTheOutermostCallAndSkippedNextTime(t *testing.T) {
	outer, inner := poison.OfCall(poison.Back, 1, "", 1), poison.OfCall(poison.Leave, 2, "", 0)
	b := parttest.New(t, rooms.Kind{}, rooms.Base{})
	b.Calls.Call(outer, "", func() { b.Calls.Call(inner, "", func() { panic("bug") }) })
	p, blamed := b.Calls.Poisoned()
	if b.Env.Failure == nil || !blamed || p != outer || !b.Calls.Settles(p) {
		t.Fatalf("failure %v is blamed on %v (%t)", b.Env.Failure, p, blamed)
	}
	next := parttest.New(t, rooms.Kind{}, rooms.Base{})
	next.Calls.Poison.Add(p)
	next.Calls.Call(outer, "", func() { t.Error("the call is made again") })
}

func TestReadOnlyCallChangesNothing(t *testing.T) {
	b := parttest.New(t, rooms.Kind{}, rooms.Base{})
	source := *b.Env.Source
	err := b.Calls.CallReadOnly(func() error {
		b.Env.Rand.Uint64()
		return b.Calls.CheckLasting()
	})
	if err == nil || b.Env.Commit.Modified() || *b.Env.Source != source {
		t.Errorf("error %v, modified %t, or a random number is gone", err, b.Env.Commit.Modified())
	}
}

package game

import (
	"testing"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestShopFollowsTheTable(t *testing.T) {
	w := roomtest.NewWorld(t, ShopKind(), Economy.Kind())
	ann := w.Join("shop", "ann", nil)
	w.SetTable(Economy, func(b *Balance) { b.Prices["sword"] = 45 })
	if _, err := ann.Request(Buy{"sword", 30}); err == nil {
		t.Error("the old price still holds")
	}
	if _, err := ann.Request(Buy{"sword", 45}); err != nil {
		t.Error(err)
	}
	if s := roomtest.State[shop](ann.Room()); s.Gold != 55 || len(s.Items) != 1 {
		t.Errorf("Ann has %+v, want one sword and 55 gold", s)
	}
}

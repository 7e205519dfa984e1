package ending

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/wire"
)

func TestCloseIsAnnouncedOnceWhenDurableAndNotHeld(t *testing.T) {
	b := parttest.New(t, rooms.Kind{}, rooms.Base{})
	x := New(b.Env)
	x.Close("won")
	if x.Announce() || x.Refusal().Code != wire.CodeBusy {
		t.Errorf("before the save a client gets %v", x.Refusal())
	}
	b.Store()
	x.Hold(true)
	if x.Announce() {
		t.Error("a close that is held is announced")
	}
	x.Hold(false)
	if first, again := x.Announce(), x.Announce(); !first || again || x.Refusal().Text != "won" {
		t.Errorf("announced %t, again %t, and a client gets %v", first, again, x.Refusal())
	}
}

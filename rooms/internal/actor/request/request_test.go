package request

import (
	"bytes"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/wire"
)

func TestResponseWaitsForTheStoreAndStaysUntilConfirmed(t *testing.T) {
	b := parttest.New(t, rooms.Kind{}, rooms.Base{})
	r, m := New(b.Env, b.Members), b.Join(1, "")
	r.Respond(m, 1, wire.CodeNone, []byte("yes"))
	if len(b.Port.Take()) > 0 || !r.NeedsCheckpoint() {
		t.Error("the response does not wait for a checkpoint")
	}
	b.Store()
	r.SendDurable()
	r.Repeat(m, 1)
	if got := b.Port.Take(); len(got) != 2 || !bytes.Equal(got[0], got[1]) {
		t.Errorf("the member gets %q", got)
	}
	r.Confirm(1, 1)
	if r.Has(1) || r.cache.bytes > 0 {
		t.Error("a confirmed response is kept")
	}
}

package travel

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

func TestSeatsOfALeadAreReservedUpToTheLimitAndSaved(t *testing.T) {
	open := func() (*parttest.Bed, *Part) {
		b := parttest.New(t, rooms.Kind{MaxMembers: 2}, rooms.Base{})
		cfg := Config{SendHeld: func() {}, Seating: new(seating.New(b.Env, b.Members)), Receipts: noReceipts{}, LoadedAt: parttest.Start}
		return b, New(b.Env, b.Calls, b.Members, cfg)
	}
	b, p := open()
	b.Join(1, "")
	if _, _, err := p.ReserveSeats("k/from", transfer.SeatRequest{Members: []transfer.Member{{ID: 2, Stay: 1}, {ID: 3, Stay: 1}}}, nil); err != nil {
		t.Fatal(err)
	}
	b, next := open()
	parttest.Copy(t, p, next)
	if n := next.Needs(); b.Members.Transit.In.Seats() != 1 || !n.Has(part.InUse) {
		t.Errorf("%d seats are reserved, and the room needs %+v", b.Members.Transit.In.Seats(), n)
	}
}

type noReceipts struct{}

func (noReceipts) HasReceipt(wire.Instance) bool { return false }

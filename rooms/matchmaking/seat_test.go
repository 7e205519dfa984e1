package matchmaking_test

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type typedSeat struct {
	matchmaking.Seat
	Data struct{ Level int }
}

type seatKeeper struct {
	rooms.Base
	seat typedSeat
}

func (k *seatKeeper) State() any { return &k.seat }

func TestStateMayHoldASeatWithTypedData(t *testing.T) {
	rt := roomtest.New(t, rooms.Kind{Name: "match", New: func() rooms.Handler { return new(seatKeeper) }})
	seat := &rt.Handler().(*seatKeeper).seat
	seat.Team, seat.Data.Level = 1, 7
	rt.Checkpoint()
	rt.Crash()
	if got := &rt.Handler().(*seatKeeper).seat; got == seat || *got != *seat {
		t.Errorf("restored %+v, want a copy of %+v", got, seat)
	}
}

package engine

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// postalMatch seats a user who never comes.
type postalMatch struct {
	rooms.Base
	starts, leaves *atomic.Int32 `cbor:"-"`
}

func (g *postalMatch) Start(r rooms.Room, why rooms.Start) {
	g.starts.Add(1)
	if why.Why == rooms.Created {
		must(rooms.SeatUser(r, "ann"))
	}
}

func (g *postalMatch) Leave(rooms.Room, rooms.Member, rooms.Reason) { g.leaves.Add(1) }

func TestRoomWhoseUsersAreAwaySleepsUntilItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var starts, leaves atomic.Int32
		mem := newMemStore()
		h := start(t, mem, "a#1", rooms.Kind{
			Name: "postal", UserSeats: true, KeepFor: time.Hour, New: func() rooms.Handler { return &postalMatch{starts: &starts, leaves: &leaves} },
		})
		createForBackend(t, h.Host, "postal/one")
		time.Sleep(50 * time.Minute)
		if n := starts.Load(); n != 1 || h.table.find("postal/one") != nil || leaves.Load() > 0 {
			t.Errorf("the room has started %d times, and %d members have left", n, leaves.Load())
		}
		time.Sleep(time.Hour)
		if mem.has("postal/one") || leaves.Load() != 1 {
			t.Errorf("the room has not expired with a call of Leave: %d calls", leaves.Load())
		}
	})
}

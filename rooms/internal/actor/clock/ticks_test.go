package clock

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Rooms tick in slots that they share, spread over the length of a tick.
func TestTicksAreSpreadInSlots(t *testing.T) {
	began := time.Unix(1_000_000, 123_456)
	used := map[time.Duration]int{}
	const rooms = 200
	for i := range rooms {
		var tk Ticks
		tk.Open(began, wire.RoomID(fmt.Sprint("chat/", i)), 20)
		after := tk.Due.Sub(began)
		if after <= 0 || after > 50*time.Millisecond+slot || tk.Due.UnixNano()%int64(slot) != 0 {
			t.Fatalf("room %d first ticks after %s", i, after)
		}
		used[time.Duration(tk.Due.UnixNano())%(50*time.Millisecond)]++
	}
	if len(used) != 20 {
		t.Errorf("%d slots of 20 are used", len(used))
	}
	for at, n := range used {
		if n > rooms/20*3 {
			t.Errorf("%d of %d rooms tick at %s", n, rooms, at)
		}
	}
}

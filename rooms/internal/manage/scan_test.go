package manage

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func TestScanRestsBetweenRooms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count, perRoom, scanTime = 110, 20 * time.Millisecond, time.Second // more rooms than one call lists
		var scanning atomic.Bool
		var worked time.Time
		h := start(t, rooms.Kind{Name: "slow", Durability: rooms.Checkpoint(time.Second), New: func() rooms.Handler {
			if scanning.Load() {
				if time.Since(worked) == 0 {
					t.Error("a room was read directly after another")
				}
				time.Sleep(perRoom)
				worked = time.Now()
			}
			return new(counter)
		}})
		for n := range count {
			activate(t, h, wire.Room("slow", fmt.Sprint(n)), wire.ModeJoinOrCreate, 0)
		}
		time.Sleep(2 * time.Second)
		scanning.Store(true)
		began, found := time.Now(), 0
		for o := (api.ScanOrder{Kind: "slow"}); found == 0 || o.After != ""; {
			asked := time.Now()
			page, err := h.Scan(t.Context(), o)
			if took := time.Since(asked); err != nil || len(page.Rooms) == 0 || took > scanTime+3*perRoom {
				t.Fatalf("a page of %d rooms took %v: %v", len(page.Rooms), took, err)
			}
			found, o.After = found+len(page.Rooms), page.Next
		}
		scanning.Store(false)
		if took := time.Since(began); found != count || took > count*perRoom*12/10 {
			t.Errorf("an idle host found %d rooms in %v", found, took)
		}
	})
}

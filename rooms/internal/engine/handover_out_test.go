//go:build linux

package engine

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

const memoryPage = 4096

// TestRoomEndsBeforeItIsHandedOver: a room that nobody is in may stop just then. All
// of it is in the store.
func TestRoomEndsBeforeItIsHandedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := tallyKind()
		k.EmptyAfter = 20 * time.Millisecond
		h := startLinked(t, newMemStore(), hostA, k)
		var r *room
		for r == nil {
			activate(t, h.Host, "tally/x", wire.ModeJoinOrCreate, 0)
			r = h.table.find("tally/x")
		}
		p := &handoverRun{left: map[wire.RoomID]*leftRoom{r.id: {claim: r.claim, durable: true, behind: true}}}
		<-r.done
		p.hand(t.Context(), []*room{r}, time.Now().Add(time.Minute), 1)
		if p.left["tally/x"].behind {
			t.Error("the store is said to lack something of the room")
		}
	})
}

func TestWhatSharedMemoryIsFor(t *testing.T) {
	now := time.Now()
	of := func(name string, k rooms.Kind, players, bytes int, change func(*status)) *room {
		r := &room{id: wire.RoomID(name), kind: &k}
		r.status.connected, r.status.bytes = int32(players), int32(bytes)
		if change != nil {
			change(&r.status)
		}
		return r
	}
	for name, c := range map[string]struct {
		away bool
		fit  int
		want []string
	}{
		"with the store":    {want: []string{"refused", "fleeting", "full", "changed", "big", "empty"}, fit: 4},
		"without the store": {away: true, want: []string{"changed", "refused", "fleeting", "full", "big", "empty"}, fit: 4},
	} {
		all := []*room{
			of("empty", tallyKind(), 0, 10, nil),
			of("big", tallyKind(), 9, 100*memoryPage, nil),
			of("full", tallyKind(), 8, 10, nil),
			of("changed", tallyKind(), 7, 10, func(s *status) { s.changed = now }),
			of("refused", tallyKind(), 6, 10, func(s *status) { s.refused = true }),
			of("fleeting", fleetingKind(), 1, 10, nil),
		}
		n := fitting(all, 50*memoryPage, c.away)
		var got []string
		for _, r := range all {
			got = append(got, string(r.id))
		}
		if n != c.fit || !slices.Equal(got, c.want) {
			t.Errorf("%s: %d of %v fit, want %d of %v", name, n, got, c.fit, c.want)
		}
	}
}

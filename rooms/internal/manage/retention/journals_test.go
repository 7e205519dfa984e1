package retention

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func TestJournalsOfACrashedHostAreFoundSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		for id, holder := range map[wire.RoomID]snapshot.Holder{"forever/left": "b#1/1", "forever/running": "live#1/1"} {
			w.save(id, holder, "empty")
			r, _ := w.store.Room(id)
			if errs, err := w.store.Append(t.Context(), []snapshot.AppendRequest{{Claim: r.Claim, First: 1, Entries: [][]byte{{1}}}}); err != nil || errs[0] != nil {
				t.Fatal(errs, err)
			}
		}
		w.save("forever/saved", "b#1/1", "empty")
		crash := time.Now().Add(2*time.Minute + time.Second) // after the first sweep
		w.cfg.Peers = func() []*directory.Node {
			hosts := []*directory.Node{{ID: "a#1", Kinds: []string{"forever"}}, {ID: "b#1", Kinds: []string{"forever"}}}
			if time.Now().After(crash) {
				return hosts[:1]
			}
			return hosts
		}
		ctx, cancel := context.WithDeadline(t.Context(), crash.Add(time.Minute))
		defer cancel()
		if err := w.Run(ctx); err != nil || !slices.Equal(w.calls, []string{"start forever/left"}) {
			t.Errorf("calls %q, %v", w.calls, err)
		}
	})
}

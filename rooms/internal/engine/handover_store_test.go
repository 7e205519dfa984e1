package engine

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/wire"
)

type importedStore struct{ snapshot.Store }

func (importedStore) Imported(context.Context) (bool, error) { return true, nil }

func TestHandoverFileBelongsToOneStore(t *testing.T) {
	for name, tt := range map[string]struct {
		address          string
		sameID, namesake bool
		imported         bool
		adopted          int
		stays            bool
	}{
		"another store":          {address: "elsewhere", namesake: true, stays: true},
		"another, empty store":   {address: "elsewhere", stays: true},
		"its store has moved":    {address: "elsewhere", sameID: true, adopted: 1},
		"its store has lost all": {adopted: 1},
		"its store was replaced": {namesake: true},
		"its store was restored": {imported: true, stays: true},
		"its store is a copy":    {imported: true, sameID: true, adopted: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const room = "tally/x"
				store := newMemStore()
				store.SetMark("other")
				if tt.namesake {
					owner := start(t, store, "c#0000000000000003", tallyKind())
					activate(t, owner.Host, room, wire.ModeCreate, 0)
					time.Sleep(time.Second)
				}
				before := store.saved(room).Claim
				w := leaveWithoutStore(t, tallyKind(), filepath.Join(t.TempDir(), "rooms"))
				if w.p.room != room {
					t.Fatalf("the file has %s", w.p.room)
				}
				if tt.sameID {
					store = w.mem
				}
				n := startLinkedWith(t, store, "a#0000000000000009", func(c *Config) {
					c.Shared, c.StoreAddress = w.path, tt.address
					if tt.imported {
						c.Store = importedStore{c.Store}
					}
				}, tallyKind())
				until(t, "the adoption ends", func() bool { return isDone(n.Handover.adoption.done) })
				report, _ := n.Handover.Adoption()
				_, err := handover.Peek(w.path)
				if report.Shared != tt.adopted || (err == nil) != tt.stays {
					t.Errorf("the adoption is %+v, and the file's error %v", report, err)
				}
				if after := store.saved(room).Claim; tt.adopted == 0 && after != before {
					t.Errorf("the store's claim has changed from %v to %v", before, after)
				}
			})
		})
	}
}

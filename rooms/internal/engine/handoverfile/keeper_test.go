package handoverfile

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// filledStore says whether an import has filled it.
type filledStore struct {
	snapshot.Store
	imported bool
}

func (s filledStore) Imported(context.Context) (bool, error) { return s.imported, nil }

func TestFileIsTakenOnlyOnItsStoreOrItsEmptySuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		id       uint32
		address  string
		imported bool
		want     error
		replaced uint32
	}{
		"the same":        {id: 1, address: "here"},
		"it has moved":    {id: 1, address: "there"},
		"it was emptied":  {id: 2, address: "here", replaced: 1},
		"it was restored": {id: 2, address: "here", imported: true, want: errRestoredStore},
		"another":         {id: 2, address: "there", want: errOtherStore},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "rooms")
			head := handover.Header{Node: "a#1", Lease: "a#1/1", Until: time.Now().Add(time.Hour), Store: handover.Store{ID: 1, Address: storeloss.ID("here")}}
			w, err := handover.Create(path)
			if err == nil {
				err = w.Commit(head)
			}
			if err != nil {
				t.Fatal(err)
			}
			var replaced uint32
			k := New(Config{Path: path, Store: filledStore{imported: c.imported}, StoreAddress: c.address,
				StoreID: func() uint32 { return c.id }, Replaced: func(was uint32) { replaced = was }})
			file, err := k.Take(t.Context(), head)
			if !errors.Is(err, c.want) || replaced != c.replaced {
				t.Fatalf("got %v, and store %d is replaced; want %v and %d", err, replaced, c.want, c.replaced)
			}
			if err == nil {
				err = file.Close()
			} else {
				_, err = handover.Peek(path) // the file stays
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}

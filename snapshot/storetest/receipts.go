package storetest

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func testReceipts(t *testing.T, f *fixture) {
	a, b := f.a, f.b
	later := time.UnixMilli(time.Now().Add(time.Hour).UnixMilli())
	add := func(room wire.RoomID, id uint64, expires time.Time, data string) {
		t.Helper()
		for range 2 {
			must(t, a.AddReceipts(timeout(t), room, snapshot.ReceiptBatch{ID: id, Expires: expires, Data: []byte(data)}))
		}
	}
	load := func(room wire.RoomID, skip uint64) (found []string) {
		t.Helper()
		all, err := b.LoadReceipts(timeout(t), room, func(id uint64) bool { return id == skip })
		must(t, err)
		slices.SortFunc(all, func(x, y snapshot.ReceiptBatch) int { return cmp.Compare(x.ID, y.ID) })
		for _, batch := range all {
			found = append(found, fmt.Sprintf("%x %s %s", batch.ID, batch.Expires.Sub(later), batch.Data))
		}
		return found
	}
	add("k/a", math.MaxUint64, later.Add(time.Second), "a\x00\xff")
	add("k/a", 1, later, "b")
	add("k/a", 2, later, "skipped")
	add("k/a", 3, later.Add(-2*time.Hour), "expired")
	if got, want := load("k/a", 2), []string{"1 0s b", "ffffffffffffffff 1s a\x00\xff"}; !slices.Equal(got, want) {
		t.Errorf("batches are %q, want %q", got, want)
	}
	if got := load("k/b", 0); got != nil {
		t.Errorf("another room has %q", got)
	}
	for id := range uint64(70) {
		add("k/b", id+1, later, fmt.Sprint(id+1))
	}
	if got := load("k/b", 0); len(got) != 70 || got[69] != "46 0s 70" {
		t.Errorf("of 70 batches there are %q", got)
	}
}

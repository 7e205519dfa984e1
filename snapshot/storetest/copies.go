package storetest

import (
	"errors"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func testCopies(t *testing.T, f *fixture) {
	a, b := f.a, f.b
	later := time.UnixMilli(time.Now().Add(time.Hour).UnixMilli())
	deleted := snapshot.Copy{Room: "k/a", Key: "deleted", Expires: later}
	for range 2 {
		must(t, a.PutCopies(timeout(t), []snapshot.Copy{
			{Room: "k/a", Key: "one:1", Expires: later, Data: []byte("k/a\x00\xff")},
			{Room: "k/a", Key: "deleted", Expires: later, Data: []byte("x")},
			{Room: "k/a", Key: "expired", Expires: later.Add(-2 * time.Hour), Data: []byte("x")},
			{Room: "k/b", Key: "one:1", Expires: later, Data: []byte("k/b\x00\xff")},
		}))
	}
	must(t, a.PutCopies(timeout(t), []snapshot.Copy{deleted}))
	must(t, a.PutCopies(timeout(t), nil))
	if _, err := b.LoadCopy(timeout(t), deleted); !errors.Is(err, snapshot.ErrNoCopy) {
		t.Errorf("loading a deleted copy: %v", err)
	}
	rooms := []wire.RoomID{"k/b", "k/a", "k/none"}
	all, err := b.ListCopies(timeout(t), rooms)
	must(t, err)
	if len(all[0]) != 1 || len(all[1]) != 1 || len(all[2]) != 0 {
		t.Fatalf("the copies of %v are %v", rooms, all)
	}
	for i, room := range rooms[:2] {
		c := all[i][0]
		data, err := b.LoadCopy(timeout(t), c)
		must(t, err)
		if c.Key != "one:1" || !c.Expires.Equal(later) || string(data) != string(room)+"\x00\xff" {
			t.Errorf("the copy of %s is %v, with %q", room, c, data)
		}
	}
}

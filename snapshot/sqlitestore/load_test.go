package sqlitestore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func TestLoadKeepsTheOrderOfManyRooms(t *testing.T) {
	s, ctx := mustOpen(t, t.TempDir()), wait.Context(t)
	defer func() { _ = s.Shut() }()
	var ids []wire.RoomID
	for n := range 65 {
		id := wire.Room("k", fmt.Sprint(100-n))
		if ids = append(ids, id); n%3 == 1 {
			continue
		}
		res, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: id, Holder: "n#1.1", Nonce: 1, Mode: wire.ModeCreate}})
		if err != nil {
			t.Fatal(err)
		}
		saved, errSave := s.Save(ctx, []snapshot.SaveRequest{{Claim: res[0].Claim, Seq: 1, Data: []byte(id)}})
		appended, errAppend := s.Append(ctx, []snapshot.AppendRequest{{Claim: res[0].Claim, First: 1, Entries: [][]byte{[]byte(id)}}})
		if err := errors.Join(errSave, errAppend, errors.Join(saved...), errors.Join(appended...)); err != nil {
			t.Fatal(err)
		}
	}
	all, err := s.Load(ctx, ids)
	if err != nil {
		t.Fatal(err)
	}
	for n, id := range ids {
		l := all[n]
		whole := l.Err == nil && l.Claim.Room == id && fmt.Sprintf("%s %s", l.Data, l.Journal.Entries) == fmt.Sprintf("%s [%[1]s]", id)
		if missing := n%3 == 1; whole == missing || missing && !errors.Is(l.Err, snapshot.ErrNoRoom) {
			t.Errorf("%s: %+v", id, l)
		}
	}
}

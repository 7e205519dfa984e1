package storetest

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
)

func testTables(t *testing.T, f *fixture) {
	a, b := f.a, f.b
	reads := func(name string, known uint64, want string) {
		t.Helper()
		got, err := b.Table(timeout(t), name, known)
		if text := fmt.Sprintf("%d %s", got.Revision, got.Rows); err != nil || text != want {
			t.Errorf("table %s is %s, %v, want %s", name, text, err, want)
		}
	}
	reads("bans", 0, "0 map[]")
	must(t, a.ChangeTable(timeout(t), "bans", 0, 1<<52, map[string][]byte{"ann": []byte("a\x00\xff"), "bob": []byte("b"), "none": nil}))
	must(t, a.ChangeTable(timeout(t), "other", 0, 1, map[string][]byte{"ann": []byte("o")}))
	reads("bans", 0, "4503599627370496 map[ann:a\x00\xff bob:b]")
	reads("bans", 1<<52, "4503599627370496 map[]")
	wantErr(t, "from another revision", b.ChangeTable(timeout(t), "bans", 0, 5, map[string][]byte{"bob": nil}), snapshot.ErrTableChanged)
	must(t, b.ChangeTable(timeout(t), "bans", 1<<52, 1<<52+1, map[string][]byte{"ann": nil, "bob": []byte("B")}))
	reads("bans", 1<<52, "4503599627370497 map[bob:B]")
	reads("other", 0, "1 map[ann:o]")
	wantErr(t, "a row without a name", a.ChangeTable(timeout(t), "bans", 1<<52+1, 1, map[string][]byte{"": []byte("9")}), snapshot.ErrBadRequest)
	wantErr(t, "a table with a bad name", a.ChangeTable(timeout(t), "b:ans", 0, 1, nil), snapshot.ErrBadRequest)
}

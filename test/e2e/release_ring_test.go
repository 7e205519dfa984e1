//go:build e2e

package e2e

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// readRing has the release back up a SQLite store whose ring is overwritten several times. A backup reads the spool as a host
// does when it takes over.
func (r release) readRing(t *testing.T) {
	const rooms, rounds, size = 100, 40, 2500 // a flush begins about every fifth round, and lasts more than one
	ctx, dir := t.Context(), t.TempDir()
	check := func(errs []error, err error) {
		t.Helper()
		if err := errors.Join(append(errs, err)...); err != nil {
			t.Fatal(err)
		}
	}
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	check(nil, err)
	defer func() { check(nil, store.Shut()) }()
	var names []wire.RoomID
	var want []snapshot.LoadResult
	for i := range rooms {
		names = append(names, wire.RoomID(fmt.Sprint("k/", i)))
		got, err := store.Claim(ctx, []snapshot.ClaimRequest{{Room: names[i], Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate}})
		check(nil, err)
		want = append(want, snapshot.LoadResult{Claim: got[0].Claim})
	}
	for round := range rounds {
		for i := range want {
			w, data := &want[i], fmt.Appendf(nil, "%*d", size, round)
			if (round+i)%7 == 0 {
				w.Data, w.Journal = data, snapshot.Journal{Base: w.Journal.Last()}
				check(store.Save(ctx, []snapshot.SaveRequest{{Claim: w.Claim, Seq: uint64(round + 1), Journal: w.Journal.Base, Data: data}}))
				continue
			}
			w.Journal.Entries = append(w.Journal.Entries, data)
			check(store.Append(ctx, []snapshot.AppendRequest{{Claim: w.Claim, First: w.Journal.Last(), Entries: [][]byte{data}}}))
		}
		if round%3 != 0 {
			continue
		}
		for i, got := range r.loadFromBackup(t, dir, names) {
			if !bytes.Equal(got.Data, want[i].Data) || !slices.EqualFunc(got.Journal.Entries, want[i].Journal.Entries, bytes.Equal) {
				t.Fatalf("after round %d, the release lacks writes of %s: %v", round, names[i], got.Err)
			}
		}
	}
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, sqlitestore.FileName)+"?mode=ro")
	check(nil, err)
	var lastRow int
	check([]error{db.QueryRowContext(ctx, "SELECT max(id) FROM spool").Scan(&lastRow)}, db.Close())
	if lastRow > rooms*rounds/2 {
		t.Errorf("the ring has reached row %d, so it has hardly been overwritten", lastRow)
	}
}

// loadFromBackup loads rooms from a backup that the release makes of the store in dir. It fails if the release reports damage.
func (r release) loadFromBackup(t *testing.T, dir string, names []wire.RoomID) []snapshot.LoadResult {
	t.Helper()
	file := filepath.Join(t.TempDir(), sqlitestore.FileName)
	if out, err := exec.CommandContext(t.Context(), r.program("limpet"), "backup", "--data", dir, file).CombinedOutput(); err != nil {
		t.Fatalf("back up with the release: %v\n%s", err, out)
	}
	backup, err := sqlitestore.OpenReadOnly(t.Context(), filepath.Dir(file), sqlitestore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := backup.Load(t.Context(), names)
	if err := errors.Join(err, backup.Shut()); err != nil {
		t.Fatal(err)
	}
	return loaded
}

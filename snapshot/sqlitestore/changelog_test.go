package sqlitestore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// busyBuffer changes a store while a layer is written.
type busyBuffer struct {
	bytes.Buffer
	change func()
}

func (b *busyBuffer) Write(p []byte) (int, error) {
	b.change()
	return b.Buffer.Write(p)
}

func exportedRecords(t *testing.T, dir string) (all []string) {
	t.Helper()
	must(t, Export(t.Context(), dir, func(from storedump.Source) error {
		return from.Each(t.Context(), func(r storedump.Record) error {
			all = append(all, fmt.Sprintf("%#v", r))
			return nil
		})
	}))
	slices.Sort(all)
	return all
}

// changeOtherTables makes a random change outside the rooms.
func (w *twins) changeOtherTables() {
	s, ctx, c := w.stores[0][0], w.Context(), w.rooms[w.random.IntN(len(w.rooms))].claim
	switch w.random.IntN(3) {
	case 0:
		table, err := s.Table(ctx, "bans", 0)
		must(w.T, err)
		must(w.T, s.ChangeTable(ctx, "bans", table.Revision, table.Revision+1, map[string][]byte{string(c.Room) + "\xff": w.data()}))
	case 1:
		at := []time.Time{{}, time.Now()}[w.random.IntN(2)]
		must(w.T, s.Remind(ctx, []snapshot.Reminder{{Room: c.Room, Incarnation: c.Incarnation, At: at, Version: uint64(time.Now().Unix())}}))
	default:
		must(w.T, s.AddReceipts(ctx, c.Room, snapshot.ReceiptBatch{ID: w.random.Uint64N(5), Expires: time.Now().Add(time.Hour), Data: []byte("r")}))
	}
}

func TestLayersEqualABackupOfTheirInstant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed, ctx := rand.Uint64(), t.Context()
		w, dirs := &twins{T: t, random: rand.New(rand.NewPCG(seed, 0))}, [2]string{t.TempDir(), t.TempDir()}
		t.Log("seed", seed)
		for file, dir := range dirs {
			for process := range 2 {
				w.stores[file][process] = openLogging(t, dir)
				defer func() { must(t, w.stores[file][process].Shut()) }()
			}
		}
		for i := range w.rooms {
			w.rooms[i].claim.Room = roomName(i)
			w.claim(&w.rooms[i])
		}
		change := func() { w.step(); w.changeOtherTables() }
		log, err := OpenChangeLog(ctx, dirs[0])
		must(t, err)
		log.anyBytes = true
		defer func() { must(t, log.Close()) }()
		since, err := log.EndRound(ctx)
		must(t, err)
		layers := []*busyBuffer{{change: change}}
		_, err = log.WriteAll(ctx, layers[0])
		must(t, err)
		for i := range 8 {
			round, err := log.EndRound(ctx)
			must(t, err)
			change()
			reference, rebuilt, layer := t.TempDir(), t.TempDir(), &busyBuffer{change: change}
			must(t, Backup(ctx, dirs[0], filepath.Join(reference, FileName)))
			if _, damaged, err := log.WriteSince(ctx, since, layer); err != nil || damaged != nil {
				t.Fatal(damaged, err)
			}
			must(t, log.Confirm(ctx, nil, round))
			layers, since = append(layers, layer), round
			must(t, Rebuild(ctx, rebuilt, len(layers), func(i int, use func(io.Reader) error) error { return use(bytes.NewReader(layers[i].Bytes())) }))
			if got, want := exportedRecords(t, rebuilt), exportedRecords(t, reference); !slices.Equal(got, want) {
				t.Fatalf("layer %d:\n got %.400s\nwant %.400s", i+1, got, want)
			}
		}
		if n := count(t, w.stores[0][0], fmt.Sprint("_backup_change WHERE round <= ", since)); n > 0 {
			t.Errorf("%d changes were not forgotten", n)
		}
	})
}

func TestLayersHaveWritesThatTheRowsLack(t *testing.T) {
	t.Run("log", func(t *testing.T) {
		testLayersHave(t, 5, func(t *testing.T, dir string) (*Store, []snapshot.Claim) { return loggedTo(t, dir, 5) })
	})
	t.Run("spool", func(t *testing.T) {
		testLayersHave(t, 2, func(t *testing.T, dir string) (*Store, []snapshot.Claim) { return spooled(t, dir, childRooms) })
	})
}

func testLayersHave(t *testing.T, seq int, fill func(*testing.T, string) (*Store, []snapshot.Claim)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, dir, rebuilt := t.Context(), t.TempDir(), t.TempDir()
		s, _ := fill(t, dir)
		log, err := OpenChangeLog(ctx, dir)
		must(t, err)
		log.anyBytes = true
		var layers [2]bytes.Buffer
		_, errAll := log.WriteAll(ctx, &layers[0])
		_, _, errSince := log.WriteSince(ctx, 0, &layers[1])
		must(t, errors.Join(errAll, errSince, log.Close(), s.Shut()))
		must(t, Rebuild(ctx, rebuilt, 2, func(i int, use func(io.Reader) error) error { return use(&layers[i]) }))
		s = mustOpen(t, rebuilt)
		defer func() { must(t, s.Shut()) }()
		if n := count(t, s, fmt.Sprint("room WHERE seq = ", seq)); n != childRooms {
			t.Errorf("%d of %d rooms have their last checkpoint", n, childRooms)
		}
	})
}

func TestChangeLogBeginsAnewIfItMayLackChanges(t *testing.T) {
	dir := t.TempDir()
	must(t, mustOpen(t, dir).Shut())
	open := func(statement string) (id string) {
		log, err := OpenChangeLog(t.Context(), dir)
		must(t, err)
		must(t, log.conn.Script(statement))
		must(t, log.Close())
		return log.ID()
	}
	if before := open("DELETE FROM lease"); open("") != before {
		t.Error("the log does not last")
	}
	for _, statement := range []string{"UPDATE mark SET value = 'restored'", "CREATE TABLE _later (a, b)", "DROP TRIGGER _backup_room_1"} {
		if before := open(statement); open("") == before {
			t.Errorf("the log goes on after %s", statement)
		}
	}

	s, before := mustOpen(t, dir), open("")
	var page int
	must(t, s.read.QueryRow("SELECT rootpage FROM sqlite_schema WHERE name = '_backup_change'").Scan(&page))
	must(t, s.Shut())
	file, err := os.ReadFile(s.path)
	must(t, err)
	clear(file[(page-1)*4096:][:4096])
	must(t, os.WriteFile(s.path, file, 0o600))
	if open("UPDATE mark SET value = value") == before {
		t.Error("a damaged log goes on")
	}

	must(t, RemoveChangeLog(t.Context(), dir))
	s = mustOpen(t, dir)
	defer func() { must(t, s.Shut()) }()
	if n := count(t, s, "sqlite_schema WHERE type = 'trigger' AND name GLOB '_backup*'"); n > 0 {
		t.Errorf("%d triggers remain", n)
	}
}

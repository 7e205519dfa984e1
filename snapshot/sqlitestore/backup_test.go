package sqlitestore

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// hosted returns an open store whose rooms a host holds, saved once.
func hosted(t *testing.T, dir string) (*Store, []snapshot.Claim) {
	t.Helper()
	ctx, s := wait.Context(t), mustOpen(t, dir)
	t.Cleanup(func() { _ = s.Shut() })
	must(t, s.TakeLease(ctx, "host#1/1", time.Hour))
	must(t, s.TakeLease(ctx, "confirmed/k/2", 1000*24*time.Hour))
	claims, err := claimAll(ctx, s, "host#1/1")
	must(t, err)
	must(t, saveAll(ctx, s, claims, 1))
	return s, claims
}

func filesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestRestoredStoreIsSafeToUse(t *testing.T) {
	ctx, dir, file := wait.Context(t), t.TempDir(), filepath.Join(t.TempDir(), "a backup é?#%.db")
	s, claims := hosted(t, dir)
	must(t, Backup(ctx, dir, file))
	if names := filesIn(t, filepath.Dir(file)); len(names) != 1 {
		t.Errorf("the backup left %v", names)
	}
	later, err := claimAll(ctx, s, "host#1/1") // epochs that the backup does not know
	must(t, err)
	must(t, saveAll(ctx, s, later, 2))
	mark, err := markOf(ctx, s)
	must(t, err)
	if _, err := Restore(ctx, file, dir); !errors.Is(err, ErrInUse) {
		t.Fatalf("restore under a host: %v", err)
	}
	must(t, s.EndLease(ctx, "host#1/1"))
	must(t, s.Shut())
	wait.For(t, "the clock to pass the last epoch", func() error {
		if nowMS() <= int64(later[0].Epoch) {
			return errors.New("not yet")
		}
		return nil
	})

	marks := []string{mark}
	for _, to := range []string{dir, filepath.Join(t.TempDir(), "new")} {
		kept, err := Restore(ctx, file, to)
		if _, missing := os.Stat(kept); err != nil || (missing == nil) != (to == dir) {
			t.Fatalf("kept %q, %v", kept, err)
		}
		s := mustOpen(t, to)
		mark, err := markOf(ctx, s)
		if err != nil || slices.Contains(marks, mark) {
			t.Errorf("store ID %q after %q: %v", mark, marks, err)
		}
		marks = append(marks, mark)
		if confirmed, err := s.LeaseAlive(ctx, "confirmed/k/2"); err != nil || !confirmed {
			t.Errorf("the confirmation is lost: %v", err)
		}
		got, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: claims[0].Room, Holder: "host#2/1", Nonce: 1, Mode: wire.ModeJoin}})
		must(t, errors.Join(err, got[0].Err)) // without waiting for the first host's lease
		if string(got[0].Data) != "1" || got[0].Claim.Epoch <= later[0].Epoch {
			t.Errorf("got %+v after epoch %d", got[0], later[0].Epoch)
		}
		if err := saveAll(ctx, s, later[:1], 3); !errors.Is(err, snapshot.ErrFenced) {
			t.Errorf("a claim from before the restore: %v", err)
		}
		must(t, s.Shut())
	}
}

func TestFailedBackupLeavesNothing(t *testing.T) {
	ctx, dir, to := wait.Context(t), t.TempDir(), t.TempDir()
	hosted(t, dir)
	file := filepath.Join(to, "precious")
	must(t, os.WriteFile(file, []byte("mine"), 0o600))
	if err := Backup(ctx, dir, file); !errors.Is(err, fs.ErrExist) {
		t.Errorf("onto a file: %v", err)
	}
	if err := linkNew(filepath.Join(dir, FileName), file); !errors.Is(err, fs.ErrExist) {
		t.Errorf("onto a file that appears meanwhile: %v", err)
	}
	if err := Backup(ctx, t.TempDir(), file+"2"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a store: %v", err)
	}
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	if err := Backup(canceled, dir, file+"3"); err == nil {
		t.Error("a canceled backup succeeds")
	}
	if text, err := os.ReadFile(file); err != nil || string(text) != "mine" || len(filesIn(t, to)) != 1 {
		t.Errorf("%q, %v, files %v", text, err, filesIn(t, to))
	}
}

func TestRestoreRejectsBadBackups(t *testing.T) {
	ctx, dir, file := wait.Context(t), t.TempDir(), filepath.Join(t.TempDir(), "backup")
	s, _ := hosted(t, dir)
	must(t, Backup(ctx, dir, file))
	must(t, s.EndLease(ctx, "host#1/1"))
	must(t, s.Shut())
	good, err := os.ReadFile(file)
	must(t, err)
	for name, content := range map[string][]byte{
		"empty": nil, "text": []byte(strings.Repeat("text", 99)), "truncated": good[:len(good)/2],
		"index differs": bytes.Replace(good, []byte("k/r17"), []byte("k/r71"), 1),
	} {
		must(t, os.WriteFile(file, content, 0o600))
		if _, err := Restore(ctx, file, dir); err == nil || !strings.Contains(err.Error(), "the backup ") {
			t.Errorf("%s: %v", name, err)
		}
		if names := filesIn(t, dir); len(names) != 4 {
			t.Errorf("%s: the store's directory has %v", name, names)
		}
	}
}

// SQLite would apply the log of a crashed host to the restored database.
func TestRestoreReplacesADamagedStoreAndItsLog(t *testing.T) {
	ctx, dir, broken, file := wait.Context(t), t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "backup")
	s, claims := hosted(t, dir)
	must(t, Backup(ctx, dir, file))
	must(t, saveAll(ctx, s, claims, 2))
	log, err := os.ReadFile(filepath.Join(dir, FileName+"-wal"))
	must(t, err)
	for _, damaged := range []bool{false, true} { // at first, only the database is deleted
		if damaged {
			must(t, os.WriteFile(filepath.Join(broken, FileName), bytes.Repeat([]byte("bad"), 4096), 0o600))
		} else {
			must(t, os.WriteFile(filepath.Join(broken, FileName+"-wal"), log, 0o600))
		}
		kept, err := Restore(ctx, file, broken)
		if err != nil || (kept != "") != damaged {
			t.Fatalf("kept %q, %v", kept, err)
		}
		restored := mustOpen(t, broken)
		got, err := restored.Load(ctx, []wire.RoomID{claims[0].Room})
		must(t, errors.Join(err, restored.Shut()))
		if string(got[0].Data) != "1" {
			t.Errorf("got %+v", got[0])
		}
	}
}

func TestExportNeedsTheStoreAlone(t *testing.T) {
	ctx, dir := wait.Context(t), t.TempDir()
	export := func() error { return Export(ctx, dir, func(storedump.Source) error { return nil }) }
	if err := export(); !errors.Is(err, fs.ErrNotExist) || len(filesIn(t, dir)) > 0 {
		t.Errorf("without a store: %v, %v", err, filesIn(t, dir))
	}
	s, _ := hosted(t, dir)
	must(t, s.Shut())
	if err := export(); !errors.Is(err, ErrInUse) {
		t.Errorf("while a host restarts in place: %v", err)
	}
	s = mustOpen(t, dir)
	must(t, s.EndLease(ctx, "host#1/1"))
	if err := export(); !errors.Is(err, ErrInUse) {
		t.Errorf("with a host that has no lease: %v", err)
	}
	must(t, s.TakeLease(ctx, "killed#1/1", 50*time.Millisecond))
	must(t, s.Shut())
	must(t, Export(ctx, dir, func(storedump.Source) error {
		other, err := dial(filepath.Join(dir, FileName), "", 1)
		must(t, err)
		if _, err := readVersion(ctx, other); err == nil {
			t.Error("the store can be opened during an export")
		}
		return other.Close()
	}))
}

// A column that is added to the schema must be added to the export, and then here.
func TestExportKnowsTheSchema(t *testing.T) {
	ctx, dir := wait.Context(t), t.TempDir()
	s := mustOpen(t, dir)
	var columns int
	must(t, s.read.QueryRowContext(ctx, "SELECT count(*) FROM sqlite_schema t, pragma_table_info(t.name) WHERE t.type = 'table'").Scan(&columns))
	if columns != 74 {
		t.Errorf("the schema has %d columns", columns)
	}
	_, err := s.write.ExecContext(ctx, "CREATE TABLE _litestream_seq (id); CREATE TABLE novel (id)")
	must(t, errors.Join(err, s.Shut()))
	if err := Export(ctx, dir, nil); err == nil || !strings.Contains(err.Error(), `cannot copy the table "novel"`) {
		t.Errorf("with a table of a later release: %v", err)
	}
}

func TestExportReadsTheStoreOfTheSecondRelease(t *testing.T) {
	ctx, dir := wait.Context(t), t.TempDir()
	s, _ := hosted(t, dir)
	must(t, s.Remind(ctx, []snapshot.Reminder{{Room: "k/r1", Incarnation: 1, At: time.Now()}}))
	_, err := s.write.ExecContext(ctx, "DROP TABLE receipt_batch; DROP TABLE reminder_version")
	must(t, errors.Join(err, s.EndLease(ctx, "host#1/1"), s.Shut()))
	before, err := os.ReadFile(s.path)
	must(t, err)
	var got storedump.Totals
	must(t, Export(ctx, dir, func(from storedump.Source) error {
		return from.Each(ctx, func(r storedump.Record) error { got.Add(r); return nil })
	}))
	if want := (storedump.Totals{Rooms: childRooms, Reminders: 1, Other: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if after, err := os.ReadFile(s.path); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the export changed the file: %v", err)
	}
}

func TestDamagedPageIsRemembered(t *testing.T) {
	ctx, dir := wait.Context(t), t.TempDir()
	s := mustOpen(t, dir)
	var page, size int64
	must(t, s.read.QueryRow("SELECT rootpage, page_size FROM sqlite_schema, pragma_page_size WHERE name = 'room'").Scan(&page, &size))
	must(t, errors.Join(s.Damage(), s.Shut()))
	file, err := os.OpenFile(filepath.Join(dir, FileName), os.O_WRONLY, 0)
	must(t, err)
	_, err = file.WriteAt(bytes.Repeat([]byte{0xff}, int(size)), (page-1)*size)
	must(t, errors.Join(err, file.Close()))

	s = mustOpen(t, dir)
	defer func() { must(t, s.Shut()) }()
	_, err = s.Claim(ctx, []snapshot.ClaimRequest{{Room: "k/a", Holder: "h#1/1", Nonce: 1, Mode: wire.ModeJoinOrCreate}})
	if _, errBeat := s.Beat(ctx, "h", 1); errBeat != nil || s.Damage() == nil || strings.Count(s.Damage().Error(), "is damaged") != 1 {
		t.Errorf("claim: %v, heartbeat: %v, damage: %v", err, errBeat, s.Damage())
	}
}

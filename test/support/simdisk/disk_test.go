package simdisk

import (
	"bytes"
	"database/sql"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const insert = "INSERT INTO t VALUES (randomblob(3000))"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func exec(t *testing.T, db *sql.DB, statement string, times int) {
	t.Helper()
	for range times {
		_, err := db.Exec(statement)
		must(t, err)
	}
}

// newDatabase returns a database with an empty, durable table.
func newDatabase(t *testing.T, synchronous string) (*Disk, *sql.DB) {
	d, err := Mount(t.TempDir(), 1)
	must(t, err)
	t.Cleanup(d.Unmount)
	db, err := sql.Open("sqlite", filepath.Join(d.Dir(), "db"))
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	db.SetMaxOpenConns(1)
	exec(t, db, "PRAGMA journal_mode = WAL; CREATE TABLE t (x); PRAGMA wal_checkpoint; PRAGMA synchronous = "+synchronous, 1)
	return d, db
}

// recoverRows returns the number of rows in an image of the disk, or its damage.
func recoverRows(t *testing.T, d *Disk) (rows int, damage error) {
	dir := t.TempDir()
	_, err := d.Image(dir)
	must(t, err)
	db, err := sql.Open("sqlite", filepath.Join(dir, "db")+"?_pragma=synchronous(OFF)")
	must(t, err)
	defer func() { must(t, db.Close()) }()
	var verdict string
	damage = db.QueryRow("SELECT (SELECT count(*) FROM t), * FROM pragma_integrity_check").Scan(&rows, &verdict)
	if damage == nil && verdict != "ok" {
		damage = errors.New(verdict)
	}
	return rows, damage
}

// The disk must tell SQLite's three levels of durability apart.
func TestPowerLoss(t *testing.T) {
	type outcomes struct{ losesRecent, destroys bool }
	for level, want := range map[string]outcomes{"FULL": {}, "NORMAL": {losesRecent: true}, "OFF": {true, true}} {
		t.Run(level, func(t *testing.T) {
			d, db := newDatabase(t, level)
			exec(t, db, insert, 10)
			exec(t, db, "PRAGMA wal_checkpoint", 1)
			exec(t, db, insert, 10)
			var got outcomes
			for range 20 {
				rows, damage := recoverRows(t, d)
				got.losesRecent = got.losesRecent || rows < 20
				got.destroys = got.destroys || damage != nil || rows < 10
			}
			if got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestPowerLossDropsAndTears(t *testing.T) {
	f, r := file{synced: make([]byte, 2*sectorSize)}, rand.New(rand.NewPCG(1, 1))
	f.add(change{1, sectorSize - 1, []byte{1, 1}})
	seen := map[[2]byte]bool{}
	for range 200 {
		content, lost := f.afterPowerLoss(r)
		got := [2]byte(content[sectorSize-1:])
		if whole := got == [2]byte{1, 1}; whole != (lost == 0) {
			t.Fatalf("%v counts as %d lost writes", got, lost)
		}
		seen[got] = true
	}
	if len(seen) != 4 {
		t.Errorf("a write to two sectors has the outcomes %v, want all four", seen)
	}
}

func TestPowerFailsDuringCommit(t *testing.T) {
	d, db := newDatabase(t, "NORMAL")
	exec(t, db, insert, 5)
	confirmed := d.Position()
	d.PowerOffDuring(3)
	for range 2 {
		if _, err := db.Exec(insert); err == nil || d.Position() != confirmed+3 {
			t.Fatalf("%d more writes and the error %v, want 3 and an error", d.Position()-confirmed, err)
		}
	}
	d.WriteBack("db-wal", confirmed)
	if got := d.Synced("db-wal"); got != confirmed {
		t.Errorf("synced up to %d, want %d", got, confirmed)
	}
	if rows, damage := recoverRows(t, d); rows != 5 || damage != nil {
		t.Errorf("recovered %d rows, want 5: %v", rows, damage)
	}
}

func TestFailingWrites(t *testing.T) {
	for _, c := range []struct {
		fault           Fault
		statement, want string
	}{
		{Fault{Full: true}, insert, ""}, // it reuses the log
		{Fault{Full: true}, "INSERT INTO t VALUES (randomblob(100000))", "disk is full"},
		{Fault{Full: true, CopyOnWrite: true}, insert, "disk is full"},
		{Fault{TearOneIn: 4}, "INSERT INTO t VALUES (randomblob(100000))", "I/O error"},
	} {
		d, db := newDatabase(t, "NORMAL")
		end := d.Inject(c.fault)
		_, err := db.Exec(c.statement)
		if c.want == "" {
			must(t, err)
		} else if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want %q", c.fault, err, c.want)
		}
		wantMirrored(t, d)
		end()
		exec(t, db, c.statement+"; PRAGMA wal_checkpoint(TRUNCATE)", 1)
		wantMirrored(t, d)
	}
}

// wantMirrored checks that the disk has seen every change of the real files.
func wantMirrored(t *testing.T, d *Disk) {
	t.Helper()
	for name, f := range d.files {
		d.WriteBack(name, d.Position())
		want, err := os.ReadFile(filepath.Join(d.Dir(), name))
		must(t, err)
		if !bytes.Equal(f.synced, want) || f.size != int64(len(want)) {
			t.Errorf("%s differs from the real file", name)
		}
	}
}

func TestSlowSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, db := newDatabase(t, "FULL")
		exec(t, db, insert, 1)
		defer d.Inject(Fault{SyncTime: time.Second})()
		began := time.Now()
		exec(t, db, insert, 3)
		if took := time.Since(began); took != 3*time.Second || d.Stats().SlowSyncs != 3 {
			t.Errorf("three commits took %v with %+v", took, d.Stats())
		}
	})
}

package prepared

import (
	"bytes"
	"database/sql"
	"errors"
	"math"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	sqlite3 "modernc.org/sqlite/lib"
)

func open(t *testing.T, path, script string) *Conn {
	t.Helper()
	c, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := c.Script(script); err != nil {
		t.Fatal(err)
	}
	return c
}

func codeOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code()
	}
	return 0
}

// Earlier releases use the driver on the same file.
func TestValuesAgreeWithTheDriver(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	c := open(t, path, "CREATE TABLE t (own, driver); INSERT INTO t VALUES (1, 1)")
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, v := range []any{
		0, -1, int64(math.MinInt64), int64(math.MaxInt64), true, false, "", "a\x00é\xff", []byte(nil), []byte{}, []byte{0},
		bytes.Repeat([]byte("long"), 1<<18),
	} {
		_, err := db.ExecContext(t.Context(), "UPDATE t SET driver = ?", v)
		var same bool
		got, want := reflect.New(reflect.TypeOf(v)), reflect.New(reflect.TypeOf(v))
		err = errors.Join(err, c.Exec("UPDATE t SET own = ?", v),
			c.QueryRow("SELECT own IS driver, driver FROM t").Scan(&same, got.Interface()),
			db.QueryRowContext(t.Context(), "SELECT own FROM t").Scan(want.Interface()))
		if blob, ok := want.Interface().(*[]byte); ok && len(*blob) == 0 { // Scan does not tell it from NULL
			*blob = nil
		}
		if err != nil || !same || !reflect.DeepEqual(got.Elem().Interface(), want.Elem().Interface()) {
			t.Errorf("%T %.20v: stored alike: %v; read %#.20v, want %#.20v; %v", v, v, same, got.Elem(), want.Elem(), err)
		}
	}
}

func TestScanRejectsWhatDoesNotFit(t *testing.T) {
	c := open(t, ":memory:", "")
	for value, dest := range map[string]any{
		"NULL": new(int64), "'7'": new(int), "1.5": new(int64), "-1": new(uint64), "2": new(bool), "(NULL)": new(string),
		"3": new([]byte), "4": new(float64), "5, 6": new(int),
	} {
		if err := c.QueryRow("SELECT " + value).Scan(dest); err == nil {
			t.Errorf("scanned %s into %T", value, dest)
		}
	}
	if err := c.QueryRow("SELECT 1 WHERE FALSE").Scan(new(int)); !errors.Is(err, sql.ErrNoRows) {
		t.Errorf("no row: %v", err)
	}
}

func TestMisuseIsAnError(t *testing.T) {
	c := open(t, ":memory:", "")
	outer := c.Query("SELECT 1")
	for want, err := range map[string]error{
		"no such table":   c.Exec("SELECT * FROM none"),
		"one statement":   c.Exec("SELECT 1; SELECT 2"),
		"0 arguments":     c.Exec("SELECT ?"),
		"unsupported":     c.Exec("SELECT ?", 1.5),
		"still running":   c.Exec("SELECT 1"),
		"syntax error":    c.Script("SELECT 1; NONSENSE"),
		"malformed JSON":  c.Exec("SELECT json(column1) FROM (VALUES ('1'), ('{'))"),
		"unable to open ": func() error { _, err := Open(filepath.Join(t.TempDir(), "none", "db")); return err }(),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if !outer.Next() {
		t.Errorf("the running statement lost its row: %v", outer.Err())
	}
}

func TestStatementWorksAfterItsError(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	a, b := open(t, path, "CREATE TABLE t (id INTEGER PRIMARY KEY); BEGIN IMMEDIATE"), open(t, path, "")
	const insert = "INSERT INTO t VALUES (?) RETURNING id"
	if err := b.Exec(insert, 7); codeOf(err) != sqlite3.SQLITE_BUSY {
		t.Errorf("while locked: %v", err)
	}
	if err := errors.Join(a.Exec("COMMIT"), b.Exec(insert, 7)); err != nil || b.LastInsertID() != 7 || b.Changes() != 1 {
		t.Errorf("afterwards: row %d, %d changes, %v", b.LastInsertID(), b.Changes(), err)
	}
	if err := b.Exec(insert, 7); codeOf(err) != sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY {
		t.Errorf("again: %v", err)
	}
	reader := a.Query("SELECT id FROM t")
	reader.Next()
	if err := b.QueryRow(insert, 8).Scan(new(int)); codeOf(err) != sqlite3.SQLITE_BUSY {
		t.Errorf("a commit that fails after the first row: %v", err)
	}
}

func TestRepeatedStatementKeepsNoMemory(t *testing.T) {
	c := open(t, ":memory:", "")
	name, data, n := strings.Repeat("n", 40), make([]byte, 1000), int64(1000)
	run := func() {
		var sum int64
		if err := c.QueryRow("SELECT length(?) + length(?) + ?", name, data, n).Scan(&sum); err != nil || sum != 2040 {
			t.Fatal(sum, err)
		}
	}
	run()
	if allocs := testing.AllocsPerRun(100, run); allocs > 1 { // the failure's argument
		t.Errorf("%v allocations", allocs)
	}
	for _, s := range c.statements {
		if len(s.copies) > 0 {
			t.Errorf("%d arguments are kept", len(s.copies))
		}
	}
}

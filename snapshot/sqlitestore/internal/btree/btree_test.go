package btree

import (
	"bytes"
	"database/sql"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	_ "modernc.org/sqlite"
)

const (
	pageSize = 512
	rowCount = 64
)

// database returns a file with the same rows in a table at page 2, and in one without row IDs at page 3. It has free pages.
func database(t testing.TB) []byte {
	path := filepath.Join(t.TempDir(), "db")
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.Exec(`PRAGMA page_size = 512; PRAGMA synchronous = OFF;
		CREATE TABLE a (i, n, b); CREATE TABLE b (i PRIMARY KEY, n, b) WITHOUT ROWID;
		WITH RECURSIVE s(i) AS (VALUES (0) UNION SELECT i + 1 FROM s WHERE i < 99)
		INSERT INTO a SELECT i, -1 << i, CAST(printf('%*s', 1 + 23 * i, '') AS BLOB) FROM s;
		INSERT INTO b SELECT * FROM a WHERE i < 64; DELETE FROM a WHERE i >= 64`)
	file, errRead := os.ReadFile(path)
	if err := errors.Join(err, errRead, db.Close()); err != nil {
		t.Fatal(err)
	}
	return file
}

func fileOf(content []byte) File {
	return File{uint32(len(content) / pageSize), func(n uint32) []byte { return content[(n-1)*pageSize:][:pageSize:pageSize] }}
}

func TestRowsAreThoseOfSQLite(t *testing.T) {
	content := database(t)
	f := fileOf(content)
	check := func(rows iter.Seq[Row]) {
		t.Helper()
		n := 0
		for r := range rows {
			i := r.Values[0].(int64)
			if r.Cut || !reflect.DeepEqual(r.Values, []any{i, int64(-1) << i, bytes.Repeat([]byte(" "), int(1+23*i))}) {
				t.Errorf("got %+v", r)
			}
			n++
		}
		if n != rowCount {
			t.Errorf("got %d rows", n)
		}
	}
	check(f.Rows(2))
	check(f.Rows(3))
	clear(f.Read(2))
	check(f.Orphans([]uint32{1, 2, 3}))
}

func FuzzDamage(f *testing.F) {
	sound := database(f)
	f.Add(uint(pageSize+3), []byte{0xff, 0xff})
	f.Add(uint(pageSize+8), []byte{0, 0, 0, 2})
	f.Fuzz(func(_ *testing.T, at uint, damage []byte) {
		content := bytes.Clone(sound)
		copy(content[at%uint(len(content)):], damage)
		file := fileOf(content)
		for _, rows := range []iter.Seq[Row]{file.Rows(2), file.Rows(3), file.Orphans(nil)} {
			for range rows {
				continue
			}
		}
	})
}

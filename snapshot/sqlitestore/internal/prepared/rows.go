package prepared

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"math"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// Rows is the result of a statement. It holds the database's locks until Next returns false, or it is closed.
type Rows struct {
	conn   *Conn
	stmt   uintptr
	open   bool
	copies []uintptr // of arguments, because SQLite cannot refer to memory of Go
	err    error
}

// Row is the first row of a result.
type Row struct{ rows *Rows }

// Scan is like [Rows.Scan], and closes the result. If that is empty, it returns [sql.ErrNoRows].
func (r Row) Scan(dest ...any) error {
	if !r.rows.Next() {
		if err := r.rows.Err(); err != nil {
			return err
		}
		return sql.ErrNoRows
	}
	err := r.rows.Scan(dest...)
	r.rows.Close()
	if err != nil {
		return err
	}
	return r.rows.Err()
}

func (r *Rows) bind(args []any) error {
	tls := r.conn.tls
	if n := int(sqlite3.Xsqlite3_bind_parameter_count(tls, r.stmt)); n != len(args) {
		return fmt.Errorf("%d arguments for %d parameters", len(args), n)
	}
	for i, arg := range args {
		var code int32
		switch at := int32(i + 1); v := arg.(type) {
		case nil:
		case int:
			code = sqlite3.Xsqlite3_bind_int64(tls, r.stmt, at, int64(v))
		case int64:
			code = sqlite3.Xsqlite3_bind_int64(tls, r.stmt, at, v)
		case bool:
			code = sqlite3.Xsqlite3_bind_int(tls, r.stmt, at, libc.Bool32(v))
		case string:
			code = bindCopy(r, at, v, sqlite3.Xsqlite3_bind_text)
		case []byte:
			if v != nil {
				code = bindCopy(r, at, v, sqlite3.Xsqlite3_bind_blob)
			}
		default:
			return fmt.Errorf("argument %d has an unsupported type", i+1)
		}
		if err := r.conn.check(code); err != nil {
			return err
		}
	}
	return nil
}

func bindCopy[T string | []byte](r *Rows, at int32, v T, bind func(*libc.TLS, uintptr, int32, uintptr, int32, uintptr) int32) int32 {
	if len(v) >= math.MaxInt32 {
		return sqlite3.SQLITE_TOOBIG
	}
	p := sqlite3.Xsqlite3_malloc(r.conn.tls, int32(len(v)+1)) // a null pointer would be NULL
	if p == 0 {
		return sqlite3.SQLITE_NOMEM
	}
	r.copies = append(r.copies, p)
	copy(libc.GoBytes(p, len(v)), v)
	return bind(r.conn.tls, r.stmt, at, p, int32(len(v)), sqlite3.SQLITE_STATIC)
}

// Next moves to the next row. If there is none, or after an error, it closes the result and returns false.
func (r *Rows) Next() bool {
	if !r.open {
		return false
	}
	code := sqlite3.Xsqlite3_step(r.conn.tls, r.stmt)
	if code == sqlite3.SQLITE_ROW {
		return true
	}
	if code != sqlite3.SQLITE_DONE {
		r.err = r.conn.check(code)
	}
	r.Close()
	return false
}

// Err returns the error of the statement, once the result is closed.
func (r *Rows) Err() error { return r.err }

// Close closes the result. It may be called again.
func (r *Rows) Close() {
	if !r.open {
		return
	}
	tls := r.conn.tls
	if err := r.conn.check(sqlite3.Xsqlite3_reset(tls, r.stmt)); r.err == nil { // it may commit
		r.err = err
	}
	sqlite3.Xsqlite3_clear_bindings(tls, r.stmt)
	for _, p := range r.copies {
		sqlite3.Xsqlite3_free(tls, p)
	}
	r.open, r.copies = false, r.copies[:0]
}

// Scan copies the current row. Each destination points to an int, int64, uint64, bool, string or []byte. NULL and an empty blob
// are a nil slice. A value that does not fit its destination is an error.
func (r *Rows) Scan(dest ...any) error {
	if n := int(sqlite3.Xsqlite3_data_count(r.conn.tls, r.stmt)); n != len(dest) {
		return fmt.Errorf("%d destinations for %d columns", len(dest), n)
	}
	for i, d := range dest {
		if err := r.scan(int32(i), d); err != nil {
			return fmt.Errorf("column %s: %w", libc.GoString(sqlite3.Xsqlite3_column_name(r.conn.tls, r.stmt, int32(i))), err)
		}
	}
	return nil
}

// ErrMismatch means that a value does not fit its destination. It is returned wrapped.
var ErrMismatch = errors.New("unexpected type or value")

func (r *Rows) scan(i int32, dest any) error {
	tls := r.conn.tls
	var n int64
	var text []byte
	kind := sqlite3.Xsqlite3_column_type(tls, r.stmt, i)
	isInt, isText := kind == sqlite3.SQLITE_INTEGER, kind == sqlite3.SQLITE_TEXT || kind == sqlite3.SQLITE_BLOB
	if isInt {
		n = sqlite3.Xsqlite3_column_int64(tls, r.stmt, i)
	} else if isText {
		if p := sqlite3.Xsqlite3_column_blob(tls, r.stmt, i); p != 0 {
			text = libc.GoBytes(p, int(sqlite3.Xsqlite3_column_bytes(tls, r.stmt, i)))
		} else if sqlite3.Xsqlite3_errcode(tls, r.conn.db) == sqlite3.SQLITE_NOMEM {
			return r.conn.check(sqlite3.SQLITE_NOMEM)
		}
	}
	fits := false
	switch d := dest.(type) {
	case *int:
		*d, fits = int(n), isInt && int64(int(n)) == n
	case *int64:
		*d, fits = n, isInt
	case *uint64:
		*d, fits = uint64(n), isInt && n >= 0
	case *bool:
		*d, fits = n == 1, isInt && n&^1 == 0
	case *string:
		*d, fits = string(text), isText
	case *[]byte:
		*d, fits = bytes.Clone(text), isText || kind == sqlite3.SQLITE_NULL
	}
	if !fits {
		return ErrMismatch
	}
	return nil
}

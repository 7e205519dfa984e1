// Package prepared runs short SQLite statements that repeat. It prepares each once, and calls SQLite's C interface directly,
// because package sql and the driver together cost as much as such a statement, and allocate for each.
package prepared

import (
	"errors"
	"fmt"

	"modernc.org/libc"
	_ "modernc.org/sqlite" // initializes the library
	sqlite3 "modernc.org/sqlite/lib"
)

// Conn is a connection to a database. It keeps every statement until it is closed, so their texts must not contain values. It
// is not safe for concurrent use.
//
// Arguments are nil, or of type int, int64, bool, string or []byte. A nil slice is NULL.
type Conn struct {
	tls        *libc.TLS
	db         uintptr
	statements map[string]*Rows
}

// Error is an error of SQLite.
type Error struct {
	code int
	text string
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("%s (%d)", e.text, e.code) }

// Code returns the extended result code.
func (e *Error) Code() int { return e.code }

// pointerSize is enough for a pointer on every platform.
const pointerSize = 8

// Open opens the database with the given URI, and creates it if the URI allows that.
func Open(uri string) (*Conn, error) {
	name, err := libc.CString(uri)
	if err != nil {
		return nil, err
	}
	c := &Conn{tls: libc.NewTLS(), statements: map[string]*Rows{}}
	db := c.tls.Alloc(pointerSize)
	code := sqlite3.Xsqlite3_open_v2(c.tls, name, db, sqlite3.SQLITE_OPEN_READWRITE|sqlite3.SQLITE_OPEN_CREATE|
		sqlite3.SQLITE_OPEN_URI|sqlite3.SQLITE_OPEN_NOMUTEX|sqlite3.SQLITE_OPEN_EXRESCODE, 0)
	c.db = libc.AtomicLoadPUintptr(db)
	c.tls.Free(pointerSize)
	libc.Xfree(c.tls, name)
	if err := c.check(code); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Close closes the connection, and rolls back its transaction.
func (c *Conn) Close() error {
	for _, s := range c.statements {
		s.Close()
		sqlite3.Xsqlite3_finalize(c.tls, s.stmt)
	}
	err := c.check(sqlite3.Xsqlite3_close(c.tls, c.db))
	c.tls.Close()
	*c = Conn{}
	return err
}

// check returns the error for the result code of the connection's last call, or nil.
func (c *Conn) check(code int32) error {
	if code == sqlite3.SQLITE_OK {
		return nil
	}
	text := libc.GoString(sqlite3.Xsqlite3_errstr(c.tls, code))
	if detail := libc.GoString(sqlite3.Xsqlite3_errmsg(c.tls, c.db)); detail != text && sqlite3.Xsqlite3_errcode(c.tls, c.db) == code {
		text += ": " + detail
	}
	return &Error{int(code), text}
}

// Script runs statements that are separated by semicolons, and does not keep them.
func (c *Conn) Script(statements string) error {
	text, err := libc.CString(statements)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, text)
	return c.check(sqlite3.Xsqlite3_exec(c.tls, c.db, text, 0, 0, 0))
}

// Exec runs one statement.
func (c *Conn) Exec(statement string, args ...any) error {
	rows := c.Query(statement, args...)
	for rows.Next() {
		continue
	}
	return rows.Err()
}

// Changes returns the number of rows that the last INSERT, UPDATE or DELETE has changed.
func (c *Conn) Changes() int64 { return sqlite3.Xsqlite3_changes64(c.tls, c.db) }

// LastInsertID returns the ID of the last row that was inserted.
func (c *Conn) LastInsertID() int64 { return sqlite3.Xsqlite3_last_insert_rowid(c.tls, c.db) }

// Query returns the rows of one statement, which runs as they are read. They must be closed before the same statement runs
// again.
func (c *Conn) Query(statement string, args ...any) *Rows {
	s := c.statements[statement]
	if s == nil {
		s = &Rows{conn: c}
		if s.stmt, s.err = c.prepare(statement); s.err != nil {
			return s
		}
		c.statements[statement] = s
	}
	if s.open {
		return &Rows{err: fmt.Errorf("statement is still running: %q", statement)}
	}
	s.open = true
	if s.err = s.bind(args); s.err != nil {
		s.Close()
	}
	return s
}

// QueryRow is like Query, for a statement of which only the first row is read.
func (c *Conn) QueryRow(statement string, args ...any) Row { return Row{c.Query(statement, args...)} }

func (c *Conn) prepare(statement string) (uintptr, error) {
	text, err := libc.CString(statement)
	if err != nil {
		return 0, err
	}
	defer libc.Xfree(c.tls, text)
	out := c.tls.Alloc(2 * pointerSize)
	defer c.tls.Free(2 * pointerSize)
	if err := c.check(sqlite3.Xsqlite3_prepare_v3(c.tls, c.db, text, -1, sqlite3.SQLITE_PREPARE_PERSISTENT, out, out+pointerSize)); err != nil {
		return 0, err
	}
	stmt, end := libc.AtomicLoadPUintptr(out), libc.AtomicLoadPUintptr(out+pointerSize)
	if stmt == 0 || end != text+uintptr(len(statement)) {
		sqlite3.Xsqlite3_finalize(c.tls, stmt)
		return 0, fmt.Errorf("not exactly one statement: %q", statement)
	}
	return stmt, nil
}

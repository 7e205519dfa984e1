package prepared

import (
	"errors"
	"unsafe"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// toC converts a top-level function to the form in which the translated C code keeps it. fromC converts such a function, or a
// pointer to memory of C, to its type.
func toC[T any](v T) uintptr   { return *(*uintptr)(unsafe.Pointer(&v)) }
func fromC[T any](p uintptr) T { return *(*T)(unsafe.Pointer(&p)) }

// Log is the file of a database's write-ahead log. It belongs to a connection, and is valid until that is closed.
type Log struct {
	conn    *Conn
	file    uintptr
	methods *sqlite3.Tsqlite3_io_methods
}

// Log returns the write-ahead log. The connection must have read the database.
func (c *Conn) Log() (Log, error) {
	out := c.tls.Alloc(pointerSize)
	defer c.tls.Free(pointerSize)
	if err := c.check(sqlite3.Xsqlite3_file_control(c.tls, c.db, 0, sqlite3.SQLITE_FCNTL_JOURNAL_POINTER, out)); err != nil {
		return Log{}, err
	}
	file := libc.AtomicLoadPUintptr(out)
	methods := fromC[*sqlite3.Tsqlite3_file](file).FpMethods
	if methods == 0 {
		return Log{}, errors.New("the write-ahead log is not open")
	}
	return Log{c, file, fromC[*sqlite3.Tsqlite3_io_methods](methods)}, nil
}

// KeepLog keeps the connection from deleting the write-ahead log if it is the last to close.
func (c *Conn) KeepLog() error {
	on := c.tls.Alloc(4)
	defer c.tls.Free(4)
	libc.AtomicStorePInt32(on, 1)
	return c.check(sqlite3.Xsqlite3_file_control(c.tls, c.db, 0, sqlite3.SQLITE_FCNTL_PERSIST_WAL, on))
}

// Sync makes the commits of all processes durable. It takes no lock.
func (l Log) Sync() error {
	sync := fromC[func(*libc.TLS, uintptr, int32) int32](l.methods.FxSync)
	return l.conn.check(sync(l.conn.tls, l.file, sqlite3.SQLITE_SYNC_NORMAL))
}

// Rewrite writes the log's bytes again, so that the next sync covers all of them. The connection must hold the write lock.
func (l Log) Rewrite() error {
	const chunk = 64 << 10 // SQLite's largest write
	type transfer = func(*libc.TLS, uintptr, uintptr, int32, int64) int32
	read, write := fromC[transfer](l.methods.FxRead), fromC[transfer](l.methods.FxWrite)
	tls := l.conn.tls
	buffer := tls.Alloc(chunk)
	defer tls.Free(chunk)

	code := fromC[func(*libc.TLS, uintptr, uintptr) int32](l.methods.FxFileSize)(tls, l.file, buffer)
	size := *fromC[*int64](buffer)
	for at := int64(0); code == sqlite3.SQLITE_OK && at < size; at += chunk {
		n := int32(min(chunk, size-at))
		if code = read(tls, l.file, buffer, n, at); code == sqlite3.SQLITE_OK {
			code = write(tls, l.file, buffer, n, at)
		}
	}
	return l.conn.check(code)
}

package simdisk

import (
	"path/filepath"
	"sync"
	"time"
	"unsafe"

	"modernc.org/libc"
	_ "modernc.org/sqlite" // initializes the library
	sqlite3 "modernc.org/sqlite/lib"
)

// This file wraps SQLite's default VFS, its interface to the operating system, so that the code under test opens its
// databases as it always does. Files outside of mounted directories keep their methods.

var (
	system  sqlite3.Tsqlite3_vfs // the VFS before it was wrapped
	mounted sync.Map             // *Disk by directory
	handles sync.Map             // *handle by the address of its sqlite3_file
)

// handle is an open file of a Disk.
type handle struct {
	disk    *Disk
	name    string
	system  sqlite3.Tsqlite3_io_methods
	wrapped sqlite3.Tsqlite3_io_methods // SQLite has its address
}

func init() {
	tls := libc.NewTLS()
	defer tls.Close()
	vfs := fromC[*sqlite3.Tsqlite3_vfs](sqlite3.Xsqlite3_vfs_find(tls, 0))
	system = *vfs
	vfs.FxOpen, vfs.FxDelete, vfs.FxSleep = toC(xOpen), toC(xDelete), toC(xSleep)
}

// toC converts a pointer or a top-level function to the form in which the translated C code keeps it. fromC converts it back.
func toC[T any](v T) uintptr   { return *(*uintptr)(unsafe.Pointer(&v)) }
func fromC[T any](p uintptr) T { return *(*T)(unsafe.Pointer(&p)) }

// locate returns the disk of a path, or nil, and the path's base name.
func locate(cPath uintptr) (*Disk, string) {
	path := libc.GoString(cPath)
	if d, ok := mounted.Load(filepath.Dir(path)); ok {
		return d.(*Disk), filepath.Base(path)
	}
	return nil, ""
}

func handleOf(file uintptr) *handle {
	h, _ := handles.Load(file)
	return h.(*handle)
}

func xOpen(tls *libc.TLS, vfs, path, file uintptr, flags int32, outFlags uintptr) int32 {
	code := fromC[func(*libc.TLS, uintptr, uintptr, uintptr, int32, uintptr) int32](system.FxOpen)(tls, vfs, path, file, flags, outFlags)
	d, name := locate(path)
	if code != sqlite3.SQLITE_OK || d == nil {
		return code
	}
	f := fromC[*sqlite3.Tsqlite3_file](file)
	methods := *fromC[*sqlite3.Tsqlite3_io_methods](f.FpMethods)
	h := &handle{disk: d, name: name, system: methods, wrapped: methods}
	h.wrapped.FxWrite, h.wrapped.FxTruncate = toC(xWrite), toC(xTruncate)
	h.wrapped.FxSync, h.wrapped.FxClose = toC(xSync), toC(xClose)
	handles.Store(file, h)
	f.FpMethods = toC(&h.wrapped)
	return code
}

func xDelete(tls *libc.TLS, vfs, path uintptr, syncDir int32) int32 {
	if d, name := locate(path); d != nil && !d.remove(name) {
		return sqlite3.SQLITE_IOERR_DELETE
	}
	return fromC[func(*libc.TLS, uintptr, uintptr, int32) int32](system.FxDelete)(tls, vfs, path, syncDir)
}

// xSleep lets virtual time pass while SQLite waits for a lock, whose holder may be in a slow sync.
func xSleep(_ *libc.TLS, _ uintptr, microseconds int32) int32 {
	time.Sleep(time.Duration(microseconds) * time.Microsecond)
	return microseconds
}

func xWrite(tls *libc.TLS, file, data uintptr, size int32, offset int64) int32 {
	h := handleOf(file)
	written, code := h.disk.write(h.name, offset, libc.GoBytes(data, int(size)))
	if written == 0 {
		return code
	}
	write := fromC[func(*libc.TLS, uintptr, uintptr, int32, int64) int32](h.system.FxWrite)
	if write(tls, file, data, int32(written), offset) != sqlite3.SQLITE_OK {
		panic("simdisk: the real disk has failed under " + h.disk.dir) // an error would pass for a simulated one
	}
	return code
}

func xTruncate(tls *libc.TLS, file uintptr, size int64) int32 {
	h := handleOf(file)
	if !h.disk.truncate(h.name, size) {
		return sqlite3.SQLITE_IOERR_TRUNCATE
	}
	return fromC[func(*libc.TLS, uintptr, int64) int32](h.system.FxTruncate)(tls, file, size)
}

func xSync(_ *libc.TLS, file uintptr, _ int32) int32 {
	if h := handleOf(file); !h.disk.sync(h.name) {
		return sqlite3.SQLITE_IOERR_FSYNC
	}
	return sqlite3.SQLITE_OK
}

func xClose(tls *libc.TLS, file uintptr) int32 {
	defer handles.Delete(file)
	return fromC[func(*libc.TLS, uintptr) int32](handleOf(file).system.FxClose)(tls, file)
}

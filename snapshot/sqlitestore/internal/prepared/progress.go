package prepared

import (
	"sync"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// progressSteps is the number of instructions, or of pages in an integrity check, between two calls of a handler.
const progressSteps = 200

var progressHandlers sync.Map // func() bool by Conn.db

// OnProgress has long statements call proceed from time to time, until stop is called. They fail if it returns false.
func (c *Conn) OnProgress(proceed func() bool) (stop func()) {
	progressHandlers.Store(c.db, proceed)
	sqlite3.Xsqlite3_progress_handler(c.tls, c.db, progressSteps, toC(onProgress), c.db)
	return func() {
		sqlite3.Xsqlite3_progress_handler(c.tls, c.db, 0, 0, 0)
		progressHandlers.Delete(c.db)
	}
}

func onProgress(_ *libc.TLS, db uintptr) (interrupt int32) {
	proceed, _ := progressHandlers.Load(db)
	return libc.Bool32(!proceed.(func() bool)())
}

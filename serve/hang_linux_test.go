package serve

import (
	"database/sql"
	"os"
	"path/filepath"
	"testing"
)

func TestHoldsWriteLock(t *testing.T) {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(t.TempDir(), "a.db")+"?_txlock=immediate&_pragma=journal_mode(WAL)")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	if !holdsWriteLock(os.Getpid()) || holdsWriteLock(os.Getppid()) {
		t.Error("the transaction is not found, or in another process")
	}
	if err := tx.Rollback(); err != nil || holdsWriteLock(os.Getpid()) {
		t.Errorf("it is still found after its end: %v", err)
	}
}

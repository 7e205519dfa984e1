package sqlitestore

import (
	"os"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(childDir); dir != "" {
		os.Exit(child(dir))
	}
	if dir := os.Getenv(lockedDir); dir != "" {
		os.Exit(readLocked(dir))
	}
	goleak.VerifyTestMain(m)
}

func mustOpen(t testing.TB, dir string) *Store {
	t.Helper()
	s, err := Open(wait.Context(t), dir, Config{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestContract(t *testing.T) { testContract(t, mustOpen) }

func testContract(t *testing.T, open func(testing.TB, string) *Store) {
	var dirs sync.Map // a test's name to its directory
	storetest.Run(t, func(t *testing.T) snapshot.Store {
		dir, _ := dirs.LoadOrStore(t.Name(), t.TempDir())
		return open(t, dir.(string))
	})
}

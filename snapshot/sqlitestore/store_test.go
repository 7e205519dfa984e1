package sqlitestore

import (
	"os"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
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

func TestContract(t *testing.T) { storetest.Run(t, inOneDirectory(mustOpen)) }

func TestContractWithALog(t *testing.T) {
	if !testing.Short() { // TestLogChangesNoResult covers the same code faster
		storetest.Run(t, inOneDirectory(openLogging))
	}
}

// inOneDirectory opens the stores of each test in the same directory.
func inOneDirectory(open func(testing.TB, string) *Store) func(*testing.T) snapshot.Store {
	var dirs sync.Map // a test's name to its directory
	return func(t *testing.T) snapshot.Store {
		dir, _ := dirs.LoadOrStore(t.Name(), t.TempDir())
		return open(t, dir.(string))
	}
}

//go:build e2e && linux

package isolate

import (
	"testing"

	"github.com/limpet-games/limpet/test/harness/tmpfs"
)

// TestBoxWithoutSharedMemory: touching memory that is not there would end the
// process.
func TestBoxWithoutSharedMemory(t *testing.T) {
	f, b, err := createTable(tmpfs.New(t, 8192), 1000)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	defer b.close()
	for range 1000 {
		b.Take("tally/room").RunsHere()
	}
	if n := len(b.inUse()); n != 1000 {
		t.Errorf("%d places", n)
	}
}

package mutant

import (
	"os"
	"testing"
	"time"
)

// countRun returns how often the test has run, including this time.
func countRun(t *testing.T) int {
	dir := os.Getenv("MUTANT_RUNS")
	if _, err := os.MkdirTemp(dir, ""); err != nil {
		t.Fatal(err)
	}
	runs, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	return len(runs)
}

func failIf(t *testing.T, condition bool) {
	if condition {
		t.Fail()
	}
}

func TestSound(t *testing.T)       { failIf(t, patched) }
func TestBlind(t *testing.T)       { failIf(t, false) }
func TestBroken(t *testing.T)      { failIf(t, true) }
func TestFlaky(t *testing.T)       { failIf(t, countRun(t)%4 == 1) }
func TestRarelyFlaky(t *testing.T) { failIf(t, countRun(t) == 1) }

// With the patch, it is just slow enough for a timeout of one second.
func TestSlow(t *testing.T) {
	time.Sleep(500 * time.Millisecond)
	if patched {
		time.Sleep(2 * time.Second)
	}
}

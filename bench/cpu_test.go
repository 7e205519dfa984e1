//go:build linux

package main

import (
	"math"
	"testing"
)

func TestFindRelease(t *testing.T) {
	const list = "# oldest first\n0.9.0 aaa\n0.10.0 bbb\n# end\n"
	for version, want := range map[string]string{"": "0.10.0 bbb", "0.9.0": "0.9.0 aaa", "HEAD~2": "HEAD~2 HEAD~2"} {
		if name, commit := findRelease(list, version); name+" "+commit != want {
			t.Errorf("%q is %s %s, want %s", version, name, commit, want)
		}
	}
}

func TestMeanAndError(t *testing.T) {
	if mean, e := meanAndError([]float64{1, 1, 1, 5}); mean != 2 || math.Abs(e-1) > 1e-9 {
		t.Errorf("got %v ± %v, want 2 ± 1", mean, e)
	}
}

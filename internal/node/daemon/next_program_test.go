package daemon

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// limpet roomd runs itself again with its word first, whatever flags it has.
func TestProgramIsRunAgainWithItsWords(t *testing.T) {
	for _, c := range []struct{ args, want []string }{
		{[]string{"--name", "h"}, nil},
		{[]string{"roomd", "--name", "h"}, []string{"roomd"}},
		{[]string{"roomd"}, []string{"roomd"}},
		{nil, nil},
	} {
		if got := Words(c.args); !slices.Equal(got, c.want) {
			t.Errorf("%q: %q, want %q", c.args, got, c.want)
		}
	}
}

func TestRefusedProgramIsExplainedInALine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("#!/bin/sh\necho 'no key' >&2\nexit 2\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	const want = "failed to describe itself: exit status 2: no key"
	if _, err := describe(t.Context(), path); err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

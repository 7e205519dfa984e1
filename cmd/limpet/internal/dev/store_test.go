package dev

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEachGameHasItsOwnStore(t *testing.T) {
	data := t.TempDir()
	storeOf := func(dir, roomd string, shared bool) string {
		t.Chdir(dir)
		return (&Cluster{cfg: Config{Data: data, Roomd: roomd, Shared: shared}}).store()
	}
	one, other := t.TempDir(), t.TempDir()
	if a := storeOf(one, ".", true); a == storeOf(other, ".", true) || a != storeOf(other, one, true) {
		t.Errorf("the store of a game is %s, and does not depend on its directory alone", a)
	}
	if want := filepath.Join(data, "store"); storeOf(one, ".", false) != want || storeOf(one, "", true) != want {
		t.Error("the store of --data, or that of the samples, has moved")
	}
}

func TestOnlyAFormerStoreIsMentioned(t *testing.T) {
	start := func(data, roomd string) string {
		var said strings.Builder
		c := &Cluster{cfg: Config{Data: data, Roomd: roomd, Shared: true}, out: NewTerminal(&said)}
		if err := c.noteFormerStore(); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(c.store(), 0o700); err != nil {
			t.Fatal(err)
		}
		return said.String()
	}
	fresh, former := t.TempDir(), t.TempDir()
	if said := start(fresh, "") + start(fresh, "."); said != "" {
		t.Errorf("a first game after the demo: %s", said)
	}
	if err := os.Mkdir(filepath.Join(former, "store"), 0o700); err != nil {
		t.Fatal(err)
	}
	if said := start(former, "") + start(former, ".") + start(former, "."); strings.Count(said, "--data "+former) != 1 {
		t.Errorf("beside the store of an earlier release: %q", said)
	}
}

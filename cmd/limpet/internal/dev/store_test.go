package dev

import (
	"path/filepath"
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

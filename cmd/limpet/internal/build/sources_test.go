//go:build integration && linux

package build

import (
	"bytes"
	"testing"
)

func TestHashOfSourcesFollowsOnlyTheSources(t *testing.T) {
	hash := func(platform string, files tree) []byte {
		t.Helper()
		g, err := openGame(t.Context(), project(t, files), t.TempDir(), platform)
		if err != nil {
			t.Fatal(err)
		}
		return g.codeHash
	}
	game := tree{"main.go": gameMain, "fast_arm64.go": "package main\n"}
	first := hash("linux/amd64", game)
	if !bytes.Equal(first, hash("linux/arm64", game)) {
		t.Error("another platform and directory have another hash")
	}
	for name, text := range game {
		edited := tree{"main.go": gameMain, "fast_arm64.go": "package main\n"}
		edited[name] = text + "\nconst prize = 20\n"
		if bytes.Equal(first, hash("linux/amd64", edited)) {
			t.Errorf("an edit of %s leaves the hash as it was", name)
		}
	}
}

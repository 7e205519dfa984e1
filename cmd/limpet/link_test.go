//go:build integration

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
)

// shippedGame has all that limpet build links into a game.
const shippedGame = "github.com/limpet-games/limpet/bench/turns"

// Code that may call a method by a name that it computes, as templates do, makes the linker keep every exported method.
func TestTheLinkerDropsUnusedMethods(t *testing.T) {
	t.Parallel()
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w -dumpdep", "-o", filepath.Join(t.TempDir(), "game"), shippedGame)
	kept, err := build.CombinedOutput()
	if err != nil || !strings.Contains(string(kept), " -> ") {
		t.Fatalf("go build: %v\n%.2000s", err, kept)
	}
	for line := range strings.Lines(string(kept)) {
		if strings.Contains(line, "<ReflectMethod>") || strings.Contains(line, "go-redis/v9.cmdable.GeoSearchStore") {
			t.Fatalf("the linker keeps %s", line)
		}
	}
}

func TestDevelopmentCompilesNoClientOfOtherServices(t *testing.T) {
	t.Parallel()
	const host = "github.com/limpet-games/limpet/rooms/host"
	// With -export, it is compiled too.
	packages, err := gobuild.Command(t.Context(), "list", "-export", "-deps", host).CombinedOutput()
	if err != nil || !strings.Contains(string(packages), host) {
		t.Fatalf("go list: %v\n%s", err, packages)
	}
	for _, client := range []string{"go-redis", "minio", "certmagic", "esbuild"} {
		if strings.Contains(string(packages), client) {
			t.Errorf("a game's host needs %s", client)
		}
	}
}

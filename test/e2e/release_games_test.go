//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// playGames makes a module of the release's sample games, as somebody who wrote them would have it, and takes this
// build's packages for it: the release's page plays with its host. test/releases runs their tests.
func (r release) playGames(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute) // it compiles a lot
	defer cancel()
	dir := t.TempDir()
	for _, from := range []string{"games", "cmd/roomd"} {
		if err := os.CopyFS(dir, os.DirFS(filepath.Join(r.dir, from))); err != nil {
			t.Fatal(err)
		}
	}
	const games = "example.com/games"
	if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		code, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, bytes.ReplaceAll(code, []byte("github.com/limpet-games/limpet/games"), []byte(games)), 0o644)
	}); err != nil {
		t.Fatal(err)
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"mod", "init", games}, {"work", "init", ".", root}} {
		goRun(ctx, t, dir, args...)
	}
	url := startDev(ctx, t, dir, "--roomd", ".", "--pages", filepath.Join(r.dir, "web/demo"))
	page := exec.CommandContext(ctx, "node", "clients/released_page.mjs", "http"+strings.TrimPrefix(url, "ws"))
	if out, err := page.CombinedOutput(); err != nil {
		t.Errorf("the release's page: %v\n%s", err, out)
	}
}

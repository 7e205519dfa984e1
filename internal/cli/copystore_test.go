package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	testwait "github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// emptyStore returns the directory of a new store.
func emptyStore(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	s, err := sqlitestore.Open(testwait.Context(t), dir, sqlitestore.Config{})
	if err == nil {
		err = s.Shut()
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestStoreCommandsExplainMistakes(t *testing.T) {
	dir, none := emptyStore(t), filepath.Join(t.TempDir(), "none")
	const url = "redis://:s3cret@127.0.0.1:1"
	for _, tt := range []struct {
		args   []string
		status int
		says   string
	}{
		{[]string{"restore", none, "--data", none}, 1, "restore " + none},
		{[]string{"copy-store", "--data", dir}, 2, "--redis URL"},
		{[]string{"copy-store", dir, url}, 2, "--redis URL"},
		{[]string{"copy-store", "--data", none, "--redis", url}, 2, "no store in"},
		{[]string{"copy-store", "--data", dir, "--redis", "redis://:s3cret/x@127.0.0.1:1"}, 2, "%2F"},
		{[]string{"copy-store", "--data", dir, "--redis", url, "--redis-ca", none}, 2, "rediss://"},
		{[]string{"copy-store", "--data", dir, "--redis", url}, 1, "127.0.0.1:1"},
	} {
		status, out, errOut := say(tt.args...)
		if status != tt.status || out != "" || !strings.Contains(errOut, tt.says) || strings.Contains(errOut, "s3cret") {
			t.Errorf("%v: status %d, %q, %q", tt.args, status, out, errOut)
		}
	}
	if _, err := os.Stat(none); err == nil {
		t.Error("a failed command created a file")
	}
}

func TestStoreCommandsFindTheLocalStore(t *testing.T) {
	p, dir, file := testProgram("./mygame"), emptyStore(t), filepath.Join(t.TempDir(), "backup")
	p.Local = func(string) (Local, error) { return Local{Store: dir}, nil }
	if err := sqlitestore.Backup(t.Context(), dir, file); err != nil {
		t.Fatal(err)
	}
	for _, step := range [][2]string{{"restore", "the previous store is kept as " + dir}} {
		if status, out, errOut := p.say(step[0], file); status != 0 || !strings.Contains(out, step[1]) {
			t.Errorf("%s: status %d, %q, %q", step[0], status, out, errOut)
		}
	}
}

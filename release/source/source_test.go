package source

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// repository makes one with a committed file that says the number and one that says the day.
func repository(t *testing.T, day string) (dir string, git func(args ...string)) {
	t.Helper()
	dir = t.TempDir()
	git = func(args ...string) {
		t.Helper()
		if _, err := Git(dir, append([]string{"-c", "user.name=a", "-c", "user.email=a@example.org"}, args...)...); err != nil {
			t.Fatal(err)
		}
	}
	write(t, dir, "internal/base/sys/version/version.go", `package version; const Limpet = "1.2.3"`)
	write(t, dir, "CHANGELOG.md", "# Changelog\n\n## 1.2.3, "+day+"\n")
	git("init", "--quiet")
	git("add", ".")
	git("commit", "--quiet", "-m", "Begin")
	return dir, git
}

func write(t *testing.T, dir, name, text string) {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func refused(t *testing.T, dir, want string) {
	t.Helper()
	if r, err := Of(dir, false); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%+v, %v; want an error with %q", r, err, want)
	}
}

func TestReleaseIsACommitWithItsTag(t *testing.T) {
	t.Parallel()
	dir, git := repository(t, "2026-12-24")
	refused(t, dir, "does not have the tag v1.2.3")
	git("tag", "v1.2.30")
	refused(t, dir, "does not have the tag v1.2.3")
	git("tag", "v1.2.3")
	if r, err := Of(dir, false); err != nil || r.Version != "1.2.3" || len(r.Commit) != 40 || r.Time.IsZero() {
		t.Errorf("%+v, %v", r, err)
	}
	write(t, dir, "new.go", "package new")
	refused(t, dir, "new.go")
	if r, err := Of(dir, true); err != nil || !strings.HasPrefix(r.Version, "1.2.3-dev.") || !strings.HasSuffix(r.Version, ".dirty") {
		t.Errorf("a snapshot: %+v, %v", r, err)
	}
}

func TestReleaseHasADay(t *testing.T) {
	t.Parallel()
	dir, git := repository(t, "unreleased")
	git("tag", "v1.2.3")
	refused(t, dir, "CHANGELOG.md")
}

//go:build linux

package undo

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// machine runs a node whose builds are text files that hold their names.
type machine struct {
	t    *testing.T
	home string
	runs string
	*Keeper
}

func newMachine(t *testing.T) *machine {
	m := &machine{t: t, home: filepath.Join(t.TempDir(), "höme #1")}
	must(t, os.Mkdir(m.home, 0o700))
	m.install("v1")
	m.start()
	return m
}

func (m *machine) installed() string { return filepath.Join(m.home, "roomd") }

func (m *machine) install(build string) { must(m.t, os.WriteFile(m.installed(), []byte(build), 0o600)) }

func (m *machine) exec(path string) {
	m.t.Helper()
	raw, err := os.ReadFile(path)
	must(m.t, err)
	image := filepath.Join(m.home, "image")
	must(m.t, os.WriteFile(image, raw, 0o600))
	m.runs = string(raw)
	m.Keeper, err = Open(Config{Dir: filepath.Join(m.home, "kept"), Node: "host-1", Installed: m.installed(), Running: image, Build: m.runs})
	must(m.t, err)
}

// start starts a new process, as after a crash.
func (m *machine) start() {
	m.t.Helper()
	m.exec(m.installed())
	must(m.t, m.AbortTrial())
	path, err := m.Pinned()
	must(m.t, err)
	if path != "" {
		m.exec(path)
	}
}

func (m *machine) do(step string) {
	m.t.Helper()
	switch verb, build, _ := strings.Cut(step, " "); verb {
	case "install":
		m.install(build)
	case "refuse":
		m.install(build)
		must(m.t, m.Refuse())
	case "pass":
		must(m.t, m.Pass())
	case "rollout", "fix", "fail", "try":
		m.install(build)
		must(m.t, m.Keep(Handover{Build: build, KeepOlder: verb == "fix", Trial: verb == "try"}))
		if verb != "fail" {
			m.exec(m.installed())
		}
	case "crash":
		m.start()
	case "undo":
		if path, err := m.Undo(); !errors.Is(err, ErrNone) {
			must(m.t, err)
			m.exec(path)
		}
	}
}

func TestWhichBuildRuns(t *testing.T) {
	for steps, want := range map[string]string{
		"undo":                                            "v1",
		"refuse v2, crash, crash":                         "v1",
		"refuse v2, install v3, crash":                    "v3",
		"refuse v2, crash, rollout v2, crash":             "v2",
		"rollout v2, refuse v3, crash, undo":              "v1",
		"rollout v2, refuse v3, undo, crash":              "v1",
		"try v2, crash, crash":                            "v1",
		"try v2, pass, crash":                             "v2",
		"try v2, pass, undo":                              "v1",
		"rollout v2, undo":                                "v1",
		"rollout v2, rollout v3, undo":                    "v2",
		"rollout v2, rollout v3, undo, undo":              "v2",
		"rollout v2, rollout v2, undo":                    "v1",
		"rollout v2, crash":                               "v2",
		"rollout v2, crash, undo":                         "v1",
		"rollout v2, install v3, undo":                    "v1",
		"rollout v2, undo, crash, crash":                  "v1",
		"rollout v2, undo, install v3, crash":             "v3",
		"rollout v2, undo, rollout v2, crash":             "v2",
		"rollout v2, undo, rollout v3, undo":              "v1",
		"rollout v2, fail v3, undo":                       "v1",
		"fail v2, crash, undo":                            "v1",
		"rollout v2, fix v3, undo":                        "v1",
		"rollout v2, fix v1, undo":                        "v1",
		"rollout v2, install v3, crash, undo":             "v3",
		"rollout v2, undo, rollout v3, install v2, crash": "v2",
		"rollout v2, undo, rollout v1, install v2, crash": "v2",
	} {
		m := newMachine(t)
		for step := range strings.SplitSeq(steps, ", ") {
			m.do(step)
		}
		if m.runs != want {
			t.Errorf("%s: build %s runs, want %s", steps, m.runs, want)
		}
	}
}

func TestCopiesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		other := filepath.Join(m.home, "kept", "uninstalled")
		must(t, os.MkdirAll(other, 0o700))
		must(t, os.WriteFile(filepath.Join(other, recordFile),
			[]byte(`{"installed":"/no/such/file","changes":[{"at":"2000-01-01T00:00:00Z"}]}`), 0o600))
		for i, build := range []string{"v2", "v3", "v4", "v5"} {
			m.do("rollout " + build)
			if _, err := os.Stat(other); (err == nil) != (i == 0) {
				t.Errorf("after %d days: %v", i, err)
			}
			time.Sleep(abandonedAfter)
		}
		entries, err := os.ReadDir(m.Dir())
		if err != nil || len(entries) != 3 {
			t.Errorf("want the record and two copies: %v, %v", entries, err)
		}
	})
}

func TestUnusableCopyIsNotRun(t *testing.T) {
	for want, spoil := range map[string]func(string) error{
		"has been modified":     func(path string) error { return os.WriteFile(path, []byte("v0"), 0o700) },
		"no such file":          os.Remove,
		"other users can write": func(path string) error { return os.Chmod(path, 0o777) },
	} {
		m := newMachine(t)
		m.do("rollout v2")
		path, err := m.Undo()
		must(t, err)
		must(t, spoil(path))
		m.exec(m.installed())
		if path, err := m.Pinned(); path != "" || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("a new process gets %q, %v; want %q", path, err, want)
		}
		if path, err := m.Undo(); path != "" || err == nil {
			t.Errorf("%s: an undo gets %q, %v", want, path, err)
		}
	}
}

func TestDirectory(t *testing.T) {
	state, cache := t.TempDir(), t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	for variable, want := range map[string]string{state + ":/other": state, "": cache} {
		t.Setenv("STATE_DIRECTORY", variable)
		if k, err := Open(Config{Node: "host-1"}); err != nil || !strings.HasPrefix(k.Dir(), want) {
			t.Errorf("STATE_DIRECTORY=%s: %s, %v", variable, k.Dir(), err)
		}
	}
	k, err := Open(Config{Dir: Off})
	must(t, errors.Join(err, k.Keep(Handover{Build: "v2"})))
	if _, err := k.Undo(); !errors.Is(err, ErrNone) {
		t.Errorf("undo without copies: %v", err)
	}
}

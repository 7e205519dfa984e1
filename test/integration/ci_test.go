//go:build integration

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// stubSuites is a make command that passes on all targets but the suites and their preparation. The suite that is
// named in FAILING fails.
const stubSuites = `#!/bin/sh
for target; do :; done
case $target in
  test-all | test-rest) ;;
  "$FAILING") echo "DONE 2 tests, 1 failure in 0.1s"; exit 1 ;;
  test-*) echo "DONE 2 tests in 0.1s"; exit ;;
  prepare | setup) exit ;;
esac
exec "$(PATH=${PATH#*:} command -v make)" "$@"
`

// ciRepo is a repository with the real Makefile and scripts of CI, whose suites are stubs.
type ciRepo struct {
	t   *testing.T
	dir string
}

func newCIRepo(t *testing.T) ciRepo {
	r := ciRepo{t, t.TempDir()}
	copyFiles := exec.Command("cp", "--parents", "Makefile", ".ci/run", "test/summarize", r.dir)
	copyFiles.Dir = "../.."
	if out, err := copyFiles.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if err := os.WriteFile(filepath.Join(r.dir, "make"), []byte(stubSuites), 0o755); err != nil {
		t.Fatal(err)
	}
	r.must("git init -q")
	r.commit()
	return r
}

func (r ciRepo) shell(command string) (string, error) {
	cmd := exec.Command("bash", "-c", command)
	cmd.Dir, cmd.Env = r.dir, []string{"HOME=" + r.dir, "PATH=" + r.dir + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r ciRepo) must(command string) string {
	r.t.Helper()
	out, err := r.shell(command)
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return out
}

func (r ciRepo) commit() {
	r.must("git -c user.name=Ann -c user.email=ann@example.com commit -q --allow-empty -m Change")
}

var suiteRow = regexp.MustCompile(`(?m)^(test-\S+) +\d+ s wall +\d+ s CPU`)

// suitesOf returns the suites in a run's summary, sorted.
func suitesOf(out string) (suites []string) {
	for _, m := range suiteRow.FindAllStringSubmatch(out, -1) {
		suites = append(suites, m[1])
	}
	slices.Sort(suites)
	return slices.Compact(suites)
}

func TestCIRotatesThroughAllSuites(t *testing.T) {
	t.Parallel()
	r := newCIRepo(t)
	all := suitesOf(r.must("make test-all"))
	var outputs string
	for range strings.Count(r.must("make -s turns"), "\n") {
		out := r.must(".ci/run")
		suites := suitesOf(out)
		if len(suites) >= len(all) {
			t.Errorf("one run has all suites: %v", suites)
		}
		for _, always := range []string{"test-go", "test-js", "test-long", "test-lint", "test-mutations"} {
			if !slices.Contains(suites, always) {
				t.Errorf("%s is not among %v", always, suites)
			}
		}
		if totals := fmt.Sprintf("\n%d passed, 0 failed\n", 2*len(suites)); !strings.HasSuffix(out, totals) {
			t.Errorf("the output does not end with %q:\n%s", totals, out)
		}
		outputs += out
		r.commit()
	}
	if got := suitesOf(outputs); !slices.Equal(got, all) {
		t.Errorf("the turns ran %v, want %v", got, all)
	}
}

func TestCIRepeatsATurn(t *testing.T) {
	t.Parallel()
	r := newCIRepo(t)
	first := r.must(".ci/run")
	same := func(when, out string) {
		t.Helper()
		if got, want := suitesOf(out), suitesOf(first); !slices.Equal(got, want) {
			t.Errorf("%s, it ran %v, want %v", when, got, want)
		}
	}
	same("without a record", r.must("rm -r .cache/limpet-tests && .ci/run"))

	out, err := r.shell("FAILING=test-go .ci/run")
	same("for the same commit", out)
	if totals := "\n" + strconv.Itoa(2*len(suitesOf(first))-1) + " passed, 1 failed\n"; err == nil || !strings.HasSuffix(out, totals) {
		t.Errorf("a run with a failure returned %v, want an error and the last line %q:\n%s", err, totals, out)
	}
	r.commit()
	same("after a failure", r.must(".ci/run"))

	r.commit()
	_, repeat, _ := strings.Cut(first, "To repeat this run: ")
	repeat, _, _ = strings.Cut(repeat, "\n")
	same("with "+repeat, r.must(repeat))
}

//go:build integration

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stubSuite takes the place of test/suite. It records its start and its end, and fails if it is named in FAILING. The suites
// in MEETING wait for each other.
const stubSuite = `#!/bin/bash
echo "+$1" >>events
if [[ " $MEETING " == *" $1 "* ]]; then
  for other in $MEETING; do until grep -qx "+$other" events; do sleep 0.05; done; done
fi
echo "-$1" >>events
[[ $1 != "$FAILING" ]] || { echo "DONE 2 tests, 1 failure in 0.1s"; exit 1; }
echo "DONE 2 tests in 0.1s"
`

// stubSetup takes the place of .ci/setup.sh.
const stubSetup = `#!/bin/sh
[ "$1" != "$UNAVAILABLE" ]
`

// ciRepo is a folder with the real Makefile and scripts of CI, whose suites are stubs.
type ciRepo struct {
	t   *testing.T
	dir string
}

func newCIRepo(t *testing.T) ciRepo {
	r := ciRepo{t, t.TempDir()}
	copyFiles := exec.Command("cp", "--parents", "Makefile", ".ci/run", "test/summarize", "test/suites.txt", r.dir)
	copyFiles.Dir = "../.."
	if out, err := copyFiles.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name, script := range map[string]string{"test/suite": stubSuite, ".ci/setup.sh": stubSetup} {
		if err := os.WriteFile(filepath.Join(r.dir, name), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func (r ciRepo) shell(command string) (string, error) {
	cmd := exec.Command("bash", "-c", command)
	cmd.Dir, cmd.Env = r.dir, []string{"HOME=" + r.dir, "PATH=" + os.Getenv("PATH")}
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

// listed returns the suites of test/suites.txt whose phase matches a pattern.
func (r ciRepo) listed(phase string) []string {
	return strings.Fields(r.must("awk '!/^#/ && $2 ~ /" + phase + "/ { print $1 }' test/suites.txt"))
}

func TestCIRunsEverySuiteOnce(t *testing.T) {
	t.Parallel()
	for _, command := range []string{".ci/run", "make -s test-all"} {
		r := newCIRepo(t)
		all := r.listed(".")
		phaseOf := map[string]string{}
		most := map[string]int{"quick": 1, "busy": 1, "compute": 2, "clock": 3, "browser": 1, "alone": 1}
		for phase := range most {
			for _, suite := range r.listed(phase) {
				phaseOf[suite] = phase
			}
		}
		out := r.must("MEETING='" + strings.Join(r.listed("clock")[:3], " ") + "' " + command)
		if totals := fmt.Sprintf("\n%d passed, 0 failed\n", 2*len(all)); !strings.HasSuffix(out, totals) {
			t.Errorf("the output of %s does not end with %q:\n%s", command, totals, out)
		}
		var started, running []string
		for event := range strings.FieldsSeq(r.must("cat events")) {
			if suite := event[1:]; event[0] == '+' {
				started, running = append(started, suite), append(running, suite)
			} else {
				running = slices.DeleteFunc(running, func(s string) bool { return s == suite })
			}
			in := map[string]int{}
			for _, suite := range running {
				in[phaseOf[suite]]++
			}
			for phase, n := range in {
				if n > most[phase] || len(in) > 1 {
					t.Errorf("%s runs %v side by side", command, running)
				}
			}
		}
		slices.Sort(started)
		slices.Sort(all)
		if !slices.Equal(started, all) {
			t.Errorf("%s has run %v, want %v", command, started, all)
		}
	}
}

func TestCIFailsWithAnySuite(t *testing.T) {
	t.Parallel()
	r := newCIRepo(t)
	totals := fmt.Sprintf("\n%d passed, 1 failed\n", 2*len(r.listed("."))-1)
	for _, phase := range []string{"quick", "compute", "clock"} {
		suite := r.listed(phase)[1]
		out, err := r.shell("FAILING=" + suite + " .ci/run")
		if err == nil || !strings.HasSuffix(out, totals) || !strings.Contains(out, "\n"+suite+": failed\n") {
			t.Errorf("a failure of %s returned %v, want an error, its name, and the last line %q:\n%s", suite, err, totals, out)
		}
	}
}

// The first suite has taken ten times as long as listed, so the second would not end within the hour that is left.
func TestCINamesWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	r := newCIRepo(t)
	r.must(`printf '%s\n' 'go quick 100' 'race compute 400' 'godot clock 1 optional' 'docs compute 10' >test/suites.txt`)
	r.must("mkdir results && echo 'go 1000 1000 2 0 100 ok' >results/table")
	out := r.must("UNAVAILABLE=godot TEST_RESULTS=results TEST_DEADLINE=$(($(date +%s) + 3600)) test/summarize")
	named := regexp.MustCompile(`Left out: godot, .*installed.*\nLeft out: race, .*in time`)
	if events := r.must("cat events"); events != "+docs\n-docs\n" || !named.MatchString(out) {
		t.Errorf("the events are %q, and the output:\n%s", events, out)
	}
}

func TestCIRunsSuitesAloneOnASlowMachine(t *testing.T) {
	t.Parallel()
	r := newCIRepo(t)
	r.must(`printf '%s\n' 'e2e clock 1' 'browser clock 1' >test/suites.txt && sed -i '2a sleep 0.5' test/suite`)
	r.must("mkdir results && echo 'go 700 700 2 0 100 ok' >results/table && TEST_RESULTS=results test/summarize")
	if events := r.must("cat events"); events != "+e2e\n-e2e\n+browser\n-browser\n" {
		t.Errorf("the events are %q", events)
	}
}

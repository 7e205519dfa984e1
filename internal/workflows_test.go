package internal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestWorkflowRunsEverySuite fails when a suite is added to test/suites.txt but not to the CI jobs.
func TestWorkflowRunsEverySuite(t *testing.T) {
	list := func(file, pattern string) []string {
		text, err := os.ReadFile(filepath.Join(root(t), file))
		if err != nil {
			t.Fatal(err)
		}
		m := regexp.MustCompile(pattern).FindSubmatch(text)
		if m == nil {
			t.Fatalf("%s does not match %s", file, pattern)
		}
		return strings.Fields(strings.ReplaceAll(string(m[1]), ",", " "))
	}
	var suites []string
	rows, err := os.ReadFile(filepath.Join(root(t), "test/suites.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile(`(?m)^([a-z0-9-]+) +(\w+)`).FindAllStringSubmatch(string(rows), -1) {
		if suite, phase := row[1], row[2]; phase != "quick" && !strings.HasPrefix(suite, "prepare") {
			suites = append(suites, suite)
		}
	}
	jobs := list(".github/workflows/test.yaml", `suite: \[(.+)\]`)
	if !slices.Equal(suites, jobs) {
		t.Errorf("make test-all adds %v, the workflow %v", suites, jobs)
	}
	if jobs := list(".github/workflows/test.yaml", `(?s)\njobs:(.+)`); !slices.Contains(jobs, "test-pages") {
		t.Error("no job runs make test-pages, which is not part of make test-all")
	}
}

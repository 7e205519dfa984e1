package internal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestWorkflowRunsEverySuite fails when a suite is added to the Makefile but not to the CI jobs.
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
	suites, jobs := list("Makefile", `(?m)^REST = (.+)$`), list(".github/workflows/test.yaml", `suite: \[(.+)\]`)
	if !slices.Equal(suites, jobs) {
		t.Errorf("make test-rest runs %v, the workflow %v", suites, jobs)
	}
	if jobs := list(".github/workflows/test.yaml", `(?s)\njobs:(.+)`); !slices.Contains(jobs, "test-pages") {
		t.Error("no job runs make test-pages, which is not part of make test-all")
	}
}

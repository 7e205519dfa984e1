package vet

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func list(t *testing.T, patterns ...string) []byte {
	t.Helper()
	packages, err := exec.Command("go", append([]string{"list", "-deps", "-json=" + ListFields}, patterns...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

func check(t *testing.T, patterns ...string) []Finding {
	t.Helper()
	findings, err := Check(list(t, patterns...))
	if err != nil {
		t.Fatal(err)
	}
	return findings
}

func TestMistakesAreFound(t *testing.T) {
	findings := check(t, "./testdata/wrong")
	source, err := os.ReadFile("testdata/wrong/wrong.go")
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(source), "\n") {
		_, want, marked := strings.Cut(line, "// want ")
		at := slices.IndexFunc(findings, func(f Finding) bool { return f.Position.Line == i+1 && strings.Contains(f.Text, want) })
		if marked && at < 0 {
			t.Errorf("line %d: no finding with %q", i+1, want)
		} else if marked {
			findings = slices.Delete(findings, at, at+1)
		}
	}
	for _, f := range findings {
		t.Errorf("unexpected: %v", f)
	}
}

func TestCorrectGamesHaveNoFindings(t *testing.T) {
	for _, patterns := range [][]string{
		{"./testdata/right"}, {"../starter/realtime/...", "../starter/phaser/...", "../starter/turns/...", "../starter/world/..."},
		{limpetPath + "/games/...", roomsPath + "/matchmaking", roomsPath + "/leaderboard"},
	} {
		for _, f := range check(t, patterns...) {
			t.Error(f)
		}
	}
}

package version

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// The number stands in files that no Go program reads, too.
func TestEveryNumberIsThisRelease(t *testing.T) {
	for file, pattern := range map[string]string{
		"../../../../package.json":                  `"version": "(.*)"`,
		"../../../../web/client/package.json":       `"version": "(.*)"`,
		"../../../../web/client/version.js":         `VERSION = '(.*)'`,
		"../../../../deploy/README.md":              `limpet_([0-9.]+)_amd64.deb`,
		"../../../../docs/operations/kubernetes.md": `limpet-([0-9.]+)\.tgz`,
		"../../../../test/release-check":            `(?m)^  number=([0-9.]+)`,
		"../../../../CHANGELOG.md":                  `(?m)^## ([0-9.]+)`, // the newest release stands first
	} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if found := regexp.MustCompile(pattern).FindSubmatch(text); found == nil || string(found[1]) != Limpet {
			t.Errorf("%s: %q, want %s", file, found, Limpet)
		}
	}
}

// The suites that check earlier releases must know all that the changelog has.
func TestEveryEarlierReleaseIsListed(t *testing.T) {
	find := func(file, pattern string) (versions []string) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			versions = append(versions, string(found[1]))
		}
		return versions
	}
	want := find("../../../../CHANGELOG.md", `(?m)^## ([0-9.]+)`)[1:]
	slices.Reverse(want)
	if got := find("../../../../test/releases.txt", `(?m)^([0-9.]+) [0-9a-f]{40}$`); !slices.Equal(got, want) {
		t.Errorf("releases.txt lists %q, want %q", got, want)
	}
}

func TestCurrentIsTheReleaseOfTheseSources(t *testing.T) {
	if r, ok := ReleaseOf(Limpet); !ok || r != Current {
		t.Errorf("Limpet is %s, and Current %s", Limpet, Current)
	}
}

// Package clientversion orders the versions of a game's clients, and decides which clients are told of an update and
// which are refused.
//
// Each node gossips the [Release] of its build. A gateway combines them into a [Policy], which has no state of its own:
// it takes effect when a rollout is complete, and a rollback undoes it.
package clientversion

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// MaxLen is the maximum length of a version, in bytes.
const MaxLen = 64

// Tool is the version of clients that are not shipped to players, such as bots. They are never outdated.
const Tool = "tool"

// Check returns an error unless a client can report v.
func Check(v string) error {
	if !isWord(v) {
		return fmt.Errorf("version %q: want 1 to %d letters, digits and characters of ._+-/", v, MaxLen)
	}
	return nil
}

func isWord(s string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._+-/"
	return s != "" && len(s) <= MaxLen && strings.Trim(s, allowed) == ""
}

var (
	numbered = regexp.MustCompile(`^(?:[A-Za-z]+[-_/])*[vV]?(\d+(?:\.\d+)*)(?:-([\w.-]+))?$`)
	afterTag = regexp.MustCompile(`^(.+)-(\d+)-g[0-9a-f]+$`) // from git describe
	// untagged matches a commit's hash, which may consist of digits, and Go's pseudo-versions.
	untagged = regexp.MustCompile(`(^|\d{14}-)[0-9a-f]{12}$`)
)

// parts is a parsed version. That of a version without numbers is zero.
type parts struct {
	tag        string // the version without commits and metadata
	numbers    []string
	prerelease string
	commits    string // since the tag
}

func parse(v string) (p parts) {
	p.tag, _, _ = strings.Cut(v, "+")
	if m := afterTag.FindStringSubmatch(p.tag); m != nil {
		p.tag, p.commits = m[1], m[2]
	}
	m := numbered.FindStringSubmatch(p.tag)
	if m == nil || untagged.MatchString(p.tag) {
		return parts{}
	}
	p.numbers, p.prerelease = strings.Split(m[1], "."), m[2]
	return p
}

// Tag returns the tag in a build's version, such as v1.2.0 for v1.2.0-3-g4f0c12ab34de, or "" if it has no numbered tag.
func Tag(build string) string { return parse(build).tag }

// Compare orders versions as Semantic Versioning does, but with any number of components. Commits after a tag follow that
// tag. Versions without numbers, including "", are equal to each other and precede all others.
func Compare(a, b string) int {
	if a == b {
		return 0
	}
	x, y := parse(a), parse(b)
	if x.numbers == nil || y.numbers == nil {
		return cmp.Compare(len(x.numbers), len(y.numbers))
	}
	for i := range max(len(x.numbers), len(y.numbers)) {
		if c := compareNumbers(x.number(i), y.number(i)); c != 0 {
			return c
		}
	}
	return cmp.Or(comparePrereleases(x.prerelease, y.prerelease), compareNumbers(x.commits, y.commits))
}

func (p parts) number(i int) string {
	if i >= len(p.numbers) {
		return "0"
	}
	return p.numbers[i]
}

// compareNumbers compares decimal numbers of any length.
func compareNumbers(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// comparePrereleases compares the number at the end of an identifier by its value, so that rc10 follows rc9.
func comparePrereleases(a, b string) int {
	if a == "" || b == "" { // a release follows its prereleases
		return cmp.Compare(len(b), len(a))
	}
	const digits = "0123456789"
	x, y := strings.Split(a, "."), strings.Split(b, ".")
	for i := range min(len(x), len(y)) {
		wordX, wordY := strings.TrimRight(x[i], digits), strings.TrimRight(y[i], digits)
		if c := cmp.Or(cmp.Compare(wordX, wordY), compareNumbers(x[i][len(wordX):], y[i][len(wordY):])); c != 0 {
			return c
		}
	}
	return cmp.Compare(len(x), len(y))
}

func older(a, b string) string {
	if Compare(b, a) < 0 {
		return b
	}
	return a
}

func newer(a, b string) string {
	if Compare(b, a) > 0 {
		return b
	}
	return a
}

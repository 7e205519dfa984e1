package internal_test

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

const indexPage = "docs/README.md"

// readPage returns a file's text. name is relative to the repository's root.
func readPage(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(os.DirFS(root(t)), name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// manualPages returns the text of each page under docs, by path.
func manualPages(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	err := fs.WalkDir(os.DirFS(root(t)), "docs", func(name string, _ fs.DirEntry, err error) error {
		if err == nil && path.Ext(name) == ".md" {
			pages[name] = readPage(t, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

func TestIndexLinksEveryPage(t *testing.T) {
	pages := manualPages(t)
	contents, _, _ := strings.Cut(pages[indexPage], "\n## Glossary\n")
	linked := map[string]bool{indexPage: true}
	for _, m := range link.FindAllStringSubmatch(contents, -1) {
		file, _, _ := strings.Cut(m[2], "#")
		linked[path.Join("docs", file)] = true
	}
	for name := range pages {
		if !linked[name] {
			t.Errorf("%s does not list %s", indexPage, name)
		}
	}
}

// The pages for users state their facts. The only Go files that they link are samples to read or copy.
func TestGuidesDoNotSendReadersToTheSource(t *testing.T) {
	forUsers := regexp.MustCompile(`^docs/(tutorial|guides|operations)/`)
	source, sample := regexp.MustCompile(`\.go$`), regexp.MustCompile(`^\.\./\.\./(games|test/recipes|test/sqlguide|cmd/limpet/internal/starter)/`)
	for name, text := range manualPages(t) {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if forUsers.MatchString(name) && source.MatchString(m[2]) && !sample.MatchString(m[2]) {
				t.Errorf("%s links %s: say there what the reader needs", name, m[2])
			}
		}
	}
}

// Readers find a topic by its standard term, so each must be in a heading or the glossary.
func TestSearchTermsAreInHeadingsOrGlossary(t *testing.T) {
	pages := manualPages(t)
	var entries []string
	for _, text := range pages {
		for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
			entries = append(entries, m[1])
		}
	}
	_, glossary, _ := strings.Cut(pages[indexPage], "\n## Glossary\n")
	entries = append(entries, regexp.MustCompile(`\*\*[^*]+\*\*`).FindAllString(glossary, -1)...)
	all := strings.Join(entries, "\n")
	for _, term := range []string{
		"area of interest", "authentication", "backpressure", "cheating", "delta", "failover", "fencing", "fog of war", "glossary",
		"graceful shutdown", "hot reload", "interpolation", "key rotation", "matchmaking", "maximum", "migration",
		"monitoring", "mTLS", "outage", "RPC", "spectator", "split brain", "TLS", "troubleshooting", "tutorial",
		"webhook", "zero-downtime",
		"chess clock", "lockstep", "owner leaves", "replay", "settings", "third-party",
	} {
		if !regexp.MustCompile(`(?i)\b` + term + `s?\b`).MatchString(all) {
			t.Errorf("%q is in no heading or glossary entry", term)
		}
	}
}

// figureSources locates each row of the README's performance table in the benchmark results. The two groups of a
// pattern capture p50 and p99.
var figureSources = map[string]struct{ pattern, unit string }{
	"after her room's host has crashed":            {`-kill host[^|]*\| ([\d.]+) s \| ([\d.]+) s`, "s"},
	"after her gateway has crashed":                {`-kill gateway[^|]*\| ([\d.]+) s \| ([\d.]+) s`, "s"},
	"while a drain moves her room to another host": {`\| pause per room, p50 \| ([\d.]+) ms .*\n\| pause per room, p99 \| ([\d.]+) ms`, "ms"},
}

var figureRow = regexp.MustCompile(`(?m)^\| ([^|]+) \| (\d[^|]*) \| (\d[^|]*) \|$`)

// checkFigures returns an error unless the README's table has exactly the figures that figureSources finds in benchmarks.
func checkFigures(readme, benchmarks string) error {
	rows := figureRow.FindAllStringSubmatch(readme, -1)
	if len(rows) != len(figureSources) {
		return fmt.Errorf("found %d rows of figures, want %d", len(rows), len(figureSources))
	}
	for _, row := range rows {
		source, ok := figureSources[row[1]]
		if !ok {
			return fmt.Errorf("%s: not in figureSources", row[1])
		}
		m := regexp.MustCompile(source.pattern).FindStringSubmatch(benchmarks)
		if m == nil {
			return fmt.Errorf("%s: the benchmark results do not match %s", row[1], source.pattern)
		}
		if p50, p99 := m[1]+" "+source.unit, m[2]+" "+source.unit; row[2] != p50 || row[3] != p99 {
			return fmt.Errorf("%s: README.md has %s and %s, the benchmark results have %s and %s", row[1], row[2], row[3], p50, p99)
		}
	}
	return nil
}

func TestReadmeFiguresMatchBenchmarks(t *testing.T) {
	readme := readPage(t, "README.md")
	benchmarks := readPage(t, "docs/design/benchmarks.md")
	if err := checkFigures(readme, benchmarks); err != nil {
		t.Fatal(err)
	}
	// Changing any one figure, on either page, must fail the check.
	for _, row := range figureRow.FindAllStringSubmatchIndex(readme, -1) {
		label := readme[row[2]:row[3]]
		source := regexp.MustCompile(figureSources[label].pattern).FindStringSubmatchIndex(benchmarks)
		for i, name := range []string{"p50", "p99"} {
			if at := row[4+2*i]; checkFigures(readme[:at]+"1"+readme[at:], benchmarks) == nil {
				t.Errorf("%s: a changed %s in README.md passes", label, name)
			}
			if at := source[2+2*i]; checkFigures(readme, benchmarks[:at]+"1"+benchmarks[at:]) == nil {
				t.Errorf("%s: a changed %s in the benchmark results passes", label, name)
			}
		}
	}
}

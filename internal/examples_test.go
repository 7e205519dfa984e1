package internal_test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "copy the tested examples into the manual")

const exampleMarker = "<!-- file: "

// example matches a marker and the code block after it. Its groups are the head and the file's path.
var example = regexp.MustCompile("(?ms)^(" + exampleMarker + "(\\S+) -->\n```\\w+\n).*?^```$")

// A code block after a marker is a copy of a tested file. Only the path of the example's own module differs.
func TestExamplesAreTheTestedFiles(t *testing.T) {
	for name, text := range manualPages(t) {
		if strings.Count(text, exampleMarker) != len(example.FindAllString(text, -1)) {
			t.Errorf("%s has a marker without a code block", name)
		}
		want := example.ReplaceAllStringFunc(text, func(block string) string {
			m := example.FindStringSubmatch(block)
			return m[1] + strings.ReplaceAll(readPage(t, m[2]), module+"/test/recipes", "mygame") + "```"
		})
		switch {
		case want == text:
		case *update:
			if err := os.WriteFile(filepath.Join(root(t), name), []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		default:
			t.Errorf("%s differs from the files that it shows: edit those, and run go test ./internal -run Examples -update", name)
		}
	}
}

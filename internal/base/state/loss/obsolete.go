package loss

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A refusal ends with lines of code to paste, one for each kind. A rehearsal's lines reach a rollout as text, from another
// process and perhaps another release, so their form must not change.
const obsoleteFormat = "\n  Obsolete: %#v, // in kind %s"

var (
	obsoleteLine = regexp.MustCompile(`\n  Obsolete: \[\]string\{(.*)\}, // in kind (\S+)`)
	quotedName   = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
)

// obsoleteLines returns a line for each kind. Each begins with a newline.
func obsoleteLines(byKind map[string][]string) string {
	var lines strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		fmt.Fprintf(&lines, obsoleteFormat, slices.Compact(slices.Sorted(slices.Values(byKind[kind]))), kind)
	}
	return lines.String()
}

// WithObsolete ends a refusal with one line of code for each kind. That has the given names, and those of the refusal's own
// lines, which it replaces.
func WithObsolete(refusal string, byKind map[string][]string) string {
	all := map[string][]string{}
	for kind, names := range byKind {
		all[kind] = slices.Clone(names)
	}
	for _, line := range obsoleteLine.FindAllStringSubmatch(refusal, -1) {
		for _, quoted := range quotedName.FindAllString(line[1], -1) {
			name, _ := strconv.Unquote(quoted) // %#v has quoted it
			all[line[2]] = append(all[line[2]], name)
		}
	}
	refusal = strings.ReplaceAll(obsoleteLine.ReplaceAllString(refusal, ""), "Kind.Obsolete:", "Kind.Obsolete.")
	return refusal + "\nto give up these names, add to each kind:" + obsoleteLines(all)
}

package serve

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// envEntry matches the first entry of an environment file: an assignment, whose value may have several lines, or else any line.
// A comment after a value begins with a # that stands alone, or follows the closing quote.
var envEntry = regexp.MustCompile(`\A(?:[ \t]*(export[ \t]+)?[A-Za-z_]\w*[ \t]*=(?:` +
	`[ \t]*(?:"(?:[^"\\]|\\(?s:.))*"|'[^']*')([ \t]+#[^\r\n]*)?|` +
	`((?:\\\r\n|\\(?s:.)|[^\r\n])*?)([ \t]+#(?:[ \t][^\r\n]*)?)?` +
	`)|([^\r\n]*))(?:\r\n?|\n|\z)`)

// The groups of envEntry.
const (
	envExport = 1 + iota
	envCommentAfterQuote
	envBareValue
	envCommentAfterBare
	envOther
)

// forSystemd rewrites variables as shells and .env files have them, so that systemd reads the same: it would skip a line that
// begins with export, and take a comment for a part of the value. doubts describe what it cannot repair.
func forSystemd(text string) (rewritten string, doubts []string) {
	var out strings.Builder
	for line := 1; text != ""; {
		m := envEntry.FindStringSubmatch(text)
		entry := strings.Replace(m[0], m[envExport], "", 1)
		if comment := m[envCommentAfterQuote] + m[envCommentAfterBare]; comment != "" {
			at := strings.LastIndex(entry, comment)
			entry = strings.TrimSpace(comment) + "\n" + entry[:at] + entry[at+len(comment):]
		}
		out.WriteString(entry)
		switch other := strings.TrimSpace(m[envOther]); {
		case other != "" && other[0] != '#' && other[0] != ';':
			doubts = append(doubts, fmt.Sprintf("line %d is not NAME=VALUE, so systemd skips it", line))
		case strings.Contains(m[envBareValue], " #"):
			doubts = append(doubts, fmt.Sprintf("line %d has a # that systemd takes for a part of the value: use quotes if it is one", line))
		}
		text, line = text[len(m[0]):], line+strings.Count(m[0], "\n")
	}
	return out.String(), doubts
}

// repairGameEnv has install rewrite the game's variables at path if systemd would misread them.
func (v *service) repairGameEnv(path string) error {
	raw, _ := os.ReadFile(path) // it is optional, and a dry run may lack the right
	adopted := slices.IndexFunc(v.adopted, func(f file) bool { return f.path == path })
	if adopted >= 0 {
		raw = []byte(v.adopted[adopted].text)
	}
	text, err := textfile.Decode(raw)
	if err != nil || !utf8.Valid(text) || slices.Contains(text, 0) {
		return fmt.Errorf("%s is not text that systemd reads: save it as UTF-8", path)
	}
	rewritten, doubts := forSystemd(string(text))
	for _, doubt := range doubts {
		v.notes = append(v.notes, "warning: "+path+": "+doubt)
	}
	switch {
	case rewritten == string(raw):
	case adopted >= 0:
		v.adopted[adopted].text = rewritten
	default:
		v.notes = append(v.notes, fmt.Sprintf("rewrites %s for systemd, which knows no export, byte-order mark or comment after a value; "+
			"the previous one becomes %[1]s.replaced", path))
		v.adopted = append(v.adopted, file{path + ".replaced", 0o600, string(raw)}, file{path, 0o600, rewritten})
	}
	return nil
}

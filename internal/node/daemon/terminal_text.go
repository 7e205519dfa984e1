package daemon

import (
	"fmt"
	"io"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/sys/display"
)

// TerminalText is a writer for untrusted text, such as players'. It escapes control and invisible characters other than
// newline and tab as \uXXXX, which JSON decodes to the same text. Each write must consist of whole characters.
type TerminalText struct{ W io.Writer }

// Write implements io.Writer.
func (t TerminalText) Write(p []byte) (int, error) {
	out := make([]byte, 0, len(p))
	var previous rune
	for _, r := range string(p) {
		shown := unicode.IsGraphic(r) || display.Joins(previous, r)
		previous = r
		if shown || r == '\n' || r == '\t' {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	if _, err := t.W.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

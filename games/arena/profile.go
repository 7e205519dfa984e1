package arena

import (
	"strings"
	"unicode"
)

// maxName is the maximum length of a name, in characters.
const maxName = 16

// Profile is the join data, which is optional.
type Profile struct {
	Name string  `json:"name,omitempty"`
	Hue  *uint16 `json:"hue,omitempty"`
}

// cleanName returns a short, printable, single-line version of s.
func cleanName(s string) string {
	var b strings.Builder
	n := 0
	for _, c := range strings.Join(strings.Fields(s), " ") {
		if n == maxName {
			break
		}
		if unicode.IsPrint(c) && c != unicode.ReplacementChar {
			b.WriteRune(c)
			n++
		}
	}
	if name := strings.TrimSpace(b.String()); name != "" {
		return name
	}
	return "limpet"
}

package textfile

import (
	"regexp"
	"unicode/utf8"
)

// jsonEscape matches an escape in a JSON string. Its group is a surrogate that is not part of a pair.
var jsonEscape = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f]..)|.)`)

// IsUnicodeJSON reports whether JSON text is UTF-8 without unpaired surrogates. encoding/json decodes anything else as
// U+FFFD, which makes different names equal.
func IsUnicodeJSON(raw []byte) bool {
	for _, m := range jsonEscape.FindAllSubmatch(raw, -1) {
		if m[1] != nil {
			return false
		}
	}
	return utf8.Valid(raw)
}

// Package text prepares what players type for other players' screens. It counts characters, as the fields of a page do.
package text

import (
	"strings"
	"unicode"
)

// Line returns s as one line, without control characters and without marks that turn text around.
func Line(s string) string {
	s = strings.Map(func(r rune) rune {
		isHidden := unicode.IsControl(r) && !unicode.IsSpace(r)
		if isHidden || r == unicode.ReplacementChar || unicode.Is(unicode.Bidi_Control, r) {
			return -1
		}
		return r
	}, s)
	return strings.Join(strings.Fields(s), " ")
}

// User returns the [Name] of a user, or "" for a guest, whose ID is no name.
func User(user string, limit int) string {
	if strings.HasPrefix(user, "guest~") {
		return ""
	}
	return Name(user, limit)
}

// Name returns the [Line] of s, cut to limit characters, or "" if that shows nothing.
func Name(s string, limit int) string {
	letters := []rune(Line(s))
	s = strings.TrimSpace(string(letters[:min(limit, len(letters))]))
	if !strings.ContainsFunc(s, func(r rune) bool { return r != ' ' && unicode.IsPrint(r) }) {
		return ""
	}
	return s
}

// Package display formats values for people to read.
package display

import (
	"fmt"
	"strings"
	"unicode"
)

// Printable returns untrusted text as one line that cannot control a terminal. It replaces each control or formatting
// character with U+FFFD, unless it [Joins].
func Printable(s string) string {
	var previous rune
	return strings.Map(func(r rune) rune {
		shown := unicode.IsGraphic(r) || Joins(previous, r)
		previous = r
		if !shown {
			return unicode.ReplacementChar
		}
		return r
	}, s)
}

// Joins reports whether r is a joiner that belongs to the character before it, as in many emoji and in Persian.
func Joins(previous, r rune) bool {
	return previous > unicode.MaxASCII && unicode.Is(unicode.Join_Control, r) && unicode.IsGraphic(previous)
}

// Bytes formats a number of bytes in binary units, such as "500 B" or "13.7 KiB".
func Bytes[N int | int64 | float64](bytes N) string {
	switch n := float64(bytes); {
	case n >= 1<<30:
		return fmt.Sprintf("%.1f GiB", n/(1<<30))
	case n >= 1<<20:
		return fmt.Sprintf("%.1f MiB", n/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%.1f KiB", n/(1<<10))
	default:
		return fmt.Sprintf("%.0f B", n)
	}
}

// Package roomcode makes and reads the room names that people read aloud and type, such as K7QF-9XMD.
package roomcode

import (
	"crypto/sha256"
	"encoding/binary"
	"strings"
)

// A code's characters include no two that look alike, and no vowels, so that it spells no word.
const (
	alphabet = "2346789CDFHJKMNPQRTVWXY"
	length   = 8 // without the hyphen
)

// Of returns the room code for a seed. It is as hard to predict as the seed.
func Of(seed []byte) string {
	const base = uint64(len(alphabet))
	sum := sha256.Sum256(seed)
	n := binary.BigEndian.Uint64(sum[:]) // so much larger than the number of codes that they are equally likely
	var code [length]byte
	for i := range code {
		code[i], n = alphabet[n%base], n/base
	}
	return hyphenated(code[:])
}

func hyphenated(code []byte) string {
	return string(code[:length/2]) + "-" + string(code[length/2:])
}

// Parse returns the room code that somebody has typed, in any letter case, and with any spaces and hyphens. If the
// text is no code, it returns the text and false.
func Parse(text string) (string, bool) {
	code := make([]byte, 0, length)
	for _, c := range []byte(text) {
		if c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		switch {
		case c == ' ', c == '-':
		case len(code) == length, strings.IndexByte(alphabet, c) < 0:
			return text, false
		default:
			code = append(code, c)
		}
	}
	if len(code) < length {
		return text, false
	}
	return hyphenated(code), true
}

// Package textfile reads text files in the encodings that editors and shells produce: with a byte-order mark, in UTF-16
// from a Windows shell, with classic Mac line endings, or with trailing NULs.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Mark is the byte-order mark in UTF-8.
const Mark = "\ufeff"

// Read reads a file of at most most bytes, and converts it with Text. A blank file is an error.
func Read(path string, most int) ([]byte, error) {
	raw, err := Raw(path, most)
	if err != nil {
		return nil, err
	}
	text, err := Text(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, fmt.Errorf("%s is empty", path)
	}
	return text, nil
}

// Raw reads a file of at most most bytes, and returns it unchanged.
func Raw(path string, most int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	raw, err := io.ReadAll(io.LimitReader(f, int64(most)+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", path, err)
	case len(raw) > most:
		return nil, fmt.Errorf("%s has more than %d bytes", path, most)
	}
	return raw, nil
}

// ErrWide means that text is in UTF-16 without a byte-order mark, or in UTF-32.
var ErrWide = errors.New("not UTF-8, nor UTF-16 with a byte-order mark: save it as UTF-8")

// Decode converts text to UTF-8 as its byte-order mark says, and removes the mark. It returns other data unchanged.
// The only error is ErrWide, for a result of which over a third is NULs, as in no text and no random secret.
func Decode(raw []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if body := bytes.TrimRight(text, "\x00"); err != nil || 3*bytes.Count(body, []byte{0}) > len(body) {
		return nil, ErrWide
	}
	return text, nil
}

// Text is like Decode, but also removes trailing NULs, and converts the line endings of classic Mac OS.
func Text(raw []byte) ([]byte, error) {
	text, err := Decode(raw)
	text = bytes.TrimRight(text, "\x00")
	if utf8.Valid(text) && !bytes.ContainsRune(text, '\n') {
		text = bytes.ReplaceAll(text, []byte{'\r'}, []byte{'\n'})
	}
	return text, err
}

// Secret is like Decode, but returns random bytes unchanged even if they begin like a byte-order mark. A secret counts
// as text if it is valid UTF-8, or decodes to ASCII.
func Secret(raw []byte) ([]byte, error) {
	text, err := Decode(raw)
	if !utf8.Valid(raw) && bytes.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return raw, nil
	}
	return text, err
}

// IsDER reports whether raw is a key or certificate in binary DER form, as Windows exports them.
func IsDER(raw []byte) bool { return len(raw) > 0 && raw[0] == 0x30 && !utf8.Valid(raw) }

// Package textfile reads text files in the encodings that editors and shells produce: with a byte-order mark, in UTF-16
// from a Windows shell, with classic Mac line endings, or with trailing NULs.
package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Mark is the byte-order mark in UTF-8.
const Mark = "\ufeff"

// Read reads a file of at most most bytes, and converts it with Text. A blank file is an error.
func Read(path string, most int) ([]byte, error) {
	raw, err := Raw(path, most)
	if err != nil {
		return nil, err
	}
	text := Text(raw)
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

// Text converts text to UTF-8 with no byte-order mark or trailing NULs, and with \n or \r\n line endings. It returns
// binary data unchanged.
func Text(raw []byte) []byte {
	text := bytes.TrimRight(decode(raw, unicode.MaxRune), "\x00")
	if utf8.Valid(text) && !bytes.ContainsRune(text, '\n') {
		text = bytes.ReplaceAll(text, []byte{'\r'}, []byte{'\n'})
	}
	return text
}

// Secret converts a secret to UTF-8 without a byte-order mark. It returns random bytes unchanged, even if they start
// like a byte-order mark, and also UTF-16 that is not ASCII.
func Secret(raw []byte) []byte { return decode(raw, unicode.MaxASCII) }

func decode(raw []byte, most rune) []byte {
	if text, marked := bytes.CutPrefix(raw, []byte(Mark)); marked && utf8.Valid(text) {
		return text
	}
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if text, ok := decode16(raw, order, most); ok {
			return text
		}
	}
	return raw
}

// IsDER reports whether raw is a key or certificate in binary DER form, as Windows exports them.
func IsDER(raw []byte) bool { return len(raw) > 0 && raw[0] == 0x30 && !utf8.Valid(raw) }

// decode16 decodes UTF-16 with runes up to most. Without a byte-order mark, almost any bytes are valid UTF-16, so the text
// must begin with printable ASCII.
func decode16(raw []byte, order binary.ByteOrder, most rune) (text []byte, ok bool) {
	if len(raw) < 2 || len(raw)%2 != 0 {
		return nil, false
	}
	units := make([]uint16, len(raw)/2)
	for i := range units {
		units[i] = order.Uint16(raw[2*i:])
	}
	marked := units[0] == 0xfeff
	if marked {
		units = units[1:]
	}
	runes := utf16.Decode(units)
	if !slices.Equal(utf16.Encode(runes), units) { // it has an unpaired surrogate
		return nil, false
	}
	for i, r := range runes {
		mustBePlain := most == unicode.MaxASCII || (!marked && i < plainStart)
		if mustBePlain && !isPlain(r) {
			return nil, false
		}
		text = utf8.AppendRune(text, r)
	}
	return text, true
}

// plainStart is the number of characters by which UTF-16 without a byte-order mark is recognized.
const plainStart = 4

func isPlain(r rune) bool {
	return r <= unicode.MaxASCII && (unicode.IsPrint(r) || unicode.IsSpace(r) || r == 0)
}

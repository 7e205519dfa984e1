package textfile

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func in16(text string, order binary.AppendByteOrder) []byte {
	var raw []byte
	for _, u := range utf16.Encode([]rune(text)) {
		raw = order.AppendUint16(raw, u)
	}
	return raw
}

func TestTextAsPeopleSaveIt(t *testing.T) {
	const want = "first line\nsecond, für 😀 🏴\u200d☠ \u200f\u00ad\ue000\ufffd\n"
	for name, raw := range map[string][]byte{
		"clean":           []byte(want),
		"mark":            []byte(Mark + want),
		"UTF-16":          in16(Mark+want, binary.LittleEndian),
		"UTF-16, big end": in16(Mark+want, binary.BigEndian),
		"old Mac":         []byte(strings.ReplaceAll(want, "\n", "\r")),
		"NUL":             []byte(want + "\x00"),
	} {
		if got, err := Text(raw); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if got, _ := Secret(in16(Mark+"secret", binary.LittleEndian)); string(got) != "secret" {
		t.Errorf("UTF-16 secret: %q", got)
	}
	for _, raw := range [][]byte{in16(want, binary.LittleEndian), in16("secret", binary.BigEndian), []byte("\xff\xfe\x00\x00a\x00\x00\x00b\x00\x00\x00c\x00\x00\x00")} {
		for _, decode := range []func([]byte) ([]byte, error){Text, Secret} {
			if got, err := decode(raw); !errors.Is(err, ErrWide) {
				t.Errorf("%q is %q, %v", raw, got, err)
			}
		}
	}
}

// A secret of random bytes stays what it is, whatever it begins with.
func TestBytesStay(t *testing.T) {
	for range 2000 {
		for _, start := range []string{"", Mark, "\xff\xfe", "\xfe\xff", "\xff\xfe\x00\x00"} {
			raw := make([]byte, 32)
			rand.Read(raw)
			copy(raw, start)
			if got, _ := Secret(raw); !bytes.Equal(got, raw) {
				t.Fatalf("%x became %x", raw, got)
			}
		}
	}
}

func TestReadNamesWhatIsWrong(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	for text, want := range map[string]string{"": "empty", " \r\n": "empty", Mark: "empty", "123456": "more than 5 bytes"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(path, 5); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

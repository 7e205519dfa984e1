package conformance

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// object is a JSON object: a step, a command, an output, or the fields of a frame.
type object = map[string]any

// layout is a frame as the protocol's page specifies it.
type layout struct {
	name   string
	code   byte
	fields [][2]string // name and type
}

// protocol encodes and decodes frames by the field lists of the protocol's page, independently of every client.
type protocol map[string]*layout

var frameSection = regexp.MustCompile("(?m)^### ([a-z ]+?)(?: 0x(..))?\n\nFields: `(.+)`$")

func readProtocol(t *testing.T) protocol {
	page, err := os.ReadFile("../../docs/reference/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	sections, attach := frameSection.FindAllStringSubmatch(string(page), -1), ""
	for _, m := range sections {
		if m[1] == "attach" {
			attach = m[3]
		}
	}
	p := protocol{}
	for _, m := range sections {
		code, err := strconv.ParseUint(m[2], 16, 8)
		if err != nil {
			continue // attach is part of other frames
		}
		l := &layout{name: m[1], code: byte(code)}
		for field := range strings.FieldsSeq(strings.ReplaceAll(m[3], "attach:attach", attach)) {
			name, kind, _ := strings.Cut(field, ":")
			l.fields = append(l.fields, [2]string{name, kind})
		}
		p[l.name] = l
	}
	return p
}

var (
	numberSize = map[string]int{"u8": 1, "u16": 2, "u32": 4, "u64": 8, "u64?": 8}
	prefixSize = map[string]int{"str8": 1, "str16": 2, "bytes16": 2}
	// Scripts give these fields in hexadecimal, and other bytes as text.
	inHex = map[string]bool{"body": true, "instance": true, "id": true, "input": true, "list": true}
	// A client may end a frame before these fields.
	optional = map[string]bool{"guest": true, "state_epoch": true, "version": true, "id": true, "flags": true, "gives_up": true}
)

func number(v any) uint64 {
	if v == true {
		return 1
	}
	n, _ := v.(float64)
	return uint64(n)
}

func text(v any) string {
	s, _ := v.(string)
	return s
}

func appendNumber(b []byte, n uint64, size int) []byte {
	for i := size - 1; i >= 0; i-- {
		b = append(b, byte(n>>(8*i)))
	}
	return b
}

// encode returns a frame. Missing fields are zero.
func (p protocol) encode(name string, values object) ([]byte, error) {
	l := p[name]
	if l == nil {
		return nil, fmt.Errorf("unknown frame %q", name)
	}
	b, used := []byte{l.code}, 0
	for _, f := range l.fields {
		v, given := values[f[0]]
		if given {
			used++
		}
		if size := numberSize[f[1]]; size > 0 {
			if f[1] != "u64?" || number(values["flags"])&1 == 0 {
				b = appendNumber(b, number(v), size)
			}
			continue
		}
		data := []byte(text(v))
		if inHex[f[0]] {
			var err error
			if data, err = hex.DecodeString(strings.ReplaceAll(text(v), " ", "")); err != nil {
				return nil, err
			}
		}
		b = append(appendNumber(b, uint64(len(data)), prefixSize[f[1]]), data...)
	}
	if used != len(values) {
		return nil, fmt.Errorf("%v has a field that %s lacks", values, name)
	}
	return b, nil
}

// decode returns the fields of a client's frame, and its name as "expect". Timed is decoded as its inner frame with a
// view.
func (p protocol) decode(b []byte) (object, error) {
	for _, l := range p {
		if len(b) == 0 || l.code != b[0] || l.code >= 0x80 {
			continue
		}
		values, err := l.decode(b[1:])
		if err != nil || l.name != "timed" {
			return values, err
		}
		inner, _ := hex.DecodeString(text(values["input"])) // decode has encoded it
		frame, err := p.decode(inner)
		if err == nil {
			frame["view"] = values["view"]
		}
		return frame, err
	}
	return nil, errors.New("not a client's frame")
}

func (l *layout) decode(b []byte) (object, error) {
	values, short := object{"expect": l.name}, false
	take := func(n int) []byte {
		short = short || n > len(b)
		head := b[:min(n, len(b))]
		b = b[len(head):]
		return head
	}
	read := func(size int) (n uint64) {
		for _, c := range take(size) {
			n = n<<8 | uint64(c)
		}
		return n
	}
	for _, f := range l.fields {
		if optional[f[0]] && len(b) == 0 {
			b = make([]byte, numberSize[f[1]]+prefixSize[f[1]])
			if f[1] == "16B" {
				b = make([]byte, 16)
			}
		}
		var data []byte
		switch {
		case numberSize[f[1]] > 0:
			values[f[0]] = float64(read(numberSize[f[1]]))
			continue
		case f[1] == "16B":
			data = take(16)
		case f[1] == "rest":
			data = take(len(b))
		default:
			data = take(int(read(prefixSize[f[1]])))
		}
		if values[f[0]] = string(data); inHex[f[0]] {
			values[f[0]] = hex.EncodeToString(data)
		}
	}
	if short || len(b) > 0 {
		return nil, fmt.Errorf("%s has the wrong length", l.name)
	}
	if l.name == "hello" {
		_, words, _ := strings.Cut(text(values["agent"]), " game-version/")
		values["game_version"], _, _ = strings.Cut(words, " ")
	}
	return values, nil
}

func readJSON(t *testing.T, name string, to any) {
	t.Helper()
	data, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(data, to)
	}
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

func TestFramesMatchVectors(t *testing.T) {
	var vectors []struct {
		Frame, From, Hex string
		Value            object
	}
	readJSON(t, "../../wire/testdata/frames.json", &vectors)
	p := readProtocol(t)
	for _, v := range vectors {
		for _, f := range p[v.Frame].fields {
			if (f[1] == "bytes16" || f[1] == "rest") && !inHex[f[0]] {
				data, _ := hex.DecodeString(text(v.Value[f[0]])) // the comparison fails if it is invalid
				v.Value[f[0]] = string(data)
			}
		}
		b, err := p.encode(v.Frame, v.Value)
		// Vectors omit optional fields, if they are zero.
		if rest, ok := strings.CutPrefix(hex.EncodeToString(b), v.Hex); err != nil || !ok || strings.Trim(rest, "0") != "" {
			t.Errorf("%s is encoded as %x (%v), want %s", v.Frame, b, err, v.Hex)
		}
		if _, err := p.decode(b); (err == nil) != (v.From == "client") {
			t.Errorf("decode %s from a %s: %v", v.Frame, v.From, err)
		}
	}
}

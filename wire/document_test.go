package wire

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	documentPath = "../docs/reference/protocol.md"
	vectorsPath  = "testdata/frames.json"
)

// section is a part of the document that describes one frame, with that frame's test vectors.
type section struct {
	name     string
	typ      Type
	from     string // "clients" or "gateways"
	fields   []row
	examples []example
}

// row is one field of a frame.
type row struct{ name, typ string }

// example is a test vector: a frame as values and as bytes.
type example struct {
	Frame  string
	Type   Type
	From   string
	Hex    string
	Values map[string]any `json:"value"`
	msg    []byte
}

var (
	frameHead = regexp.MustCompile(`^### (.+) 0x([0-9a-f]{2})$`)
	fieldList = regexp.MustCompile("^Fields: `(.+)`$")
	codeRow   = regexp.MustCompile(`^\| (\d+) \| ([a-z_]+) \| (.+) \|$`)
)

func readDocument(t *testing.T) []string {
	t.Helper()
	b, err := os.ReadFile(documentPath)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(b), "\n")
}

// sections reads the frames out of the document, and the fields of attach.
func sections(t *testing.T) (frames []section, attach []row) {
	t.Helper()
	from, examples := "", readExamples(t)
	var in *section
	inAttach := false
	for _, line := range readDocument(t) {
		switch {
		case strings.HasPrefix(line, "## "):
			from, in, inAttach = strings.TrimPrefix(line, "## Frames from "), nil, false
		case line == "### attach":
			in, inAttach = nil, true
		case frameHead.MatchString(line):
			m := frameHead.FindStringSubmatch(line)
			typ, _ := strconv.ParseUint(m[2], 16, 8)
			frames = append(frames, section{name: m[1], typ: Type(typ), from: from, examples: examples[m[1]]})
			in = &frames[len(frames)-1]
		case inAttach && fieldList.MatchString(line):
			attach = readFields(line)
		case in != nil && fieldList.MatchString(line):
			in.fields = readFields(line)
		}
	}
	return frames, attach
}

// readFields parses a frame's list of name:type pairs.
func readFields(line string) (rows []row) {
	for field := range strings.FieldsSeq(fieldList.FindStringSubmatch(line)[1]) {
		name, typ, _ := strings.Cut(field, ":")
		rows = append(rows, row{name, typ})
	}
	return rows
}

// readExamples returns the test vectors by the names of their frames.
func readExamples(t *testing.T) map[string][]example {
	t.Helper()
	text, err := os.ReadFile(vectorsPath)
	if err != nil {
		t.Fatal(err)
	}
	var all []example
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&all); err != nil {
		t.Fatal(err)
	}
	byFrame := map[string][]example{}
	for _, e := range all {
		for name, v := range e.Values {
			switch v := v.(type) {
			case json.Number:
				if e.Values[name], err = strconv.ParseUint(v.String(), 10, 64); err != nil {
					t.Fatalf("example %s: %v", e.Hex, err)
				}
			case bool:
				e.Values[name] = plain(reflect.ValueOf(v))
			}
		}
		if e.msg, err = hex.DecodeString(e.Hex); err != nil {
			t.Fatalf("example %s: %v", e.Hex, err)
		}
		byFrame[e.Frame] = append(byFrame[e.Frame], e)
	}
	return byFrame
}

// examplesOf returns the test vectors of a frame.
func examplesOf(t *testing.T, k frameKind) []example {
	t.Helper()
	examples := readExamples(t)[k.name]
	if len(examples) == 0 {
		t.Fatalf("%s: no example", k.name)
	}
	return examples
}

func TestDocumentDescribesEveryFrame(t *testing.T) {
	frames, _ := sections(t)
	have := map[string]section{}
	for _, s := range frames {
		have[s.name] = s
	}
	if len(have) != len(frames) || len(frames) != len(allFrames()) {
		t.Errorf("%d frames in the document under %d names, want %d", len(frames), len(have), len(allFrames()))
	}
	for from, kinds := range map[string][]frameKind{"clients": clientFrames, "gateways": gatewayFrames} {
		for _, k := range kinds {
			s, ok := have[k.name]
			switch {
			case !ok:
				t.Errorf("%s: not in the document", k.name)
			case s.typ != k.typ || s.from != from:
				t.Errorf("%s: type %#x from %s in the document, want %#x from %s", k.name, s.typ, s.from, k.typ, from)
			case len(s.examples) == 0:
				t.Errorf("%s: no example", k.name)
			}
		}
	}
}

func TestExamplesMatchTheCode(t *testing.T) {
	frames, _ := sections(t)
	for _, s := range frames {
		i := slices.IndexFunc(allFrames(), func(k frameKind) bool { return k.name == s.name })
		if i < 0 {
			continue // told by another test
		}
		k := allFrames()[i]
		for _, e := range s.examples {
			frame, err := fromFields(k.sample, e.Values)
			if err != nil {
				t.Errorf("%s: %v: %v", s.name, e.Values, err)
				continue
			}
			if got := k.encode(frame); !bytes.Equal(got, e.msg) {
				t.Errorf("%s: %v encodes to\n% x, the example has\n% x", s.name, e.Values, got, e.msg)
			}
			decoded, err := k.decode(e.msg)
			if err != nil {
				t.Errorf("%s: decode % x: %v", s.name, e.msg, err)
				continue
			}
			if got := toFields(decoded); !maps.Equal(got, e.Values) {
				t.Errorf("%s: % x decodes to\n%v, the example has\n%v", s.name, e.msg, got, e.Values)
			}
		}
	}
}

// The field lists are read as a program would: what they make of the examples
// must be the examples' values.
func TestDocumentTablesMatchTheExamples(t *testing.T) {
	frames, attach := sections(t)
	for _, s := range frames {
		var rows []row
		for _, r := range s.fields {
			if r.typ == "attach" {
				rows = append(rows, attach...)
			} else {
				rows = append(rows, r)
			}
		}
		for _, e := range s.examples {
			got, err := readByTable(rows, e.msg[1:])
			if err != nil {
				t.Errorf("%s: %v", s.name, err)
			} else if !maps.Equal(got, e.Values) {
				t.Errorf("%s: the table reads\n%v, the example says\n%v", s.name, got, e.Values)
			}
			if Type(e.msg[0]) != s.typ || e.Type != s.typ || e.From+"s" != s.from {
				t.Errorf("%s: example %s has the type %#x from a %s, want %#x from %s", s.name, e.Hex, e.Type, e.From, s.typ, s.from)
			}
		}
	}
}

func readByTable(rows []row, b []byte) (map[string]any, error) {
	fields := map[string]any{}
	number := func(n int) (v uint64) {
		for _, c := range b[:min(n, len(b))] {
			v = v<<8 | uint64(c)
		}
		b = b[min(n, len(b)):]
		return v
	}
	take := func(n uint64) []byte {
		p := b[:min(n, uint64(len(b)))]
		b = b[len(p):]
		return p
	}
	for _, r := range rows {
		switch r.typ {
		case "u8", "u16", "u32", "u64":
			bits, _ := strconv.Atoi(r.typ[1:])
			fields[r.name] = number(bits / 8)
		case "u64?":
			if fields[r.name] = uint64(0); fields["flags"].(uint64)&uint64(StateMore) == 0 {
				fields[r.name] = number(8)
			}
		case "16B":
			var id Instance
			copy(id[:], take(16))
			fields[r.name] = hex.EncodeToString(id[:])
		case "str8":
			fields[r.name] = string(take(number(1)))
		case "str16":
			fields[r.name] = string(take(number(2)))
		case "bytes16":
			fields[r.name] = hex.EncodeToString(take(number(2)))
		case "rest":
			fields[r.name] = hex.EncodeToString(take(uint64(len(b))))
		default:
			return nil, fmt.Errorf("field %s: no type %q in the notation", r.name, r.typ)
		}
	}
	if len(b) > 0 {
		return nil, fmt.Errorf("%d bytes behind the last field", len(b))
	}
	return fields, nil
}

func TestDocumentListsEveryCode(t *testing.T) {
	listed := map[Code]string{CodeNone: "none"}
	ranges := regexp.MustCompile(`^\*\*(\d+) to (\d+): `)
	var low, high uint64
	for _, line := range readDocument(t) {
		if m := ranges.FindStringSubmatch(line); m != nil {
			low, _ = strconv.ParseUint(m[1], 10, 16)
			high, _ = strconv.ParseUint(m[2], 10, 16)
		}
		m := codeRow.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		n, _ := strconv.ParseUint(m[1], 10, 16)
		if n < low || n > high {
			t.Errorf("code %d stands under %d to %d", n, low, high)
		}
		listed[Code(n)] = m[2]
	}
	for c, name := range codeNames {
		if listed[c] != name {
			t.Errorf("code %d is %q in the document, %q in the code", c, listed[c], name)
		}
	}
	for c, name := range listed {
		if codeNames[c] != name {
			t.Errorf("code %d (%s) is not in the code", c, name)
		}
		if c >= 4000 && c.Retry() != (c < 4500) {
			t.Errorf("code %d: Retry is %t", c, c.Retry())
		}
	}
}

func TestDocumentListsTheLimits(t *testing.T) {
	want := map[string]int{
		"client message, including framing": MaxInput,
		"room message payload":              MaxPayload,
		"join data":                         MaxJoinData,
		"hello or resume token":             MaxToken,
		"filter":                            MaxFilter,
		"kind name":                         MaxKindLen,
		"room name":                         MaxRoomNameLen,
		"error, failed or left text":        MaxReasonLen,
	}
	lines := readDocument(t)
	for what, n := range want {
		if !slices.Contains(lines, fmt.Sprintf("| %s | %d |", what, n)) {
			t.Errorf("the document does not say: %s: %d bytes", what, n)
		}
	}
	text := strings.Join(lines, "\n")
	for mode, name := range map[Mode]string{ModeJoin: "join", ModeCreate: "create", ModeJoinOrCreate: "join or create", ModeAny: "any", ModeSpectate: "spectate"} {
		if !strings.Contains(text, fmt.Sprintf("\n| %s | %d |", name, mode)) {
			t.Errorf("the document does not say: mode %s is %d", name, mode)
		}
	}
	for how, name := range map[How]string{HowJoined: "joined", HowResumed: "resumed", HowGap: "gap", HowRewound: "rewound"} {
		if !strings.Contains(text, fmt.Sprintf("\n| %s | %d |", name, how)) {
			t.Errorf("the document does not say: how %s is %d", name, how)
		}
	}
	if !strings.Contains(text, fmt.Sprintf("This page is minor version %d.", Minor)) {
		t.Errorf("the document is not about minor version %d", Minor)
	}
}

func TestDocumentsExampleIsAVector(t *testing.T) {
	lines := readDocument(t)
	at := slices.Index(lines, "```frame")
	if at < 0 {
		t.Fatal("the document has no example")
	}
	var values map[string]any
	if err := json.Unmarshal([]byte(lines[at+1]), &values); err != nil {
		t.Fatal(err)
	}
	isSame := func(e example) bool {
		return e.Hex == strings.ReplaceAll(lines[at+2], " ", "") && fmt.Sprint(e.Values) == fmt.Sprint(values)
	}
	if !slices.ContainsFunc(readExamples(t)["join"], isSame) {
		t.Errorf("%s lacks the document's example", vectorsPath)
	}
}

package schema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
)

//lint:file-ignore SA5008 odd tags have rules, too
//lint:file-ignore U1000 fields that are not written are described by none

type (
	spot  struct{ X, Y float64 }
	named struct {
		ID   int    `json:"id"`
		Name string `json:"name"`
	}
	Both  struct{ Name, Only string }
	suit  int
	title string
	node  struct {
		Left, Right *node
		Rows        []node `json:"rows,omitempty"`
	}
)

func (s suit) MarshalText() ([]byte, error) { return []byte(fmt.Sprintf("suit %d", int(s))), nil }

// everything has a field for each rule of package encoding/json.
type everything struct {
	spot
	*named
	Both    `json:"both"`
	title   // unexported, and no struct
	On      bool
	Count   int64    `json:"count,string"`
	Maybe   *int     `json:"maybe,string"`
	Gone    *string  `json:"gone,omitempty"`
	Zero    spot     `json:"zero,omitzero"`
	Never   spot     `json:"never,omitempty"`
	Dash    int      `json:"-,"`
	Hidden  chan int `json:"-"`
	Wrong   int      `json:"a\"b"`
	Since   time.Time
	Length  time.Duration
	Data    []byte
	Pixels  [3]byte
	Suits   []suit
	BySuit  map[suit]int
	ByID    map[uint8]*spot
	Big     *big.Int
	From    netip.Addr
	Raw     json.RawMessage
	Exact   json.Number
	Any     any
	Tree    node
	Inline  struct{ A []string }
	private int
}

// TestJSON: what encoding/json writes is what the description says, for empty and for filled values.
func TestJSON(t *testing.T) {
	one, word := 1, "word"
	full := everything{
		spot: spot{1, 2}, named: &named{7, "ann"}, Both: Both{"a", "b"}, Count: 9, Maybe: &one, Gone: &word, Zero: spot{1, 0},
		Data: []byte("x"), Suits: []suit{1}, BySuit: map[suit]int{2: 1}, ByID: map[uint8]*spot{3: nil, 4: {}},
		Big: big.NewInt(5), From: netip.IPv6Loopback(), Raw: json.RawMessage(`{"x":[1]}`), Exact: "1.5", Any: []int{1},
		Tree: node{Left: &node{}, Rows: []node{{}}}, Inline: struct{ A []string }{[]string{"a"}},
	}
	var s Structs
	for _, v := range []any{everything{Exact: "0"}, full, &full, 1, "text", []spot{{}}, map[string]spot{"a": {}}} {
		described, err := s.JSONType(reflect.Indirect(reflect.ValueOf(v)).Type())
		if err != nil {
			t.Fatal(err)
		}
		raw, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		var got any
		if err := json.Unmarshal(raw, &got); err != nil {
			t.Fatal(err)
		}
		if why := s.mismatch(described, got); why != "" {
			t.Errorf("%T: %s\n%s", v, why, raw)
		}
	}
	if s.All["schema.everything"] == nil || s.All["schema.node"] == nil || len(s.All) != 4 {
		t.Errorf("structs: %v", s.All)
	}
}

// mismatch says where a value is not what t says.
func (s *Structs) mismatch(t Type, v any) string {
	switch t.Form {
	case Optional:
		if v == nil {
			return ""
		}
		return s.mismatch(*t.Of, v)
	case Unknown:
		return ""
	case List:
		for _, x := range v.([]any) {
			if why := s.mismatch(*t.Of, x); why != "" {
				return why
			}
		}
		return ""
	case Record:
		for _, x := range v.(map[string]any) {
			if why := s.mismatch(*t.Of, x); why != "" {
				return why
			}
		}
		return ""
	case Object:
		object, ok := v.(map[string]any)
		if !ok {
			return fmt.Sprintf("%v is no object", v)
		}
		there := 0
		for _, f := range t.fields(s.All) {
			x, ok := object[f.Name]
			if !ok && !f.Omitted {
				return f.Name + " is missing"
			}
			if !ok {
				continue
			}
			there++
			if why := s.mismatch(f.Type, x); why != "" {
				return f.Name + ": " + why
			}
		}
		if there != len(object) {
			return fmt.Sprintf("%d of its %d fields are described", there, len(object))
		}
		return ""
	}
	want := map[Form]reflect.Kind{Boolean: reflect.Bool, Number: reflect.Float64, Text: reflect.String}[t.Form]
	if got := reflect.ValueOf(v); !got.IsValid() || got.Kind() != want {
		return fmt.Sprintf("%v is no %s", v, t.Form)
	}
	return ""
}

func TestWhatJSONCannotHold(t *testing.T) {
	type deep struct{ Rows []struct{ F func() } }
	for want, v := range map[string]any{
		"schema.deep.Rows.F is a function": deep{}, "complex128 is a complex128": 1i, "has keys of type float64": map[float64]int{},
	} {
		var s Structs
		if _, err := s.JSONType(reflect.TypeOf(v)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

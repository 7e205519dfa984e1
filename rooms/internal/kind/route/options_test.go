package route

import (
	"encoding/json/jsontext"
	"reflect"
	"strings"
	"testing"
)

type (
	spot struct{ X, Y int }
	// square is read from any value.
	square   struct{ row int }
	faceDown struct {
		Face string `share:"-"`
		Note any
	}
)

func (s *square) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	s.row = 1
	return d.SkipValue()
}

func (faceDown) MarshalJSONTo(e *jsontext.Encoder) error { return e.WriteToken(jsontext.Null) }

func TestRoutesReadWhatJSONReads(t *testing.T) {
	type (
		Move struct {
			To    spot `json:",embed"`
			From  square
			Speed int `json:"speed,case:strict"`
		}
		Open struct {
			Rest map[string]any `json:",embed"`
		}
		Counts struct {
			Rest map[string]int `json:",embed"`
		}
	)
	nothing := func(Event) ([]byte, error) { return nil, nil }
	move, open := New[any, Move, int](Request, nil, nothing), New[any, Open, int](Request, nil, nothing)
	if err := Check([]Route{move, open}); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		route         Route
		data, unknown string
	}{
		{move, `{"type":"Move","x":1,"Y":2,"from":"a1","speed":3}`, ""},
		{move, `{"type":"Move","To":{"X":1},"Speed":3}`, ".Speed .To"},
		{open, `{"type":"Open","any":{"thing":1}}`, ""},
	} {
		if got := strings.Join(tt.route.Unknown([]byte(tt.data)), " "); got != tt.unknown {
			t.Errorf("%s has the unknown fields %q, want %q", tt.data, got, tt.unknown)
		}
	}
	if got, err := Decode[Move]([]byte(`{"x":1,"from":2}`)); err != nil || got != (Move{To: spot{X: 1}, From: square{1}}) {
		t.Errorf("got %+v, error %v", got, err)
	}
	if err := checkType(reflect.TypeFor[Counts]()); err == nil {
		t.Error("a map that cannot take the type's name is accepted")
	}
	if data, err := Encode(Open{map[string]any{"type": "Move"}}); err == nil {
		t.Errorf("one type is encoded as another: %s", data)
	}
}

func TestEmbedShowsWhatAMarshalerHides(t *testing.T) {
	if _, err := EncodeResponse(struct{ Card faceDown }{}); err != nil {
		t.Error(err)
	}
	type embedded struct {
		Card faceDown `json:",embed"`
	}
	if data, err := EncodeResponse(embedded{}); err == nil {
		t.Errorf("players get %s", data)
	}
}

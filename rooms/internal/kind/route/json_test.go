package route

import (
	"reflect"
	"strings"
	"testing"
)

type card uint8

func TestPagesGetIntegersAndListsAsInState(t *testing.T) {
	type inner struct{ ID uint64 }
	type all struct {
		*inner
		Safe, Debt int64
		Gold       float64
		Seed       int   `share:"text"`
		Quoted     int64 `json:",string"`
		Hands      map[int][]card
		Tiles      []card `share:"bytes"`
		Blob       []byte
		Any        any
		Text       string
	}
	got, err := EncodeResult(all{&inner{1<<64 - 1}, 1<<53 - 1, -1 << 53, 1e18, 5, 1 << 60, map[int][]card{1: {1, 200}, 2: {}}, []card{1},
		[]byte{1}, []any{int64(1e18), 1e18, []card{3}}, "76561198000000001"})
	want := strings.ReplaceAll(`{"ID":18446744073709551615~,"Safe":9007199254740991,"Debt":-9007199254740992~,"Gold":1000000000000000000,`+
		`"Seed":5~,"Quoted":"1152921504606846976","Hands":{"1":[1,200],"2":[]},"Tiles":"AQ==","Blob":"AQ==",`+
		`"Any":[1000000000000000000~,1000000000000000000,[3]],"Text":"76561198000000001"}`, "~", "\t")
	if err != nil || string(got) != want {
		t.Errorf("got  %s, %v\nwant %s", got, err, want)
	}
}

func TestIntegersAreReadFromStrings(t *testing.T) {
	type ids struct {
		ID    uint64
		More  map[string][]*int64
		N     int
		Seed  int32 `share:"text"`
		Name  string
		Typed int `json:",string"`
	}
	data := []byte(`{"id": "18446744073709551615", "More": {"a": ["-7", 8]}, "N": "9007199254740993", "Seed": "5", "Name": "6", "Typed": "7"}`)
	want := ids{1<<64 - 1, map[string][]*int64{"a": {new(int64(-7)), new(int64(8))}}, 1<<53 + 1, 5, "6", 7}
	if got, err := Decode[ids](data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if lost := New[any, ids, any](Command, nil, nil).Unread([]byte(`{"ID":"76561198000000001"}`), ""); lost != nil {
		t.Errorf("a wide integer counts as unread: %q", lost)
	}
	for _, bad := range []string{`{"N":"3"}`, `{"ID":"-1"}`, `{"ID":"18446744073709551616"}`, `{"ID":"1e3"}`, `{"ID":"1,\"N\":2"}`, `{"ID":"1","More":[[]]}`} {
		if got, err := Decode[ids]([]byte(bad)); err == nil {
			t.Errorf("%s gives %+v", bad, got)
		}
	}
}

func TestKeysThatJSONChanges(t *testing.T) {
	got, err := EncodeResult(map[string][][]card{"\xff": {{1}, {2}}, "\ufffd": {}, "a\xff": {{3}}})
	if err != nil || !strings.Contains(string(got), ":[[1],[2]]") || !strings.Contains(string(got), ":[[3]]") {
		t.Errorf("got %s, %v", got, err)
	}
}

package roomtest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	Stock struct {
		Count uint8 `json:"count"`
		Shelf struct{ Name string }
	}
	Sweep   struct{}
	Buy     struct{ Count int }
	Receipt struct{ Left int }
)

type stand struct {
	rooms.Base
	Count int
	Raw   string
}

func (s *stand) State() any { return s }

func (s *stand) stock(_ rooms.Room, _ rooms.Member, in Stock) error {
	if in.Count == 0 {
		return rooms.Refuse("nothing to stock")
	}
	s.Count += int(in.Count)
	return nil
}

func (s *stand) sweep(rooms.Room, rooms.Member, Sweep) error { return errors.New("secret") }

func (s *stand) raw(_ rooms.Room, _ rooms.Member, data []byte) error {
	s.Raw += string(data)
	return nil
}

func (s *stand) buy(_ rooms.Room, _ rooms.Member, in Buy) (Receipt, error) {
	if in.Count > s.Count {
		return Receipt{}, rooms.Refuse("sold out")
	}
	s.Count -= in.Count
	return Receipt{s.Count}, nil
}

func standKind(more ...rooms.Route) rooms.Kind {
	return rooms.Kind{Name: "stand", New: func() rooms.Handler { return &stand{} }, Durability: rooms.Journal(),
		Routes: append(more, rooms.OnInput((*stand).stock), rooms.OnInput((*stand).sweep), rooms.OnRequest((*stand).buy))}
}

func TestRoutesDecodeInputs(t *testing.T) {
	for _, c := range []struct {
		input any
		count int
		err   string
	}{
		{Stock{Count: 3}, 3, "<nil>"},
		{&Stock{Count: 3}, 3, "<nil>"},
		{` {"count": 4, "new": true, "type": "St\u006fck"}`, 4, "<nil>"},
		{`{"type":"St\u006fck","count":4}`, 4, "<nil>"},
		{`{"type":"Sweep","count":4,"type":"Stock"}`, 4, "<nil>"},
		{`{"type":"Sweep","count":4,"t\u0079pe":"Stock"}`, 4, "<nil>"},
		{`{"type":"Stock","count":4,"Shelf":{"type":"Sweep"}}`, 4, "<nil>"},
		{Stock{}, 0, "refused: nothing to stock"},
		{Sweep{}, 0, "refused: the room rejected the input"},
		{Buy{1}, 0, `bad_request: unknown input type "Buy": send it as a request`},
		{Receipt{}, 0, `bad_request: unknown input type "Receipt": want Stock or Sweep`},
		{`{"type":"` + strings.Repeat("x", 9000) + `"}`, 0, `bad_request: unknown input type "` + strings.Repeat("x", 40) + `": want Stock or Sweep`},
		{`{"count":4}`, 0, `bad_request: input has no "type": want Stock or Sweep`},
		{`{"type":7}`, 0, `bad_request: input has no "type": want Stock or Sweep`},
		{`[1]`, 0, `bad_request: input has no "type": want Stock or Sweep`},
		{nil, 0, "bad_request: invalid JSON: unexpected end of JSON input"},
		{`{"type":"Stock","count":4`, 0, "bad_request: invalid JSON: unexpected end of JSON input"},
		{`{"type":"Stock","count":300}`, 0, "bad_request: Stock.count: got number 300, want an integer (uint8)"},
		{`{"type":"Stock","count":1,"Shelf":{"Name":1}}`, 0, "bad_request: Stock.Shelf.Name: got number, want a string"},
	} {
		rt := roomtest.New(t, standKind())
		ann := rt.Join("ann", nil)
		ann.Input(c.input)
		rt.Crash()
		if count, err := rt.Handler().(*stand).Count, fmt.Sprint(ann.Failed()); count != c.count || err != c.err {
			t.Errorf("input %.60v: count %d, error %s; want %d, %s", c.input, count, err, c.count, c.err)
		}
	}
}

func TestRoutesRespondToRequests(t *testing.T) {
	ann := roomtest.New(t, standKind()).Join("ann", nil)
	ann.Input(Stock{Count: 3})
	for _, c := range []struct {
		request any
		want    string
	}{
		{Buy{2}, `{"Left":1} <nil>`},
		{Buy{2}, " refused: sold out"},
		{Stock{}, ` bad_request: unknown request type "Stock": send it as an input`},
		{`{"type":"Buy","Count":"2"}`, " bad_request: Buy.Count: got string, want an integer (int)"},
	} {
		if m, err := ann.Request(c.request); fmt.Sprint(m, " ", err) != c.want {
			t.Errorf("request %v: %v %v, want %s", c.request, m, err, c.want)
		}
	}
}

func TestRawRouteTakesTheRest(t *testing.T) {
	rt := roomtest.New(t, standKind(rooms.OnInput((*stand).raw)))
	ann := rt.Join("ann", nil)
	for _, input := range []any{"\xff", Stock{Count: 1}, Receipt{}, `{"type":"Stock","count":-1}`} {
		ann.Input(input)
	}
	if s := rt.Handler().(*stand); s.Count != 1 || s.Raw != "\xff"+`{"type":"Receipt","Left":0}` || ann.Failed() == nil {
		t.Errorf("state %+v, error %v", s, ann.Failed())
	}
}

type requestedStand struct{ stand }

func (*requestedStand) Request(rooms.Room, rooms.Member, []byte) ([]byte, error) { return nil, nil }

func onInput[In any]() rooms.Route {
	return rooms.OnInput(func(rooms.Handler, rooms.Room, rooms.Member, In) error { return nil })
}

func TestInvalidRoutesStopTheHost(t *testing.T) {
	type (
		Stock    struct{}
		Typed    struct{ Type string }
		Embedded struct{ *Typed }
		Renamed  struct {
			Type string `json:"sort"`
		}
	)
	both := rooms.Kind{Name: "stand", New: func() rooms.Handler { return &requestedStand{} }, Routes: []rooms.Route{
		rooms.OnRequest(func(*requestedStand, rooms.Room, rooms.Member, Buy) (any, error) { return nil, nil })}}
	for want, kind := range map[string]rooms.Kind{
		"<nil>":                            standKind(onInput[Renamed]()),
		"have the same name":               standKind(onInput[Stock]()),
		"[]uint8 and []uint8":              standKind(onInput[[]byte](), onInput[[]byte]()),
		"input type int: want a named":     standKind(onInput[int]()),
		"*roomtest_test.Buy: want a named": standKind(onInput[*Buy]()),
		`Typed.Type: the JSON field`:       standKind(onInput[Typed]()),
		`Embedded.Type: the JSON field`:    standKind(onInput[Embedded]()),
		"a route is empty":                 standKind(rooms.Route{}),
		"but New returns":                  standKind(rooms.OnInput(func(*hall, rooms.Room, rooms.Member, Buy) error { return nil })),
		"Request that would never be":      both,
	} {
		_, err := kind.Checked()
		if err == nil {
			err = game.Check(kind)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestEncode(t *testing.T) {
	for _, c := range []struct {
		value any
		want  string
	}{
		{Buy{2}, `{"type":"Buy","Count":2}`}, {&Sweep{}, `{"type":"Sweep"}`}, {[]byte("raw"), "raw"},
		{nil, ""}, {(*Buy)(nil), ""}, {"text", ""}, {struct{}{}, ""}, {map[string]int{}, ""},
	} {
		if got, err := rooms.Encode(c.value); string(got) != c.want || (err == nil) != (c.want != "") {
			t.Errorf("Encode(%#v) = %s, %v; want %s", c.value, got, err, c.want)
		}
	}
}

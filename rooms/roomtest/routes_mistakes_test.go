package roomtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func standWith(routes ...rooms.Route) rooms.Kind {
	kind := standKind()
	kind.Routes = routes
	return kind
}

func TestRequestSentAsInputFails(t *testing.T) {
	rt := roomtest.New(t, standWith(rooms.OnRequest((*stand).buy)))
	ann := rt.Join("ann", nil)
	for input, want := range map[any]string{
		Buy{1}:             `bad_request: unknown input type "Buy": send it as a request`,
		`{"type":"Other"}`: `bad_request: unknown input type "Other": rooms of this kind do not accept inputs`,
		"\xff":             "bad_request: rooms of this kind do not accept inputs",
	} {
		ann.Input(input)
		wantError(t, fmt.Sprint(input), ann.Failed(), want)
		rt.Crash()
	}
}

func TestInputSentAsRequestFails(t *testing.T) {
	ann := roomtest.New(t, standWith(rooms.OnInput((*stand).stock))).Join("ann", nil)
	_, err := ann.Request(Stock{Count: 1})
	wantError(t, "an input type", err, `bad_request: unknown request type "Stock": send it as an input`)
	_, err = ann.Request("other")
	wantError(t, "other data", err, "bad_request: rooms of this kind do not accept requests")
}

// inputStand has an Input of its own.
type inputStand struct{ stand }

func (s *inputStand) Input(_ rooms.Room, _ rooms.Member, data []byte) error {
	s.Raw += string(data)
	return nil
}

func TestOwnInputGetsRequestTypes(t *testing.T) {
	kind := standWith(rooms.OnRequest((*inputStand).buy), rooms.OnInput((*inputStand).Input))
	kind.New = func() rooms.Handler { return &inputStand{} }
	rt := roomtest.New(t, kind)
	ann := rt.Join("ann", nil)
	ann.Input(`{"type":"Buy"}`)
	if got := rt.Handler().(*inputStand).Raw; got != `{"type":"Buy"}` || ann.Failed() != nil {
		t.Errorf("the handler got %q, and the player %v", got, ann.Failed())
	}
}

func onRequest[Out any]() rooms.Route {
	return rooms.OnRequest(func(rooms.Handler, rooms.Room, rooms.Member, Buy) (out Out, _ error) { return out, nil })
}

func TestUnexportedFieldsAreRejected(t *testing.T) {
	type (
		Pay  struct{ gold int }
		Gift struct {
			To   string
			gold int
		}
		Gifts struct{ ByDay map[string][]*Gift }
		base  struct{ Gold int }
		Whole struct {
			base
			At    time.Time
			Next  *Whole
			cache int `json:"-"`
		}
	)
	const lost = ".gold is unexported, so its data would be lost"
	for _, c := range []struct {
		value any
		route rooms.Route
		want  string
	}{
		{Pay{gold: 5}, onInput[Pay](), "Pay" + lost},
		{Gift{gold: 5}, onInput[Gift](), "Gift" + lost},
		{Gifts{}, onInput[Gifts](), "Gift" + lost},
		{Whole{base: base{5}, cache: 1}, onInput[Whole](), "<nil>"},
		{Pay{}, onRequest[[]Pay](), "Pay" + lost},
		{Buy{}, onRequest[Gift](), "<nil>"},
	} {
		_, encoding := rooms.Encode(c.value)
		_, checking := standWith(c.route).Checked()
		if !strings.Contains(fmt.Sprint(encoding), c.want) || !strings.Contains(fmt.Sprint(checking), c.want) {
			t.Errorf("%T: Encode: %v; Checked: %v; want %s", c.value, encoding, checking, c.want)
		}
	}
}

func TestLoneRoomOfAnotherUserNamesNewWith(t *testing.T) {
	_, err := roomtest.New(t, accountKind()).TryJoin("ann", nil)
	wantError(t, "a join", err, `unauthorized: the room belongs to another user: start this user's room with roomtest.NewWith(t, kind, "ann", nil)`)
	roomtest.NewWith(t, accountKind(), "ann", nil).Join("ann", nil)
}

// Each of these handlers has a method that rooms once called by its name.
type (
	withJoin      struct{ rooms.Base }
	withInput     struct{ rooms.Base }
	withRequest   struct{ rooms.Base }
	withReceive   struct{ rooms.Base }
	withReply     struct{ rooms.Base }
	withCommand   struct{ rooms.Base }
	withConfigure struct{ rooms.Base }
	embedsJoin    struct{ withJoin }
	withTypedJoin struct{ rooms.Base }
)

func (withJoin) Join(rooms.Room, rooms.Member, []byte) error                 { return rooms.Refuse("wrong password") }
func (withInput) Input(rooms.Room, rooms.Member, []byte)                     {}
func (withRequest) Request(rooms.Room, rooms.Member, []byte) ([]byte, error) { return nil, nil }
func (withReceive) Receive(rooms.Room, rooms.Message) ([]byte, error)        { return nil, nil }
func (withReply) Reply(rooms.Room, rooms.Message, []byte, error)             {}
func (withCommand) Command(rooms.Room, []byte) ([]byte, error)               { return nil, nil }
func (withConfigure) Configure(rooms.Room, []byte) error                     { return nil }
func (withTypedJoin) Join(rooms.Room, rooms.Member, Buy) error               { return nil }

type withInputRoute struct{ rooms.Base }

func (withInputRoute) Input(rooms.Room, rooms.Member, []byte) error { return nil }

func TestMethodThatIsNoRouteIsRefused(t *testing.T) {
	admitsAll := rooms.OnJoin(func(rooms.Handler, rooms.Room, rooms.Member, struct{}) error { return nil })
	for name, c := range map[string]struct {
		handler rooms.Handler
		routes  []rooms.Route
		want    string // in the refusal; "" if there is none
	}{
		"Join":                {withJoin{}, nil, "add rooms.OnJoin((withJoin).Join) to the kind's Routes"},
		"Input":               {&withInput{}, nil, "let it return an error, and add rooms.OnInput((*withInput).Input)"},
		"Request":             {withRequest{}, nil, "rooms.OnRequest("},
		"Receive":             {withReceive{}, nil, "rooms.OnMessage("},
		"Reply":               {withReply{}, nil, "rooms.OnReply("},
		"Command":             {withCommand{}, nil, "rooms.OnCommand("},
		"Configure":           {withConfigure{}, nil, "rooms.OnConfigure("},
		"embedded":            {embedsJoin{}, nil, "rooms.OnJoin("},
		"wrapped":             {&struct{ rooms.Handler }{struct{ rooms.Handler }{&withJoin{}}}, nil, "declare it on the outer type too, and add"},
		"typed":               {withTypedJoin{}, nil, "events: add rooms.OnJoin("},
		"half an upgrade":     {withInputRoute{}, nil, "events: add rooms.OnInput("},
		"beside a route":      {withJoin{}, []rooms.Route{admitsAll}, "rooms.OnJoin("},
		"beside raw inputs":   {withJoin{}, []rooms.Route{onInput[[]byte]()}, "rooms.OnJoin("},
		"only for spectators": {withJoin{}, []rooms.Route{rooms.OnSpectate(withJoin.Join)}, "rooms.OnJoin("},

		"a route":               {withJoin{}, []rooms.Route{rooms.OnJoin(withJoin.Join)}, ""},
		"behind a route":        {withInput{}, []rooms.Route{onInput[[]byte]()}, ""},
		"a route for inputs":    {&withJoin{}, []rooms.Route{rooms.OnInput((*withJoin).Join)}, ""},
		"a route for creations": {withConfigure{}, []rooms.Route{rooms.OnCreate(withConfigure.Configure)}, ""},
		"typed, behind a route": {withTypedJoin{}, []rooms.Route{admitsAll}, ""},
		"a typed route":         {withTypedJoin{}, []rooms.Route{rooms.OnInput(withTypedJoin.Join)}, ""},
	} {
		k := rooms.Kind{Name: "k", New: func() rooms.Handler { return c.handler }, Routes: c.routes, OptionalSettings: true}
		got := record(t, func(t roomtest.T) { roomtest.New(t, k) }).failure
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

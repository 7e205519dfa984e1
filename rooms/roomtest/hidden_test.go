package roomtest_test

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	suspect struct {
		Name string
		Role string `share:"-"`
	}
	Accused  struct{ Suspects []*suspect }
	Unmasked struct {
		Suspects []*suspect `share:"reveal"`
	}
	Rumor struct{ About map[string]any }
	Dealt struct{ Hands rooms.Own[string] }
	Roles struct {
		ByMember map[rooms.MemberID]string `share:"own"`
	}
	Pry struct{ Later bool }
)

func TestKindThatSendsHiddenFieldsIsRefused(t *testing.T) {
	accuse := rooms.OnRequest(func(rooms.Base, rooms.Room, rooms.Member, Pry) (*Accused, error) { return nil, nil })
	for want, k := range map[string]rooms.Kind{
		"Accused.Suspects.Role is tagged": {Routes: []rooms.Route{accuse}},
		"Dealt.Hands is a rooms.Own":      {Tells: []any{Dealt{}}},
		"Roles.ByMember is tagged":        {Tells: []any{Unmasked{}, Roles{}}},
	} {
		k.Name, k.New = "mystery", func() rooms.Handler { return rooms.Base{} }
		if _, err := k.Checked(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestHiddenFieldsAreNotSentInAnAny(t *testing.T) {
	wolf := &suspect{"Bob", "wolf"}
	pry := func(_ rooms.Base, r rooms.Room, _ rooms.Member, in Pry) (any, error) {
		if in.Later {
			_ = rooms.Respond(r, rooms.Defer(r), wolf, nil) // the request fails
			return nil, nil
		}
		rooms.Tell(r, r.All(), Rumor{map[string]any{"bob": []any{wolf}}})
		rooms.Tell(r, r.All(), Unmasked{[]*suspect{wolf}})
		return wolf, nil
	}
	lenient := &logOnly{T: t}
	rt := roomtest.New(lenient, rooms.Kind{Name: "mystery", New: func() rooms.Handler { return rooms.Base{} }, Routes: []rooms.Route{rooms.OnRequest(pry)}})
	ann := rt.Join("ann", nil)
	for _, later := range []bool{false, true} {
		if got, err := ann.Request(Pry{later}); err == nil || !strings.Contains(err.Error(), "suspect.Role is tagged") {
			t.Errorf("later %t: got %s, %v", later, got, err)
		}
	}
	if got := ann.Messages(); len(got) != 1 || !strings.HasPrefix(got[0].String(), `{"type":"Unmasked"`) {
		t.Errorf("got %s", got)
	}
}

// logOnly lets a test go on after the errors that it provokes.
type logOnly struct{ *testing.T }

func (l *logOnly) Errorf(format string, args ...any) { l.Logf(format, args...) }

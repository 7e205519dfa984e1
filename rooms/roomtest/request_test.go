package roomtest_test

import (
	"encoding/json"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// shop sells what is left.
type shop struct {
	book struct{ Left int }
}

var shopRoutes = []rooms.Route{rooms.OnJoin((*shop).Join), rooms.OnInput((*shop).Input), rooms.OnRequest((*shop).Request)}

func (s *shop) State() any                                   { return &s.book }
func (s *shop) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (s *shop) Leave(rooms.Room, rooms.Member, rooms.Reason) {}
func (s *shop) Input(r rooms.Room, m rooms.Member, _ []byte) error {
	s.book.Left++
	return nil
}

func (s *shop) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	switch {
	case string(data) == "leave":
		r.Kick(m, "as you like")
	case s.book.Left == 0:
		return nil, rooms.Refuse("sold out")
	default:
		s.book.Left--
	}
	return json.Marshal(s.book)
}

func TestRequest(t *testing.T) {
	for _, d := range []rooms.Durability{{}, rooms.Journal()} {
		rt := roomtest.New(t, rooms.Kind{Name: "shop", New: func() rooms.Handler { return &shop{} }, Routes: shopRoutes, Durability: d})
		ann := rt.Join("ann", nil)
		ann.Input("deliver")
		ann.Input("deliver")
		for left := range 2 {
			answer, err := ann.Request(map[string]string{"buy": "oar"})
			var book struct{ Left int }
			if err != nil {
				t.Fatal(err)
			}
			if answer.JSON(&book); book.Left != 1-left {
				t.Errorf("%s, want %d left", answer, 1-left)
			}
			rt.Crash()
		}
		if answer, err := ann.Request("buy"); err == nil || err.Error() != "refused: sold out" {
			t.Errorf("%s, %v", answer, err)
		}
		if _, err := ann.Request("leave"); err == nil || err.Error() != "kicked: as you like" {
			t.Errorf("%v", err)
		}
	}
}

package game

import (
	"slices"
	"testing"

	"github.com/limpet-games/limpet/rooms"
)

type (
	showsFunction struct {
		plain
		table struct{ Do func() }
	}
	showsAtOnce  struct{ plain }
	showsNothing struct{ plain }
	otherShared  struct{ plain }
	showsTable   struct{ plain }
)

func (s *showsFunction) Shared() rooms.View            { return &s.table }
func (s *showsAtOnce) Shared() rooms.View              { panic("no table yet") }
func (s *showsNothing) Shared() rooms.View             { return nil }
func (s *showsTable) Shared() rooms.View               { return &struct{ Hand rooms.Own[string] }{} }
func (s *otherShared) Shared() any                     { return s }
func (s *otherShared) Eye(rooms.Member) (x, y float64) { return 0, 0 }

// TestSharedIsCheckedAtStart: a host refuses a kind whose state can't be shown, and says why.
func TestSharedIsCheckedAtStart(t *testing.T) {
	for _, c := range []struct {
		handler rooms.Handler
		want    string
	}{
		{&showsFunction{}, `kind k: Shared: struct.Do is a function, which cannot be shared: tag it share:"-"`},
		{&showsAtOnce{}, "kind k: Shared: panicked on a new handler: no table yet (it is also called before Start)"},
		{&showsNothing{}, "kind k: Shared: it returns <nil>: want a pointer to a struct, such as &state.Table"},
		{&otherShared{}, ""},
		{&showsTable{}, ""},
	} {
		kind := rooms.Kind{Name: "k", New: func() rooms.Handler { return c.handler }}
		if err := Check(kind); c.want == "" && err != nil || c.want != "" && (err == nil || err.Error() != c.want) {
			t.Errorf("%T: got  %v\nwant %s", c.handler, err, c.want)
		}
		want := []string(nil)
		if _, other := c.handler.(*otherShared); other {
			want = []string{"Shared() rooms.View", "Eye(rooms.Member) (x, y, reach float64)"}
		}
		if got := Uncalled(kind); !slices.Equal(got, want) {
			t.Errorf("%T: %v show nothing, want %v", c.handler, got, want)
		}
	}
}

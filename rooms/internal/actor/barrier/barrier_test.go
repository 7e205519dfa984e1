package barrier

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
)

func TestFunctionsRunInOrderOnceDurable(t *testing.T) {
	b, ran := parttest.New(t, rooms.Kind{}, rooms.Base{}), ""
	q := NewQueue(b.Env, b.Calls)
	q.Add(func() { ran += "a" })
	q.Add(func() {
		ran += "b"
		q.Add(func() { ran += "c" })
	})
	for _, want := range []string{"", "ab", "abc"} {
		q.RunDue()
		if ran != want {
			t.Fatalf("ran %q, want %q", ran, want)
		}
		b.Store()
	}
}

package command

import (
	"bytes"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/lifetime"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/wire"
)

func TestRetryOfACommandGetsItsReceiptAfterARestore(t *testing.T) {
	type Grant struct{}
	calls := 0
	k := rooms.Kind{Routes: []rooms.Route{rooms.OnCommand(func(rooms.Base, rooms.Room, Grant) (int, error) {
		calls++
		return calls, nil
	})}}
	open := func() *Part {
		b := parttest.New(t, k, rooms.Base{})
		return new(New(b.Env, b.Calls, new(ending.New(b.Env)), new(lifetime.New(b.Env, b.Members))))
	}
	p, next, c := open(), open(), Command{ID: wire.Instance{1}, Keyed: true, Data: []byte(`{"type":"Grant"}`)}
	first, _ := p.Handle(c)
	parttest.Copy(t, p, next)
	if again, _ := next.Handle(c); calls != 1 || first.Err != nil || !bytes.Equal(again.Data, first.Data) {
		t.Errorf("%d calls give %+v and %+v", calls, first, again)
	}
	c.Data = []byte("{}")
	if other, _ := next.Handle(c); other.Err == nil {
		t.Error("the key is accepted for another command")
	}
}

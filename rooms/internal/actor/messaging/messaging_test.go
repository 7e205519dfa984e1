package messaging

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

func TestRouteOfAStoredMessageAllocatesNothing(t *testing.T) {
	type Credit struct{ Gold int }
	reply := rooms.OnReply(func(rooms.Base, rooms.Room, string, Credit, any, error) {})
	b := parttest.New(t, rooms.Kind{Routes: []rooms.Route{reply}}, rooms.Base{})
	m, data, name := New(b.Env, b.Calls, b.Members, Config{}), []byte(`{"type":"Credit","Gold":50}`), ""
	if n := testing.AllocsPerRun(10, func() { name, _ = m.routeOf(data) }); n > 0 || name != "Credit" {
		t.Errorf("found %q with %v allocations", name, n)
	}
}

// post counts the packets that a part sends.
type post struct {
	part.Outside
	sent int
}

func (p *post) Send(*mail.Packet) { p.sent++ }

type strangers struct{}

func (strangers) KnowsOwnerOf(wire.RoomID) bool { return false }

func TestMessageLeavesOnlyOnceItIsStored(t *testing.T) {
	b, to := parttest.New(t, rooms.Kind{}, rooms.Base{}), new(post)
	m := New(b.Env, b.Calls, b.Members, Config{Users: strangers{}})
	if err := m.SendMessage("bank/one", []byte("{}")); err != nil {
		t.Fatal(err)
	}
	for want := range 2 {
		m.Dispatch(to)
		if to.sent != want {
			t.Fatalf("%d packets after %d saves", to.sent, want)
		}
		m.MarkCheckpoint()
		b.Store()
	}
}

package roomtest

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// Create is like [New], but creates the room with settings, as a backend does.
// The settings are passed to its route for them: a []byte or string as is,
// any other value as JSON. The error is the one that the backend would receive,
// such as "refused: no such map".
func Create(t T, kind rooms.Kind, settings any) (*Room, error) {
	t.Helper()
	rt := newWorld(t).add(checkKind(t, kind), "test")
	rt.made = creator.Request{By: creator.Backend}
	if err := rt.createWith(payload(t, settings)); err != nil {
		return nil, err
	}
	return rt, nil
}

// Command sends a command to the room, as a backend does, and returns the
// handler's response. data is encoded as for [Player.Input]. The error is the
// one that the backend would receive, such as "refused: the match is over".
func (rt *Room) Command(data any) (answer []byte, err error) {
	rt.t.Helper()
	rt.load()
	rt.commands++
	a, kept := rt.actor.Command(rt.w.now, command.Command{ID: wire.Instance{0: 1, 15: rt.commands}, Data: rt.encode(route.Command, data)})
	rt.endEvent()
	if !rt.actor.Commit().Durable(kept) {
		rt.t.Fatalf("the response to the command never became durable")
	}
	if a.Err != nil {
		return nil, a.Err
	}
	return a.Data, nil
}

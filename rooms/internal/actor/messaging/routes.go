package messaging

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// shapeOf returns the shape of the route for which a message was sent, or 0 if it had none.
func (m *Part) shapeOf(data []byte) uint32 {
	_, shape := m.routeOf(data)
	return shape
}

// routeOf is like shapeOf, but also returns the route's name. It allocates only if routes are lost.
func (m *Part) routeOf(data []byte) (name string, shape uint32) {
	if len(m.lostRoutes) > 0 {
		name = route.Name(data)
		if shape, lost := m.lostRoutes[name]; lost {
			return name, shape
		}
	}
	if to, ok := route.Typed(m.env.Kind.Routes, route.Reply, data); ok {
		return to.Name(), to.Shape()
	}
	return "", 0
}

// replyShapes returns the shapes for a checkpoint.
func (m *Part) replyShapes(s *mail.Saved) (shapes checkpoint.ReplyShapes) {
	if len(m.lostRoutes) == 0 && !route.Has(m.env.Kind.Routes, route.Reply) {
		return nil
	}
	for data := range checkpoint.Unresolved(s) {
		if name, shape := m.routeOf(data); shape != 0 {
			if shapes == nil {
				shapes = checkpoint.ReplyShapes{}
			}
			shapes[name] = shape
		}
	}
	return shapes
}

// noteLostRoutes finds the routes of a checkpoint that this build has lost. Their outcomes are kept
// as failed calls until a build has the route, because a target forgets an outcome that it has delivered.
func (m *Part) noteLostRoutes(s *checkpoint.Body) {
	for data := range checkpoint.Unresolved(s.Messages) {
		if name := route.Name(data); len(game.ReplyMisfits(m.env.Kind, s.Replies[name], data)) > 0 {
			if m.lostRoutes == nil {
				m.lostRoutes = checkpoint.ReplyShapes{}
			}
			m.lostRoutes[name] = s.Replies[name]
		}
	}
}

// lacksRoute reports whether e is the outcome of a message whose route is lost.
func (m *Part) lacksRoute(e *mail.Event) bool {
	if len(m.lostRoutes) == 0 || e.Kind != mail.Resolved {
		return false
	}
	sent, ok := m.box.Sent(e.Peer.Room, e.N)
	return ok && sent.Service == mail.Game && len(game.ReplyMisfits(m.env.Kind, m.shapeOf(sent.Data), sent.Data)) > 0
}

// AddUnrouted adds what this build's OnReply routes would miss of the outcomes that the room awaits.
func (m *Part) AddUnrouted(to *game.Losses) {
	if m == nil || len(m.lostRoutes) == 0 || m.env.Closed() {
		return
	}
	for data := range checkpoint.Unresolved(m.box.Save()) {
		to.Add(m.env.Kind, game.ReplyMisfits(m.env.Kind, m.shapeOf(data), data)...)
	}
}

// AddUndeliverable adds the room's messages, and their fields, that the OnMessage routes of their targets have no place for.
func (m *Part) AddUndeliverable(to *game.Losses, kinds map[string]rooms.Kind) {
	if m == nil {
		return
	}
	for _, lane := range m.box.Save().Lanes {
		routes := kinds[lane.Room.Kind()].Routes
		for _, sent := range lane.Pending {
			if sent.Service == mail.Game && route.Has(routes, route.Message) {
				to.AddMisfits(m.env.Kind, route.Misfits(routes, route.Message, sent.Data))
			}
		}
	}
}

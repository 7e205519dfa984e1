package actor

import (
	"fmt"
	"iter"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// replyShapes records the OnReply routes for which a checkpoint has messages:
// the route.Route.Shape by the type's name. Without it, a later build could not
// tell a route that it has lost from a message that never had one.
type replyShapes map[string]uint32

// unresolved yields the game's messages that have no outcome.
func unresolved(s *mail.Saved) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for i := 0; s != nil && i < len(s.Lanes); i++ {
			for _, list := range [...][]mail.Message{s.Lanes[i].Open, s.Lanes[i].Pending} {
				for _, m := range list {
					if m.Service == mail.Game && !yield(m.Data) {
						return
					}
				}
			}
		}
	}
}

// shapeOf returns the shape of the route for which a message was sent, or 0 if it had none.
func (m *messaging) shapeOf(data []byte) uint32 {
	_, shape := m.routeOf(data)
	return shape
}

// routeOf is like shapeOf, but also returns the route's name. It allocates only if routes are lost.
func (m *messaging) routeOf(data []byte) (name string, shape uint32) {
	if len(m.lostRoutes) > 0 {
		name = route.Name(data)
		if shape, lost := m.lostRoutes[name]; lost {
			return name, shape
		}
	}
	if to, ok := route.Typed(m.room.cfg.Kind.Routes, route.Reply, data); ok {
		return to.Name(), to.Shape()
	}
	return "", 0
}

// replyShapes returns the shapes for a checkpoint.
func (m *messaging) replyShapes(s *mail.Saved) (shapes replyShapes) {
	if len(m.lostRoutes) == 0 && !route.Has(m.room.cfg.Kind.Routes, route.Reply) {
		return nil
	}
	for data := range unresolved(s) {
		if name, shape := m.routeOf(data); shape != 0 {
			if shapes == nil {
				shapes = replyShapes{}
			}
			shapes[name] = shape
		}
	}
	return shapes
}

// noteLostRoutes finds the routes of a checkpoint that this build has lost. Their outcomes are kept
// as failed calls until a build has the route, because a target forgets an outcome that it has delivered.
func (m *messaging) noteLostRoutes(s *saved) {
	for data := range unresolved(s.Messages) {
		if name := route.Name(data); len(m.room.misfits(s.Replies[name], data)) > 0 {
			if m.lostRoutes == nil {
				m.lostRoutes = replyShapes{}
			}
			m.lostRoutes[name] = s.Replies[name]
		}
	}
}

// lacksRoute reports whether e is the outcome of a message whose route is lost.
func (m *messaging) lacksRoute(e *mail.Event) bool {
	if len(m.lostRoutes) == 0 || e.Kind != mail.Resolved {
		return false
	}
	sent, ok := m.box.Sent(e.Peer.Room, e.N)
	return ok && sent.Service == mail.Game && len(m.room.misfits(m.shapeOf(sent.Data), sent.Data)) > 0
}

// misfits names what this build's OnReply routes would miss of a message that was sent for a route
// of the given shape.
func (r *Room) misfits(shape uint32, data []byte) (lost Losses) {
	k := r.cfg.Kind
	if shape == 0 {
		return nil
	}
	if to, ok := route.Typed(k.Routes, route.Reply, data); !ok || to.Shape() != shape {
		lost.addMisfits(k, route.Misfits(k.Routes, route.Reply, data))
	}
	return lost
}

// CheckReplies returns an error if the room awaits or keeps an outcome that this build has no place for.
func (r *Room) CheckReplies() error {
	var lost Losses
	lost.addUnrouted(r)
	return lost.ofReplies()
}

// ofReplies returns the error for outcomes with these losses, or nil if there are none.
func (l Losses) ofReplies() error {
	if len(l) == 0 {
		return nil
	}
	return fmt.Errorf("this build's rooms.OnReply routes have no place for %q: "+
		"keep a route for the old type, with its fields, or add the name to Kind.Obsolete", []string(l))
}

func (l *Losses) addUnrouted(r *Room) {
	add := func(shape uint32, data []byte) {
		for _, name := range r.misfits(shape, data) {
			l.add(r.cfg.Kind, name)
		}
	}
	if m := r.mail; m != nil && len(m.lostRoutes) > 0 && !r.ending.on {
		for data := range unresolved(m.box.Save()) {
			add(m.shapeOf(data), data)
		}
	}
	for _, c := range r.failed.Calls() {
		if d, err := deliveryOf(c); err == nil {
			add(d.Shape, d.Sent)
		}
	}
}

// AddUndeliverable adds the messages of r, and their fields, that the OnMessage
// routes of their targets or its own OnReply routes have no place for.
func (l *Losses) AddUndeliverable(r *Room, kinds map[string]rooms.Kind) {
	if l.addUnrouted(r); r.mail == nil {
		return
	}
	for _, lane := range r.mail.box.Save().Lanes {
		routes := kinds[lane.Room.Kind()].Routes
		for _, m := range lane.Pending {
			if m.Service == mail.Game && route.Has(routes, route.Message) {
				l.addMisfits(r.cfg.Kind, route.Misfits(routes, route.Message, m.Data))
			}
		}
	}
}

func (l *Losses) addMisfits(k *rooms.Kind, names []string) {
	for _, name := range names {
		l.add(k, "message "+clip(name))
	}
}

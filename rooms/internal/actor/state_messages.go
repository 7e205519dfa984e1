package actor

import (
	"fmt"
	"iter"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/route"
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

func replyShapesOf(k *rooms.Kind, s *mail.Saved) (shapes replyShapes) {
	if !route.Has(k.Routes, route.Reply) {
		return nil
	}
	for data := range unresolved(s) {
		if to, ok := route.Typed(k.Routes, route.Reply, data); ok && shapes == nil {
			shapes = replyShapes{to.Name(): to.Shape()}
		} else if ok {
			shapes[to.Name()] = to.Shape()
		}
	}
	return shapes
}

// check returns an error if a route has changed so that it would miss the outcome
// of a message, or a part of the message. Keeping the checkpoint would not help,
// because the target forgets an outcome that it has delivered.
func (shapes replyShapes) check(k *rooms.Kind, s *mail.Saved) error {
	if len(shapes) == 0 {
		return nil
	}
	var lost Losses
	for data := range unresolved(s) {
		shape, awaited := shapes[route.Name(data)]
		if to, ok := route.Typed(k.Routes, route.Reply, data); awaited && (!ok || to.Shape() != shape) {
			lost.addMisfits(k, route.Misfits(k.Routes, route.Reply, data))
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("the room awaits an outcome, and this build's rooms.OnReply routes have no place for %q: "+
			"keep a route for the old type, with its fields, or add the name to Kind.Obsolete", []string(lost))
	}
	return nil
}

// AddUndeliverable adds the messages of r, and their fields, that the OnMessage
// routes of their targets have no place for.
func (l *Losses) AddUndeliverable(r *Room, kinds map[string]rooms.Kind) {
	if r.mail == nil {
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

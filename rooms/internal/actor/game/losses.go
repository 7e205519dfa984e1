package game

import (
	"fmt"
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Losses names the data in a checkpoint that a build has no place for, as in
// rooms.Kind.Obsolete.
type Losses []string

// String lists the names.
func (l Losses) String() string { return strings.Join(l, ", ") }

// Add adds the names that the kind does not declare obsolete. l may be nil.
func (l *Losses) Add(k *rooms.Kind, names ...string) {
	if l == nil {
		return
	}
	for _, name := range names {
		(*gamedata.Loss)(l).Add(name, k.Obsolete)
	}
}

// AddMisfits adds the names of messages, or of their fields.
func (l *Losses) AddMisfits(k *rooms.Kind, names []string) {
	for _, name := range names {
		l.Add(k, "message "+stream.Reason(name))
	}
}

// OfReplies returns the error for outcomes with these losses, or nil if there are none.
func (l Losses) OfReplies() error {
	if len(l) == 0 {
		return nil
	}
	return fmt.Errorf("this build's rooms.OnReply routes have no place for %q: "+
		"keep a route for the old type, with its fields, or add the name to Kind.Obsolete", []string(l))
}

// ReplyMisfits names what a kind's OnReply routes would miss of a message that was sent for a route of the given shape.
func ReplyMisfits(k *rooms.Kind, shape uint32, data []byte) (lost Losses) {
	if shape == 0 {
		return nil
	}
	if to, ok := route.Typed(k.Routes, route.Reply, data); !ok || to.Shape() != shape {
		lost.AddMisfits(k, route.Misfits(k.Routes, route.Reply, data))
	}
	return lost
}

// AddUnused adds what the game's code has stored in a checkpoint, and g has no use for. If neverSaved is set, the room will
// not be saved again, so that is all of it.
func (l *Losses) AddUnused(g *Game, b *checkpoint.Body, neverSaved bool) {
	k := g.kind
	if (g.State == nil || neverSaved) && codec.HasData(b.State) {
		l.Add(k, StateName)
	}
	if len(b.Alarms) > 0 && (neverSaved || !Is[rooms.Timed](g.Handler)) {
		l.Add(k, "alarms")
	}
	if b.Tasks != nil {
		for _, t := range b.Tasks.Waiting {
			if neverSaved || k.Tasks[t.Name] == nil {
				l.Add(k, "task "+t.Name)
			}
		}
	}
	if neverSaved {
		for data := range checkpoint.Unresolved(b.Messages) {
			l.Add(k, strings.TrimSpace("message "+stream.Reason(route.Name(data))))
		}
	}
}

package env

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
)

// SaveLive adds to the checkpoint of a journaled room the point from which its journal continues. b.Stopped must be set.
func (e *Env) SaveLive(b *checkpoint.Body) {
	if !e.Kind.Durability.Journaled() {
		return
	}
	b.Lineage = e.Lineage
	if !b.Stopped {
		l, t := &b.Spare.Live, &e.Ticks
		l.Ticks, l.Reserved, l.Due, l.Left = t.Count, max(t.Reserved, t.Count), t.Due.UnixNano(), t.Left
		b.Live = l
	}
}

// RestoreLive loads what SaveLive has added, and the room's time.
func (e *Env) RestoreLive(b *checkpoint.Body) {
	if b.Now == 0 { // not journaled: positions in earlier epochs are not kept
		return
	}
	e.EventEpoch, e.Lineage = b.Epoch, b.Lineage.Trimmed()
	if at := time.Unix(0, b.Now); b.Live != nil || at.After(e.Clock.Now) {
		e.Clock.Now, e.Clock.Wall = at, at
	}
	if l, t := b.Live, &e.Ticks; l != nil {
		t.Open(e.Clock.Now, e.Room, e.Kind.TickRate)
		t.Count, t.Reserved, t.Due, t.Left = l.Ticks, l.Reserved, time.Unix(0, l.Due), l.Left
	}
}

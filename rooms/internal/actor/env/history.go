package env

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// History is where a room's reliable messages stand, and what came before this instance.
type History struct {
	Seq  wire.Seq      // of the last reliable message
	Base stream.Origin // where this instance has started

	// Lineage holds the previous epochs that this instance continues without loss, through a live migration or a journal
	// replay. A restore from only a checkpoint rewinds the room, and leaves none.
	Lineage stream.Lineage
	// EventEpoch is the epoch of the current event, which in a replay is an earlier instance's. It is 0 until one has begun.
	EventEpoch wire.Epoch
}

// Succeed ends the current epoch and starts the next one.
func (h *History) Succeed(next wire.Epoch) {
	h.Lineage, h.EventEpoch = h.Lineage.With(h.EventEpoch, h.Seq), next
}

// Descends reports whether a position belongs to this room's history.
func (e *Env) Descends(at wire.Position) bool {
	for _, o := range e.Lineage {
		if o.Epoch == at.Epoch {
			return at.Seq <= o.Seq
		}
	}
	return at.Epoch == e.Epoch
}

// Undone returns the range of messages that a client received and a restore
// undid, or 0, 0 if it is empty or unknown.
func (h *History) Undone(at wire.Position) (from, to wire.Seq) {
	for _, o := range h.Lineage {
		if o.Epoch == at.Epoch && at.Seq > o.Seq {
			return o.Seq + 1, at.Seq
		}
	}
	if at.Epoch != h.Base.Epoch || at.Seq <= h.Base.Seq {
		return 0, 0
	}
	return h.Base.Seq + 1, at.Seq
}

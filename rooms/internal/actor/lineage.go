package actor

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// lineage holds the previous epochs that this instance continues without loss,
// through a live migration or a journal replay. A restore from only a
// checkpoint rewinds the room, and leaves no lineage.
type lineage struct {
	epoch wire.Epoch     // the current epoch; 0 if it continues no other
	past  stream.Lineage // previous epochs with their final sequences, oldest first
}

// descends reports whether a position belongs to this room's history.
func (r *Room) descends(at wire.Position) bool {
	for _, o := range r.lineage.past {
		if o.Epoch == at.Epoch {
			return at.Seq <= o.Seq
		}
	}
	return at.Epoch == r.cfg.Epoch
}

// succeedEpoch ends the current epoch and starts the next one.
func (r *Room) succeedEpoch(next wire.Epoch) {
	r.lineage.past = r.lineage.past.With(r.lineage.epoch, r.seq)
	r.lineage.epoch = next
	r.transfers.in.RenewNewcomers(r.now, true) // their clients may have had to wait
}

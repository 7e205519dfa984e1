package stream

import (
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// Origin is the position at which an epoch ended or the next one started. It is
// part of the checkpoint format.
type Origin struct {
	_     struct{}   `cbor:",toarray"`
	Epoch wire.Epoch // 0 for a new room
	Seq   wire.Seq   // of the last reliable message
}

// MaxLineage limits the previous epochs that a stream remembers. A client whose
// position is in a forgotten epoch gets the full state.
const MaxLineage = 64

// Lineage holds the previous epochs that a stream continues without loss, with
// their final sequences, oldest first.
type Lineage []Origin

// With returns the lineage that follows when an epoch ends at seq. Epoch 0 stands for none.
func (l Lineage) With(epoch wire.Epoch, seq wire.Seq) Lineage {
	if epoch == 0 {
		return l
	}
	return append(slices.Clip(l), Origin{Epoch: epoch, Seq: seq}).Trimmed()
}

// Trimmed returns l without the epochs that exceed MaxLineage.
func (l Lineage) Trimmed() Lineage { return l[max(0, len(l)-MaxLineage):] }

package engine

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A tombstone voids the tickets that were issued before its room, unless it has a marker: a batch of receipts that
// records that the room was never used, and names the last incarnation that was. The marker's ID is the claim's epoch,
// so it does not apply if the tombstone fails and the room is claimed again.

const (
	marksFor = 24 * time.Hour // the maximum lifetime of a ticket
	maxMarks = 256            // of one name; the store reads them all for each new one. Beyond it, earlier tickets are void

	// creationWindow is the maximum time between reading a name's history and creating its room. After that, another
	// host may have run a whole match in between, so the room gets no marker.
	creationWindow = time.Second

	neverUsed wire.Incarnation = 1 // below every incarnation
)

// marksOf returns the name under which a room's marks are stored, apart from its idempotency keys. No room can have it.
func marksOf(id wire.RoomID) wire.RoomID { return id + "/unused" }

// nameHistory is what the store knows about the previous rooms of a name.
type nameHistory struct {
	latest   wire.Incarnation // 0 if there is none
	lastUsed wire.Incarnation // no later one has had a member
	ended    bool             // the latest has a tombstone
	marks    int
}

func (cl *claimer) historyOf(ctx context.Context, id wire.RoomID) (nameHistory, error) {
	l, err := cl.loadLatest(ctx, id)
	p := nameHistory{latest: l.Claim.Incarnation, lastUsed: max(l.Claim.Incarnation, neverUsed), ended: l.Closed}
	if err != nil || !p.ended {
		return p, err
	}
	found, err := cl.receipts.LoadReceipts(ctx, marksOf(id), func(epoch uint64) bool {
		p.marks++
		return epoch != uint64(l.Claim.Epoch)
	})
	if len(found) > 0 && len(found[0].Data) == 8 {
		p.lastUsed = wire.Incarnation(binary.BigEndian.Uint64(found[0].Data))
	}
	return p, err
}

// markUnused stores the marker of a room that is about to be deleted. It returns the marker even if that fails, or nil
// if the room gets none.
func (r *room) markUnused(ctx context.Context) *snapshot.ReceiptBatch {
	store := r.host.archives.store
	if r.lastUsed == 0 {
		return nil
	}
	marker := snapshot.ReceiptBatch{
		ID:      uint64(r.claim.Epoch),
		Expires: r.host.clock.At(time.Now()).Add(marksFor).Truncate(time.Millisecond),
		Data:    binary.BigEndian.AppendUint64(nil, uint64(r.lastUsed)),
	}
	if err := store.AddReceipts(ctx, marksOf(r.id), marker); err != nil {
		r.log().Warn().Err(err).Msg("failed to mark room as unused: earlier tickets for it may be void")
	}
	return &marker
}

package claimer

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
	// MaxMarks limits those of one name: the store reads them all for each new one. Beyond it, earlier tickets are void.
	MaxMarks = 256

	// creationWindow is the maximum time between reading a name's history and creating its room. After that, another
	// host may have run a whole match in between, so the room gets no marker.
	creationWindow = time.Second

	// NeverUsed is below every incarnation.
	NeverUsed wire.Incarnation = 1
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

func (cl *Claimer) historyOf(ctx context.Context, id wire.RoomID) (nameHistory, error) {
	l, err := cl.LoadLatest(ctx, id)
	p := nameHistory{latest: l.Claim.Incarnation, lastUsed: max(l.Claim.Incarnation, NeverUsed), ended: l.Closed}
	if err != nil || !p.ended {
		return p, err
	}
	found, err := cl.cfg.Store.LoadReceipts(ctx, marksOf(id), func(epoch uint64) bool {
		p.marks++
		return epoch != uint64(l.Claim.Epoch)
	})
	if len(found) > 0 && len(found[0].Data) == 8 {
		p.lastUsed = wire.Incarnation(binary.BigEndian.Uint64(found[0].Data))
	}
	return p, err
}

// MarkUnused stores the marker of a room that is about to be deleted. lastUsed comes from its Start. It returns the marker even
// if that fails, or nil if the room gets none.
func (cl *Claimer) MarkUnused(ctx context.Context, c snapshot.Claim, lastUsed wire.Incarnation) *snapshot.ReceiptBatch {
	if lastUsed == 0 {
		return nil
	}
	marker := snapshot.ReceiptBatch{
		ID:      uint64(c.Epoch),
		Expires: cl.cfg.Clock.At(time.Now()).Add(marksFor).Truncate(time.Millisecond),
		Data:    binary.BigEndian.AppendUint64(nil, uint64(lastUsed)),
	}
	if err := cl.cfg.Store.AddReceipts(ctx, marksOf(c.Room), marker); err != nil {
		cl.log.Warn().Err(err).Str("room", string(c.Room)).Uint64("epoch", uint64(c.Epoch)).Msg("failed to mark room as unused: earlier tickets for it may be void")
	}
	return &marker
}

// CloseUnused is like Tombstone, for a room that was never used. It stores the marker first.
func (cl *Claimer) CloseUnused(ctx context.Context, c snapshot.Claim, lastUsed wire.Incarnation) error {
	marker := cl.MarkUnused(ctx, c, lastUsed)
	err := cl.Tombstone(ctx, c)
	// Also after an error: if the outage ends in a rollback, the name would otherwise be state_lost.
	cl.Recent.addTombstone(c, marker)
	return err
}

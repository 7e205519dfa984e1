package stored

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// archiveLists records which incarnations of each name were archived.
type archiveLists struct {
	receipts snapshot.Receipts
}

// archivesFor is how long the store records which incarnations of a name were archived.
const archivesFor = 366 * 24 * time.Hour

// archiveListOf returns the name under which that is stored, as batches of receipts. No room can have it.
func archiveListOf(id wire.RoomID) wire.RoomID { return id + "/archived" }

// add records that an incarnation is about to be archived.
func (a archiveLists) add(ctx context.Context, c snapshot.Claim) error {
	return a.receipts.AddReceipts(ctx, archiveListOf(c.Room), snapshot.ReceiptBatch{
		ID: uint64(c.Epoch), Expires: time.Now().Add(archivesFor).Truncate(time.Millisecond),
		Data: binary.BigEndian.AppendUint64(nil, uint64(c.Incarnation)),
	})
}

// incarnationsOf returns the incarnations of a name that may be archived.
func (a archiveLists) incarnationsOf(ctx context.Context, id wire.RoomID) (all []wire.Incarnation, err error) {
	batches, err := a.receipts.LoadReceipts(ctx, archiveListOf(id), func(uint64) bool { return false })
	for _, b := range batches {
		if len(b.Data) == 8 {
			all = append(all, wire.Incarnation(binary.BigEndian.Uint64(b.Data)))
		}
	}
	return all, err
}

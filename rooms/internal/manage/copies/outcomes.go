package copies

import (
	"context"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A room may end with an open offer, which its target then accepts or declines. That outcome waits in the store, in case
// the room is brought back. No outcome is missed: its target's host stores it and then checks that the room is still gone,
// whereas a room that returns is claimed before its outcomes are read.

// outcomesOf returns the name under which the outcomes for a room are stored, as batches of receipts. No room can have it.
func outcomesOf(id wire.RoomID) wire.RoomID { return id + "/outcomes" }

// KeepOutcomes stores the outcomes in an acknowledgment whose destination is gone. They outlast the copy from its end.
func (k *Keeper) KeepOutcomes(ctx context.Context, ack *mail.Packet) error {
	if len(ack.Outcomes) == 0 {
		return nil
	}
	data := (&mail.Packet{Flags: mail.Ack, From: ack.From, To: ack.To, Outcomes: ack.Outcomes}).Append(nil)
	return k.cfg.Store.AddReceipts(ctx, outcomesOf(ack.To.Room), snapshot.ReceiptBatch{ID: xxhash.Sum64(data), Expires: k.now().Add(KeptFor + day), Data: data})
}

// Outcomes returns what KeepOutcomes has stored for an incarnation.
func (k *Keeper) Outcomes(ctx context.Context, to mail.Address) (all []mail.Outcome, err error) {
	batches, err := k.cfg.Store.LoadReceipts(ctx, outcomesOf(to.Room), func(uint64) bool { return false })
	if err != nil {
		return nil, err
	}
	for _, b := range batches {
		ack, err := mail.DecodePacket(b.Data)
		if err != nil {
			return nil, fmt.Errorf("outcomes for %s: %w", to.Room, err)
		}
		if ack.To == to {
			all = append(all, ack.Outcomes...)
		}
	}
	return all, nil
}

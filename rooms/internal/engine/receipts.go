package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/engine/receipts"
	"github.com/limpet-games/limpet/wire"
)

// This file connects rooms and commands to package receipts.

// archiveReceipts moves receipts from the room to its archive. It never waits for the store.
func (r *room) archiveReceipts(closed bool) {
	in := receipts.Instance{Claim: &r.claim, Room: r.view(), Loop: r.box, Rejected: r.save.IsRejected(), Closed: closed}
	if closed {
		in.SkipsStore, in.StoreErr = !r.durable() && r.host.Health.Unavailable(), r.host.Health.Err()
	}
	r.archiver.Step(r.ctx, r.host.archives, &in)
}

// Recall looks up the response to a command in the stored archive, whether or not the room exists. It works on any
// host.
func (cs *Commands) Recall(ctx context.Context, id wire.RoomID, c command.Command) (a command.Answer, found bool, err error) {
	free, err := cs.inFlight.Acquire()
	if err != nil {
		return a, false, err
	}
	defer free()
	archive := cs.archives.Acquire(id)
	defer cs.archives.Release(archive)
	if err := cs.archives.Load(ctx, archive, time.Now()); err != nil {
		return a, false, errNoReceipts(err)
	}
	receipt, err := archive.Find(c.ID)
	if err != nil {
		return a, false, errNoReceipts(err)
	}
	if receipt == nil {
		return a, false, nil
	}
	return command.Repeat(receipt, c.Data), true, nil
}

func errNoReceipts(why error) error {
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "read the room's idempotency keys: " + why.Error()}
}

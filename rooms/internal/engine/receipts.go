package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/receipts"
	"github.com/limpet-games/limpet/wire"
)

// The receipt of a command with an idempotency key is in the room's checkpoint, in the archive of the room's name, or
// in both. It is archived only once its command is durable, so the archive never records what a crash can undo. A
// closing room archives all receipts before its tombstone is written.

// archiveWrite is a write of a room's oldest receipts that is in flight.
type archiveWrite struct {
	count int
	done  chan error // capacity 1
}

// archiveReceipts moves receipts from the room to its archive. It never waits for the store.
func (r *room) archiveReceipts() {
	_, _, ended := r.actor.Ended()
	if ended && !r.durable() && r.host.Health.Unavailable() { // such a room never waits for the store
		r.archiving = nil
		r.discardReceipts(errors.New("store is unreachable"))
	}
	if w := r.archiving; w != nil {
		select {
		case err := <-w.done:
			r.archiving = nil
			if err == nil {
				r.actor.DropReceipts(w.count)
			} else if ended && receipts.AcceptsOnlyCloses(err) {
				r.discardReceipts(err)
			}
		default:
			return
		}
	}
	list := r.actor.Archivable(ended || r.save.IsRejected())
	if ended && (r.save.IsRejected() || receipts.AcceptsOnlyCloses(r.host.Health.Err())) {
		list = r.actor.Receipts() // only the tombstone can make them durable
	}
	if len(list) == 0 {
		return
	}
	list = slices.Clone(list)
	w := &archiveWrite{count: len(list), done: make(chan error, 1)}
	r.archiving = w
	r.host.table.running.Go(func() {
		w.done <- r.host.archives.Write(r.ctx, r.id, list)
		r.box.Wake()
	})
}

func (r *room) discardReceipts(why error) {
	n := len(r.actor.Receipts())
	if n == 0 {
		return
	}
	r.actor.DropReceipts(n)
	r.host.archives.CountDiscarded(n)
	r.log().Error().Err(why).Int("keys", n).Msg("idempotency keys of a closing room were discarded")
}

// Recall looks up the response to a command in the stored archive, whether or not the room exists. It works on any
// host.
func (cs *Commands) Recall(ctx context.Context, id wire.RoomID, c actor.Command) (a actor.Answer, found bool, err error) {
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
	return receipt.Repeat(c.Data), true, nil
}

func errNoReceipts(why error) error {
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "read the room's idempotency keys: " + why.Error()}
}

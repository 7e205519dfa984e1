package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
)

// maxBackendCommands is the maximum number of backend commands in flight on a host.
const maxBackendCommands = 256

// Send delivers a backend's command to a live room, and returns the response once its effects are durable. After
// CodeTimeout the command may have taken effect; after CodeBusy or CodeUnavailable it has not.
func (cs *Commands) Send(ctx context.Context, id wire.RoomID, c actor.Command) ([]byte, error) {
	free, err := cs.backendSlots.acquire()
	if err != nil {
		return nil, err
	}
	defer free()
	r := cs.table.find(id)
	o := &roomCommand{do: commandBackend, tell: c}
	if r != nil && c.Keyed {
		o.archive = cs.archives.acquire(id)
		defer cs.archives.release(o.archive)
		if err := r.loadArchive(ctx, o.archive); err != nil {
			return nil, errNoReceipts(err)
		}
	}
	if _, err := r.give(ctx, o); err != nil {
		return nil, err
	}
	if o.foundClosed {
		return nil, reason.Refuse(reason.RoomClosed)
	}
	if o.told.Err != nil {
		return nil, o.told.Err
	}
	return o.told.Data, nil
}

// loadArchive loads the receipts archived by earlier instances and earlier rooms of this name. It runs outside the
// loop.
func (r *room) loadArchive(ctx context.Context, a *receiptArchive) error {
	if !r.durable() && r.claim.Epoch == wire.Epoch(r.claim.Incarnation) && r.host.Health.unavailable() {
		return nil // the room holds all its own receipts, and must work during a store outage
	}
	return r.host.archives.load(ctx, a, r.began)
}

// TicketIssued closes a live room that awaits tickets to everybody else, and returns once that is durable.
func (cs *Commands) TicketIssued(ctx context.Context, id wire.RoomID) error {
	free, err := cs.backendSlots.acquire()
	if err != nil {
		return err
	}
	defer free()
	_, err = cs.table.find(id).give(ctx, &roomCommand{do: commandTicket})
	return err
}

// MadeBy reports whether the given request created a live room, as long as its receipt is retained.
func (cs *Commands) MadeBy(ctx context.Context, id wire.RoomID, request wire.Instance) (bool, error) {
	receipt, err := cs.receiptOf(ctx, id, request)
	return receipt != nil, err
}

// MadeWith is like MadeBy, but returns an error if the request created the room with different settings.
func (cs *Commands) MadeWith(ctx context.Context, id wire.RoomID, request wire.Instance, settings []byte) (bool, error) {
	receipt, err := cs.receiptOf(ctx, id, request)
	if receipt != nil && receipt.Repeat(settings).Err != nil {
		return false, wire.Refuse(wire.CodeBadRequest, "the key was used with different settings")
	}
	return receipt != nil, err
}

// receiptOf returns the receipt of a request to a live room, or nil.
func (cs *Commands) receiptOf(ctx context.Context, id wire.RoomID, request wire.Instance) (*actor.Receipt, error) {
	o := &roomCommand{do: commandMade, tell: actor.Command{ID: request}}
	if _, err := cs.command(ctx, id, o); err != nil {
		return nil, err // the room may still write to o
	}
	if o.made != nil {
		return o.made, nil
	}
	archive := cs.archives.acquire(id)
	defer cs.archives.release(archive)
	return archive.find(request)
}

// runBackendCommand passes a backend's command to the handler. The response waits until it is durable.
func (r *room) runBackendCommand(now time.Time, o *roomCommand) {
	var archived *actor.Receipt
	var err error
	if o.archive != nil {
		archived, err = o.archive.find(o.tell.ID)
	}
	if err != nil {
		o.answer <- commandAnswer{err: errNoReceipts(err)}
		return
	}
	if archived != nil {
		o.told = archived.Repeat(o.tell.Data)
		r.commands = append(r.commands, o)
		return
	}
	if e := r.refuseCommand(o); e != nil {
		o.answer <- commandAnswer{err: e}
		return
	}
	tell := o.tell
	tell.MayRead = !r.readNeedsWrite()
	o.told, o.kept = r.actor.Command(now, tell)
	if r.actor.Failure() != nil {
		o.answer <- commandAnswer{}
		return
	}
	_, _, ended := r.actor.Ended()
	refusedAsClosed := ended && o.told.Err != nil && o.told.Err.Code == wire.CodeNoRoom
	// Without a lease, this instance cannot know that the name has not been reused.
	if refusedAsClosed && r.lingers() && r.isOnlyInstance() {
		o.foundClosed = true
	}
	r.commands = append(r.commands, o)
}

// refuseCommand returns an error if the room cannot accept a command now. A repeated command is always accepted.
func (r *room) refuseCommand(o *roomCommand) *wire.Error {
	switch {
	case r.actor.HasReceipt(o.tell.ID):
		return nil
	case r.save.Paused():
		return errWaitsForStore
	case o.archive == nil:
		return nil
	case r.actor.ReceiptsFull():
		r.host.archives.refused.WithLabelValues("checkpoint").Inc()
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: "room is archiving its idempotency keys"}
	}
	return r.host.archives.refusal(o.archive)
}

var errWaitsForStore = &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "room is waiting for the store"}

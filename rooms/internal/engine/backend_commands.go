package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/engine/inflight"
	"github.com/limpet-games/limpet/rooms/internal/engine/receipts"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// maxBackendCommands is the maximum number of backend commands in flight on a host.
const maxBackendCommands = 256

// Commands delivers the commands of a game's backend to live rooms. Its methods are safe for concurrent use.
type Commands struct {
	table    *roomTable
	archives *receipts.Archives
	inFlight *inflight.Limit
}

// backendCommand is a backend's command in flight through a room's loop.
type backendCommand struct {
	tell    command.Command
	archive *receipts.Archive // loaded, if tell has a key

	// Set before the response.
	told        command.Answer
	foundClosed bool // the room rejected tell because it has closed for good
}

// Send delivers a backend's command to a live room, and returns the response once its effects are durable. After
// CodeTimeout the command may have taken effect; after CodeBusy or CodeUnavailable it has not.
func (cs *Commands) Send(ctx context.Context, id wire.RoomID, c command.Command) ([]byte, error) {
	free, err := cs.inFlight.Acquire()
	if err != nil {
		return nil, err
	}
	defer free()
	r := cs.table.find(id)
	o := &backendCommand{tell: c}
	if r != nil && c.Keyed {
		o.archive = cs.archives.Acquire(id)
		defer cs.archives.Release(o.archive)
		// The archive has the receipts of earlier instances, and of earlier rooms of this name. The first instance of a
		// room without durability holds all its own, and must work during a store outage.
		holdsAll := !r.durable() && r.claim.Epoch == wire.Epoch(r.claim.Incarnation)
		if !holdsAll || !r.host.Health.Unavailable() {
			err = cs.archives.Load(ctx, o.archive, r.began)
		}
		if err != nil {
			return nil, errNoReceipts(err)
		}
	}
	if err := r.give(ctx, &roomCommand{work: o, once: true}); err != nil {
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

// TicketIssued closes a live room that awaits tickets to everybody else, and returns once that is durable.
func (cs *Commands) TicketIssued(ctx context.Context, id wire.RoomID) error {
	free, err := cs.inFlight.Acquire()
	if err != nil {
		return err
	}
	defer free()
	return Instance{cs.table.find(id)}.Do(ctx, Command{Run: func(now time.Time, l Loop) (Await, error) {
		return Durable(l.Actor().TicketIssued(now)), nil
	}})
}

// MadeBy reports whether the given request created a live room, as long as its receipt is retained. Its callers
// must limit how many calls they have in flight.
func (cs *Commands) MadeBy(ctx context.Context, id wire.RoomID, request wire.Instance) (bool, error) {
	receipt, err := cs.receiptOf(ctx, id, request)
	return receipt != nil, err
}

// MadeWith is like MadeBy, but returns an error if the request created the room with different settings.
func (cs *Commands) MadeWith(ctx context.Context, id wire.RoomID, request wire.Instance, settings []byte) (bool, error) {
	receipt, err := cs.receiptOf(ctx, id, request)
	if receipt != nil && command.Repeat(receipt, settings).Err != nil {
		return false, wire.Refuse(wire.CodeBadRequest, "the key was used with different settings")
	}
	return receipt != nil, err
}

// receiptOf returns the receipt of a request to a live room, or nil.
func (cs *Commands) receiptOf(ctx context.Context, id wire.RoomID, request wire.Instance) (*checkpoint.Receipt, error) {
	var held *checkpoint.Receipt
	err := Instance{cs.table.find(id)}.Do(ctx, Command{Run: func(_ time.Time, l Loop) (Await, error) {
		held = l.Actor().Commands().Receipt(request)
		return Await{}, nil
	}})
	if err != nil {
		return nil, err // the room may still write to held
	}
	if held != nil {
		return held, nil
	}
	archive := cs.archives.Acquire(id)
	defer cs.archives.Release(archive)
	return archive.Find(request)
}

// run passes the command to the handler. The response waits until it is durable.
func (o *backendCommand) run(now time.Time, r *room) (Await, error) {
	r.idle.Use()
	var archived *checkpoint.Receipt
	var err error
	if o.archive != nil {
		archived, err = o.archive.Find(o.tell.ID)
	}
	if err != nil {
		return Await{}, errNoReceipts(err)
	}
	if archived != nil {
		o.told = command.Repeat(archived, o.tell.Data)
		return Await{until: untilAnswered}, nil
	}
	if e := o.refusal(r); e != nil {
		return Await{}, e
	}
	tell := o.tell
	tell.MayRead = !r.readNeedsWrite()
	var kept commit.Promise
	o.told, kept = r.actor.Command(now, tell)
	if r.actor.Failure() != nil {
		return Await{}, nil
	}
	_, _, ended := r.actor.Ended()
	refusedAsClosed := ended && o.told.Err != nil && o.told.Err.Code == wire.CodeNoRoom
	// Without a lease, this instance cannot know that the name has not been reused.
	if refusedAsClosed && r.lingers() && r.isOnlyInstance() {
		o.foundClosed = true
	}
	return Await{until: untilAnswered, kept: kept}, nil
}

// refusal returns an error if the room cannot accept the command now. A repeated command is always accepted.
func (o *backendCommand) refusal(r *room) *wire.Error {
	switch {
	case r.actor.Commands().HasReceipt(o.tell.ID):
		return nil
	case r.save.Paused():
		return ErrWaitsForStore
	case o.archive == nil:
		return nil
	}
	return r.host.archives.Refusal(o.archive, r.actor.Commands().ReceiptsFull())
}

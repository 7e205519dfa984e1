package api

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Host executes admin commands on one room host. Its errors wrap a *wire.Error, whose code classifies the failure.
type Host interface {
	Move(context.Context, MoveOrder) (MoveResult, error)
	Drain(context.Context, DrainOrder) (DrainAnswer, error)
	DrainStatus(context.Context) (DrainStatus, error)
	CancelDrain(context.Context) (DrainStatus, error)
	Rebalance(context.Context, BalanceOrder) (BalanceStatus, error)
	Restart(context.Context, RestartOrder) (RestartState, error)
	RestartState(context.Context) (RestartState, error)
	Confirm(context.Context) (Confirmed, error)

	// Commands for rooms that are live on this host.

	Room(context.Context, RoomOrder) (RoomDetail, error)
	// ShownState returns a room's shared state as all members see it or, if Member is set, as that member does.
	ShownState(context.Context, RoomOrder) (ShownState, error)
	// CloseWithoutCopy is like Data.Close, but cannot be undone. So is CloseStoredWithoutCopy.
	CloseWithoutCopy(context.Context, RoomOrder) error
	// Stop has a room without members unloaded, even if it is a lasting one.
	Stop(context.Context, RoomOrder) error
	Kick(context.Context, RoomOrder) error
	// FailedCalls returns the selected calls. So do RetryCalls, which makes them due, and DiscardCalls.
	FailedCalls(context.Context, CallsOrder) (FailedCalls, error)
	RetryCalls(context.Context, CallsOrder) (FailedCalls, error)
	DiscardCalls(context.Context, CallsOrder) (FailedCalls, error)
	// ForceCalls is like RetryCalls, but the calls run without the fields that the build has no place for.
	ForceCalls(context.Context, CallsOrder) (FailedCalls, error)

	// History lists the room's recent activations on this host.
	History(context.Context, RoomOrder) ([]Activation, error)
	// Expel removes users from all rooms, with a reason per user. It returns the affected rooms once the removal is
	// durable.
	Expel(_ context.Context, reasons map[string]string) ([]wire.RoomID, error)
	// Query evaluates a query over all live rooms of this host.
	Query(context.Context, *query.Query) (*query.Partial, error)

	// Commands for the backend API.

	// Command passes a command to the code of a live room, and returns the response.
	Command(context.Context, CommandOrder) ([]byte, error)
	// Recall looks up in the store the response to a command or to a room creation. Any host can execute it.
	Recall(context.Context, CommandOrder) (Recalled, error)
	// MadeBy reports whether a given request created a live room.
	MadeBy(context.Context, MadeByOrder) (bool, error)
	// TicketIssued closes a live room that the backend has made to those without a ticket.
	TicketIssued(context.Context, RoomOrder) error
	// LiveRooms returns a page of the live rooms, by name. Journaled rooms are listed in their durable state.
	LiveRooms(context.Context, ListOrder) (RoomList, error)

	// Commands for rooms that are not live anywhere. Any host can execute them.

	CloseStoredWithoutCopy(context.Context, RoomOrder) error
	SetAside(context.Context, RoomOrder) (Aside, error)
	PutBack(context.Context, RoomOrder) (Aside, error)
	Asides(context.Context) ([]snapshot.Kept, error)

	// Commands for stored rooms, live or not. Any host can execute them.

	Saved(context.Context, SavedQuery) (SavedPage, error)
	SavedRoom(context.Context, RoomOrder) (SavedDetail, error)
	LastIncarnation(context.Context, RoomOrder) (Incarnation, error)
	RemoveSaved(context.Context, SavedRemoval) (SavedRemoved, error)

	// Loss says which rooms wait for a restore, as far as this host knows.
	Loss(context.Context) (Loss, error)
	// AcceptLoss lets those start, on all hosts.
	AcceptLoss(context.Context) (LossAccepted, error)

	// Forget clears the host's record of a broken room so that it is retried, and reports whether there was one.
	Forget(context.Context, RoomOrder) (bool, error)
}

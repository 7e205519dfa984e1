// Package part says what a feature of a room is to the room.
//
// A part is a state machine without I/O. It gets the room's [env.Env], and whatever else it needs by name. In return the room
// calls it at each point of its life. A part embeds [Base], and implements only the duties that it has.
//
// The room takes care of the rest:
//
//   - What Save stores is in checkpoints, in a journal's results, in deltas, in copies and in migrations. The part only
//     has to report each change to Env.Commit, and to make none while Env.ReadOnly is set.
//   - A deadline that Due returns waits during an outage until the members are back, and a replay fires it at the same
//     point. Deadlines are in Clock.Now. One that is set during an outage is not extended afterwards, as a timer is, so
//     do not let the handler compare it with its own Now.
//   - If the handler panics in a call of call.Caller, the room starts again from the store, and skips that call. If the
//     same method keeps failing, the room skips it until another build runs. Package retry keeps calls that must not be lost.
package part

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Part is a feature of a room. Times are room times.
type Part interface {
	// Needs returns what the part requires of the host.
	Needs() Needs

	// Due returns the part's first deadline that the game can notice, or zero.
	Due() time.Time
	// Fire handles those deadlines up to Clock.Now. It may call the handler while Env.Runs, and is also called if nothing is due.
	Fire()

	// Next returns when the part's own work needs a Tick or a Flush, or zero. That does not wait during an outage.
	Next() time.Time
	// Tick is called before timers and ticks run.
	Tick()
	// Flush ends a batch of events. It may call the handler.
	Flush()
	// Dispatch asks for the outside work that is due.
	Dispatch(Outside)

	// Forget drops what the part holds for a member that has been removed.
	Forget(wire.MemberID)
	// Disconnect is called when the connection w has closed without having a member,
	// or with a nil w when the whole port is gone.
	Disconnect(p stream.Port, w *peer.Who)
	// Close is called when the room closes, while it still has its members.
	Close()

	// MarkJournal is called before the host takes the journal's new entries. It
	// adds one that makes builds without the part reject the journal.
	MarkJournal()
	// MarkCheckpoint is called when a save is made that covers all changes so far.
	MarkCheckpoint()
	// Save adds the part to a checkpoint, with the format that it requires.
	Save(*checkpoint.Body)
	// Restore loads what Save has added. The members are restored, and the handler's state is not.
	Restore(*checkpoint.Body) error
}

// Base is a Part that does nothing.
type Base struct{}

func (Base) Needs() Needs                      { return Needs{} }
func (Base) Due() time.Time                    { return time.Time{} }
func (Base) Fire()                             {}
func (Base) Next() time.Time                   { return time.Time{} }
func (Base) Tick()                             {}
func (Base) Flush()                            {}
func (Base) Dispatch(Outside)                  {}
func (Base) Forget(wire.MemberID)              {}
func (Base) Disconnect(stream.Port, *peer.Who) {}
func (Base) Close()                            {}
func (Base) MarkJournal()                      {}
func (Base) MarkCheckpoint()                   {}
func (Base) Save(*checkpoint.Body)             {}
func (Base) Restore(*checkpoint.Body) error    { return nil }

// Outside does the work that a room cannot do itself. A host implements it. Its
// methods must neither block nor call the room: each result arrives in a later
// event, through Room.Finish.
type Outside interface {
	// RunTask runs an attempt. Its result is a TaskResult.
	RunTask(task.Attempt)
	// Admit runs an application. Its result is an AdmitResult.
	Admit(*admit.Application)
	// Read runs a reading, whose lookups come from this room. It has no Result.
	Read(route.Reading)
	// RequestSeats passes a request to its room's ReserveSeats. Its result is a SeatResult.
	RequestSeats(transfer.SeatRequest)
	// FindTarget finds or creates a room. Its result is a TargetResult.
	FindTarget(transfer.TargetRequest)
	// Send carries a packet to its room, where it is Received. It may be lost.
	Send(*mail.Packet)
}

// Prober is an Outside that can look for a transfer's target without creating a room.
type Prober interface {
	// Probe is like FindTarget, for a request with [transfer.TargetRequest.Probe].
	Probe(transfer.TargetRequest)
}

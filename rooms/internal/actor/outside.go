package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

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

// Dispatch asks o for all work that is due. Call it after each batch of events:
// after Entries, and before Urgent.
func (r *Room) Dispatch(now time.Time, o Outside) {
	if r.passTo(now) && !(journalPart{r}).holdsWork() {
		r.eachPart(usedParts, func(p part) { p.dispatch(o) })
	}
}

// Result is the result of outside work.
type Result interface{ apply(*Room) }

// Finish handles a result.
func (r *Room) Finish(now time.Time, result Result) {
	if r.beginEvent(now) {
		result.apply(r)
	}
}

// TaskResult is the result of Outside.RunTask.
type TaskResult task.Outcome

func (t TaskResult) apply(r *Room) { taskPart{r}.finish(task.Outcome(t)) }

// AdmitResult is the result of Outside.Admit.
type AdmitResult struct {
	Application *admit.Application
	Data        []byte
	Err         error
}

func (a AdmitResult) apply(r *Room) { r.admissions.Finish(a.Application, a.Data, a.Err) }

// SeatResult is the result of Outside.RequestSeats.
type SeatResult struct {
	Request  transfer.SeatRequest
	Response transfer.SeatResponse
	Err      error
}

func (s SeatResult) apply(r *Room) { r.ownTransfers().out.FinishSeats(s.Request, s.Response, s.Err) }

// TargetResult is the result of Outside.FindTarget.
type TargetResult struct {
	Request transfer.TargetRequest
	Room    wire.RoomID
	Err     error

	Incarnation wire.Incarnation // of Room; 0 if unknown
}

func (t TargetResult) apply(r *Room) {
	if t.Incarnation != 0 {
		r.messaging().box.Expect(mail.Address{Room: t.Room, Incarnation: t.Incarnation})
	}
	r.transfers.out.FinishTarget(t.Request, t.Room, t.Err)
}

// Received is the result of another room's Outside.Send.
type Received struct{ Packet *mail.Packet }

func (p Received) apply(r *Room) { r.messaging().box.Handle(p.Packet) }

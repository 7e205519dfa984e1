package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Dispatch asks o for all work that is due. Call it after each batch of events: after the journal's write, and before Urgent.
func (r *Room) Dispatch(now time.Time, o part.Outside) {
	if r.passTo(now) && !r.recovery.HoldsWork() {
		r.eachPart(nil, func(p part.Part) { p.Dispatch(o) })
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

func (t TaskResult) apply(r *Room) { r.tasks.finish(task.Outcome(t)) }

// AdmitResult is the result of Outside.Admit.
type AdmitResult struct {
	Application *admit.Application
	Data        []byte
	Err         error
}

func (a AdmitResult) apply(r *Room) { r.rare.admitting.queue.Finish(a.Application, a.Data, a.Err) }

// SeatResult is the result of Outside.RequestSeats.
type SeatResult struct {
	Request  transfer.SeatRequest
	Response transfer.SeatResponse
	Err      error
}

func (s SeatResult) apply(r *Room) {
	r.ownTravel()
	r.members.Transit.Out.FinishSeats(s.Request, s.Response, s.Err)
}

// TargetResult is the result of Outside.FindTarget.
type TargetResult struct {
	Request transfer.TargetRequest
	Room    wire.RoomID
	Err     error

	Incarnation wire.Incarnation // of Room; 0 if unknown
}

func (t TargetResult) apply(r *Room) {
	if t.Incarnation != 0 {
		r.ownMail().Box().Expect(mail.Address{Room: t.Room, Incarnation: t.Incarnation})
	}
	r.members.Transit.Out.FinishTarget(t.Request, t.Room, t.Err)
}

// Received is the result of another room's Outside.Send.
type Received struct{ Packet *mail.Packet }

func (p Received) apply(r *Room) { r.ownMail().Box().Handle(p.Packet) }

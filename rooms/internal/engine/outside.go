package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/sys/stack"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// dispatch starts the work that the room has asked for.
func (r *room) dispatch(now time.Time) {
	redirects := r.actor.Roster().HasRedirects()
	r.actor.Dispatch(now, (*outside)(r))
	if q, ask := r.actor.Outage().TakeRollCall(); ask {
		r.host.gateways.rollCalls.Ask(q, func(members []rollcall.Member) {
			r.post(event{kind: evRollCall, eventData: &eventData{reports: &members}})
		})
	}
	if r.actor.Mail() != nil {
		if r.messages == nil {
			r.messages = new(exchange.State)
		}
		r.idle.Exchanged(r.view())
		r.reserved.ReleaseTransferred(r.view())
	}
	if r.messages != nil || redirects { // the last lane or redirect may have been released
		r.remind(now)
	}
}

// outside implements part.Outside. Its work runs on other goroutines, and the results arrive through the mailbox.
type outside room

func (o *outside) RunTask(a task.Attempt) {
	o.tasks.Start(o.host.reminders.runner, o.kind.Name, a, o.box)
}

func (o *outside) Admit(app *admit.Application) {
	ctx, cancel := context.WithCancel(o.ctx)
	app.Cancel = cancel
	o.host.gateways.admitter.start(ctx, o.kind.Name, app, func(a actor.AdmitResult) {
		if _, wake := o.box.PutAlways(event{kind: evAdmitted, eventData: &eventData{result: a}}); wake { // one per application
			o.box.Wake()
		}
	})
}

func (o *outside) Read(read route.Reading) {
	ctx, from, deliver := o.ctx, o.id, o.host.LookUp
	o.host.table.running.Go(func() {
		read(ctx, route.Concurrently(func(ctx context.Context, to string, msg, reply any) error {
			stack.Grow()
			return admit.LookUp(ctx, deliver, from, to, msg, reply)
		}))
	})
}

func (o *outside) RequestSeats(q transfer.SeatRequest) {
	o.start(evTransferred, func(ctx context.Context) actor.Result {
		a, err := o.host.transfers.sendTransfer(ctx, o.id, q)
		return actor.SeatResult{Request: q, Response: a, Err: err}
	})
}

func (o *outside) FindTarget(q transfer.TargetRequest) {
	o.start(evTargetFound, func(ctx context.Context) actor.Result {
		at, err := o.host.transfers.findTarget(ctx, q)
		return actor.TargetResult{Request: q, Room: at.Room, Incarnation: at.Incarnation, Err: err}
	})
}

func (o *outside) Probe(q transfer.TargetRequest) { o.FindTarget(q) }

// Send drops the packet if the room may also run elsewhere.
func (o *outside) Send(p *mail.Packet) {
	if (*room)(o).isOnlyInstance() {
		o.host.courier.Send(p)
	}
}

// start runs work in a goroutine, and posts its result.
func (o *outside) start(kind eventKind, work func(context.Context) actor.Result) {
	ctx := o.ctx
	o.host.table.running.Go(func() {
		stack.Grow()
		(*room)(o).post(event{kind: kind, eventData: &eventData{result: work(ctx)}})
	})
}

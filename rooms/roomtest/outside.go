package roomtest

import (
	"context"
	"errors"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// outside implements part.Outside for one instance of a room. Work that involves
// other rooms is scheduled in the world. Room.flush does the rest.
type outside struct {
	rt    *Room
	actor *actor.Room
	tasks []task.Attempt
	seats []transfer.SeatRequest // of a lone room
}

// dispatch takes the work that the room has asked for.
func (rt *Room) dispatch() {
	if rt.outside.actor != rt.actor {
		rt.outside = outside{rt: rt, actor: rt.actor}
	}
	rt.actor.Dispatch(rt.w.now, &rt.outside)
	if rt.actor.Mail().UsesRoom() || rt.Len() > 0 || rt.commands > 0 || len(rt.kind.Names) > 0 {
		rt.unused = false
	}
}

func (o *outside) RunTask(a task.Attempt) { o.tasks = append(o.tasks, a) }

// Admit runs between events, because its lookups may reach any room.
func (o *outside) Admit(app *admit.Application) {
	rt, w, caller := o.rt, o.rt.w, o.actor
	w.after(0, func() {
		w.t.Helper()
		if rt.actor != caller || rt.unloaded {
			return
		}
		data, err := app.Run(w.Context(), w.lookUp)
		if _, panicked := errors.AsType[*panics.Error](err); panicked {
			rt.fail(err)
		}
		caller.Finish(w.now, actor.AdmitResult{Application: app, Data: data, Err: err})
		rt.endEvent()
	})
}

// Read runs between events too, after the world's latency. Its lookups keep their order, so that a run can be repeated.
func (o *outside) Read(read route.Reading) {
	rt, w, caller := o.rt, o.rt.w, o.actor
	w.after(w.net.latency, func() {
		w.t.Helper()
		if rt.actor != caller || rt.unloaded {
			return
		}
		read(context.Background(), func(ctx context.Context, all []route.Lookup) {
			for i, l := range all {
				all[i].Err = admit.LookUp(ctx, w.lookUp, rt.id(), l.To, l.Msg, l.Reply)
			}
		})
	})
}

func (o *outside) RequestSeats(q transfer.SeatRequest) {
	rt := o.rt
	if rt.w.lone() {
		o.seats = append(o.seats, q)
		return
	}
	rt.call(func() actor.Result {
		a, err := rt.w.reserveSeats(rt.id(), q)
		return actor.SeatResult{Request: q, Response: a, Err: err}
	})
}

func (o *outside) FindTarget(q transfer.TargetRequest) {
	rt := o.rt
	rt.call(func() actor.Result {
		target, err := rt.findTarget(q)
		return actor.TargetResult{Request: q, Room: target, Err: err}
	})
}

func (o *outside) Send(p *mail.Packet) { o.rt.w.send(p) }

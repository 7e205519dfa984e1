package engine

import (
	"runtime/pprof"

	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
)

// needsStep handles the timer of a room that has resumed, and reports whether the room has something to do.
func (r *room) needsStep() bool {
	switch action, now, late := r.timer.Resumed(r.box.TakeSignal()); action {
	case mailbox.Nothing:
		return false
	case mailbox.Sleep:
		r.sleep()
		return false
	case mailbox.StepForTimer:
		r.stats.Late(&r.metrics.meter, now, late)
		r.calls.cost.late = late
		r.host.Supervisor.lag.TimerLate(r.id, &r.status, &r.calls.lag, now, late)
	}
	return true
}

// sleep frees what only a step needs.
func (r *room) sleep() {
	r.in.batch, r.in.handled, r.in.internal, r.calls.labels = eventBatch{}, 0, nil, nil
	r.out.Shrink()
	r.box.Shrink()
	r.members.Sleep(r.actor)
}

// awake precedes a step. It undoes sleep, and makes CPU profiles attribute the goroutine, and those that it starts, to the room.
func (r *room) awake() {
	if r.calls.labels == nil {
		r.calls.labels = pprof.WithLabels(r.ctx, pprof.Labels("kind", r.kind.Name, "room", string(r.id)))
		r.members.Wake()
	}
	pprof.SetGoroutineLabels(r.calls.labels)
}

// kill ends the instance, even if it is asleep.
func (r *room) kill(why error) {
	r.cancel(why)
	r.box.Wake()
}

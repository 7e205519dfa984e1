package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/engine/tickphase"
)

// This file saves wake-ups and link writes for rooms that tick often. Such a room moves its ticks to the phase that the
// host's planner chooses, and tells gateways by when it needs its inputs.
//
// A journaled room keeps its phase, on which a replay relies. If it is busy, it records all inputs of a tick in one write.

const (
	// tickOnlyAfter is how long a room must have produced output only on ticks before inputs stop waking it.
	tickOnlyAfter = 10 * time.Second
	planEvery     = time.Second // must be well below peer.DeadlineLife
	// memberCost is the estimated time that a gateway takes to write a tick's output to one client.
	memberCost = 10 * time.Microsecond
	// slewShare limits how fast a room changes its phase: by this fraction of the interval per tick.
	slewShare = 50
	// The smallest mailbox that takes the largest batches of inputs from a few gateways.
	minBatchEvents, minBatchBytes = 2048, 256 << 10
	// busyInputs is the number of inputs per tick from which they wait in a journaled room. The tick's output then waits
	// for the store, which with fewer inputs it rarely does.
	busyInputs = 8
)

// pacing is the state of a room whose ticks are frequent. The room's loop owns it.
type pacing struct {
	seat       tickphase.Seat
	inputsWait bool      // as last passed to letInputsWait
	answeredAt time.Time // when an input last produced output immediately

	ran       uint64        // the room's tick count after the previous step
	spent     time.Duration // in the steps that ticked since plannedAt
	ticks     int           // in those steps
	plannedAt time.Time
	inputs    uint64 // the room's input count at that time

	offset, target time.Duration // from the room's own schedule
	light          bool          // the room is cheap enough to share a phase
	busy           bool          // it has had busyInputs per tick
	batches        bool          // deadlines were last sent, rather than withdrawn
}

// pace is called in each step, before its output is sent. began is the time at which the step started.
func (r *room) pace(began time.Time) {
	if !r.actor.Paced() {
		if r.pacing != nil {
			r.letInputsWait(false)
			r.sendDeadlines(began, false)
			r.endPacing()
			r.pacing = nil
		}
		return
	}
	if r.pacing == nil {
		r.pacing = &pacing{ran: r.actor.TicksRun(), plannedAt: began, inputs: r.stats.inputs}
	}
	p, ran := r.pacing, r.actor.TicksRun()
	if r.in.answered {
		r.in.answered, p.answeredAt = false, began
	}
	planned := false
	if n := int(ran - p.ran); n > 0 {
		p.ran, p.ticks = ran, p.ticks+n
		p.spent += min(time.Since(began), time.Duration(n)*2*tickphase.Limit) // one stall must not separate the rooms
		if planned = began.Sub(p.plannedAt) >= planEvery; planned {
			r.plan(began)
		}
		if _, every := r.actor.NextTick(); p.offset != p.target {
			shift := min(max(p.target-p.offset, -every/slewShare), every/slewShare)
			r.actor.ShiftTicks(shift)
			p.offset += shift
		}
	}
	worthWaiting := p.busy || !r.kind.Durability.Journaled()
	r.letInputsWait(worthWaiting && began.Sub(p.answeredAt) > tickOnlyAfter)
	inPhase := p.offset == p.target
	takesBatches := r.box.maxInputs >= minBatchEvents && r.box.maxBytes >= minBatchBytes
	readInTime := r.gatewayCost() <= tickphase.Budget // a gateway has only peer.DeadlineLead to read a batch
	batches := p.inputsWait && inPhase && takesBatches && readInTime
	if planned || batches != p.batches {
		p.batches = batches
		r.sendDeadlines(began, batches)
	}
}

// NextSharedTick returns the time of the next tick if the room shares a phase and has ticked in this step, or zero.
func (r *room) NextSharedTick() time.Time {
	if p := r.pacing; p == nil || !p.light || p.ran == r.actor.TicksRun() {
		return time.Time{}
	}
	due, _ := r.actor.NextTick()
	return due
}

// letInputsWait sets whether inputs are left in the mailbox until the next tick. That is unobservable in a room that sends
// only on ticks, and waking it would cost more than handling them.
func (r *room) letInputsWait(wait bool) {
	if wait != r.pacing.inputsWait {
		r.pacing.inputsWait = wait
		r.box.letInputsWait(wait)
	}
}

// leavesInputs reports whether a step leaves the mailbox to the next tick. Each response of the store wakes a journaled
// room. If it handled the inputs that have arrived meanwhile, it would write again, and so on without end.
func (r *room) leavesInputs(now time.Time) bool {
	if r.pacing == nil || !r.save.HasJournal() || !r.actor.Paced() || r.in.resends != nil {
		return false
	}
	due, _ := r.actor.NextTick()
	return now.Before(due) && r.box.canWait()
}

// gatewayCost estimates how long gateways take for the room's clients in each tick.
func (r *room) gatewayCost() time.Duration {
	return memberCost * time.Duration(1+r.actor.Len()+r.actor.Spectators())
}

// plan reports the room's cost to the planner, and takes the phase that it chooses.
func (r *room) plan(now time.Time) {
	p := r.pacing
	if !r.kind.Durability.Journaled() {
		cost := p.spent/time.Duration(p.ticks) + r.gatewayCost()
		due, every := r.actor.NextTick()
		p.target, p.light = r.host.table.phases.Place(&p.seat, due, every, cost), cost <= tickphase.Budget
	}
	p.busy = r.stats.inputs-p.inputs >= busyInputs*uint64(p.ticks)
	p.spent, p.ticks, p.plannedAt, p.inputs = 0, 0, now, r.stats.inputs
}

// sendDeadlines tells the room's gateways when it needs its inputs or, if on is false, that it needs them immediately.
func (r *room) sendDeadlines(now time.Time, on bool) {
	for port := range r.ports {
		d := peer.Deadline{Handle: port.handle, Epoch: r.claim.Epoch}
		if l, ok := port.link.(*line); ok && on {
			due, every := r.actor.NextTick()
			if at, ok := l.clock.sendBy(now, due); ok {
				d.At, d.Every = at, every
			}
		}
		if d.Every > 0 || port.batches {
			var body [24]byte
			port.Send(peer.KindDeadline, d.Append(body[:0]), nil)
		}
		port.batches = d.Every > 0
	}
}

// endPacing frees the room's phase.
func (r *room) endPacing() {
	if r.pacing != nil {
		r.host.table.phases.Leave(&r.pacing.seat)
	}
}

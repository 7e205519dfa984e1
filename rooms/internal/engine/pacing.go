package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/engine/pacing"
)

// This file connects a room that ticks often to package pacing.

// pace is called in each step, before its output is sent. began is the time at which the step started.
func (r *room) pace(began time.Time) {
	phases := &r.host.table.phases
	if !r.actor.Lifetime().Paced() {
		if r.pacing != nil {
			if r.pacing.InputsWait() {
				r.box.LetInputsWait(false)
			}
			r.sendDeadlines(began, false)
			r.pacing.Leave(phases)
			r.pacing = nil
		}
		return
	}
	s := pacing.Step{
		Began: began, Answered: r.in.answered, Ticks: r.actor.Ticks().Ran(), Inputs: r.stats.Inputs,
		Clients: r.actor.Roster().Len() + r.actor.Roster().Out.Feed.Len(), Journaled: r.save.HasJournal(),
	}
	s.MailboxInputs, s.MailboxBytes = r.box.Limits()
	r.in.answered = false
	if r.pacing == nil {
		r.pacing = pacing.New(began, s.Ticks, s.Inputs)
	}
	if r.pacing.HasTicked(s.Ticks) {
		s.Took = time.Since(began)
		s.NextTick, s.Every = r.actor.NextTick()
	}
	d := r.pacing.Next(phases, &s)
	if d.Shift != 0 {
		r.actor.Ticks().Shift(d.Shift)
	}
	if d.SetsWait {
		r.box.LetInputsWait(r.pacing.InputsWait())
	}
	if d.Announces {
		r.sendDeadlines(began, d.Batches)
	}
}

// NextSharedTick implements save.Owner.
func (r *room) NextSharedTick() time.Time {
	if !r.pacing.SharesPhase() || !r.pacing.HasTicked(r.actor.Ticks().Ran()) {
		return time.Time{}
	}
	due, _ := r.actor.NextTick()
	return due
}

// leavesInputs reports whether a step leaves the mailbox to the next tick. Each response of the store wakes a journaled
// room. If it handled the inputs that have arrived meanwhile, it would write again, and so on without end.
func (r *room) leavesInputs(now time.Time) bool {
	if r.pacing == nil || !r.save.HasJournal() || !r.actor.Lifetime().Paced() || !r.in.resends.Next().IsZero() {
		return false
	}
	due, _ := r.actor.NextTick()
	return now.Before(due) && r.box.CanWait()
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

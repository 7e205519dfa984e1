package pacing

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/tickphase"
)

const every = 20 * time.Millisecond

// ticker is a room that takes a step for each tick.
type ticker struct {
	*Pacer
	step   Step
	inputs uint64 // per tick
}

func newTicker(first time.Time) *ticker {
	return &ticker{Pacer: New(first, 0, 0), step: Step{NextTick: first, Every: every, MailboxInputs: minBatchEvents, MailboxBytes: minBatchBytes}}
}

// run ticks for the given time, and returns the last decision.
func (r *ticker) run(phases *tickphase.Planner, d time.Duration) (last Decision) {
	for range d / every {
		s := &r.step
		s.Began, s.NextTick, s.Ticks, s.Inputs = s.NextTick, s.NextTick.Add(every), s.Ticks+1, s.Inputs+r.inputs
		last = r.Next(phases, s)
		s.NextTick, s.Answered = s.NextTick.Add(last.Shift), false
	}
	return last
}

func TestAnswerEndsTheWaitOfInputs(t *testing.T) {
	var phases tickphase.Planner
	r := newTicker(time.Now())
	if d := r.run(&phases, 3*time.Second); !d.Batches {
		t.Errorf("a room that only ticks: %+v", d)
	}
	r.step.Answered = true
	if d := r.run(&phases, every); d != (Decision{SetsWait: true, Announces: true}) {
		t.Errorf("after an answer: %+v", d)
	}
	if r.run(&phases, TickOnlyAfter-time.Second).Batches || !r.run(&phases, 2*time.Second).Batches {
		t.Error("inputs wait again too early, or never")
	}
}

func TestRoomsShareAPhaseUnlessJournaled(t *testing.T) {
	for _, journaled := range []bool{false, true} {
		var phases tickphase.Planner
		now := time.Now()
		a, b := newTicker(now), newTicker(now.Add(every/2))
		b.step.Journaled = journaled
		a.run(&phases, 5*time.Second)
		b.run(&phases, 5*time.Second)
		if apart := b.step.NextTick.Sub(a.step.NextTick) % every; (apart == 0) == journaled || b.SharesPhase() == journaled {
			t.Errorf("journaled: %t; the ticks are %v apart", journaled, apart)
		}
	}
}

func TestInputsOfAJournaledRoomWaitOnlyIfItIsBusy(t *testing.T) {
	for inputs, want := range map[uint64]bool{busyInputs - 1: false, busyInputs: true} {
		r := newTicker(time.Now())
		r.step.Journaled, r.inputs = true, inputs
		r.run(nil, 3*time.Second)
		if r.InputsWait() != want {
			t.Errorf("with %d inputs per tick, they wait: %t", inputs, !want)
		}
	}
}

// Package pacing saves wake-ups and link writes for rooms that tick often. Such a room moves its ticks to the phase that the
// host's planner chooses, lets its inputs wait for the next tick, and tells gateways by when it needs them.
//
// These invariants hold:
//
//  1. Inputs wait only in a room that has long produced output only on ticks, where that is unobservable.
//  2. A journaled room keeps its phase, on which a replay relies. If it is busy, it records all inputs of a tick in one write.
//  3. Gateways hold inputs back only while those would wait anyway, and the room's phase is settled.
package pacing

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/tickphase"
)

const (
	// TickOnlyAfter is how long a room must have produced output only on ticks before inputs stop waking it.
	TickOnlyAfter = 10 * time.Second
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

// Pacer paces one room. It has no clock and does no I/O. The room's loop owns it.
type Pacer struct {
	seat       tickphase.Seat
	inputsWait bool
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

// New returns the pacer of a room that has had so many ticks and inputs.
func New(now time.Time, ticks, inputs uint64) *Pacer {
	return &Pacer{ran: ticks, plannedAt: now, inputs: inputs}
}

// Step describes a room at the end of a step.
type Step struct {
	Began time.Time
	// Answered means that an input has produced output immediately.
	Answered bool

	Ticks, Inputs uint64 // so far
	Clients       int    // members and spectators

	// Needed only if the room has ticked.
	Took     time.Duration
	NextTick time.Time
	Every    time.Duration // between ticks

	Journaled                   bool
	MailboxInputs, MailboxBytes int // its limits
}

// Decision is what the room must do before it sends its output.
type Decision struct {
	// Shift is by how much it moves its ticks.
	Shift time.Duration
	// SetsWait means that [Pacer.InputsWait] has changed.
	SetsWait bool
	// Announces means that the gateways must get new deadlines, or have them withdrawn unless Batches is set.
	Announces, Batches bool
}

// HasTicked reports whether a room with the given tick count has ticked since the last call of Next.
func (p *Pacer) HasTicked(ticks uint64) bool { return ticks != p.ran }

// Next is called in each step.
func (p *Pacer) Next(phases *tickphase.Planner, s *Step) (d Decision) {
	if s.Answered {
		p.answeredAt = s.Began
	}
	gatewayCost := memberCost * time.Duration(1+s.Clients) // for each tick
	if n := int(s.Ticks - p.ran); n > 0 {
		p.ran, p.ticks = s.Ticks, p.ticks+n
		p.spent += min(s.Took, time.Duration(n)*2*tickphase.Limit) // one stall must not separate the rooms
		if s.Began.Sub(p.plannedAt) >= planEvery {
			p.plan(phases, s, gatewayCost)
			d.Announces = true
		}
		if p.offset != p.target {
			d.Shift = min(max(p.target-p.offset, -s.Every/slewShare), s.Every/slewShare)
			p.offset += d.Shift
		}
	}
	worthWaiting := p.busy || !s.Journaled
	wait := worthWaiting && s.Began.Sub(p.answeredAt) > TickOnlyAfter
	d.SetsWait, p.inputsWait = wait != p.inputsWait, wait

	inPhase := p.offset == p.target
	takesBatches := s.MailboxInputs >= minBatchEvents && s.MailboxBytes >= minBatchBytes
	readInTime := gatewayCost <= tickphase.Budget // a gateway has only peer.DeadlineLead to read a batch
	d.Batches = wait && inPhase && takesBatches && readInTime
	d.Announces, p.batches = d.Announces || d.Batches != p.batches, d.Batches
	return d
}

// plan reports the room's cost to the planner, and takes the phase that it chooses.
func (p *Pacer) plan(phases *tickphase.Planner, s *Step, gatewayCost time.Duration) {
	if !s.Journaled {
		cost := p.spent/time.Duration(p.ticks) + gatewayCost
		p.target, p.light = phases.Place(&p.seat, s.NextTick, s.Every, cost), cost <= tickphase.Budget
	}
	p.busy = s.Inputs-p.inputs >= busyInputs*uint64(p.ticks)
	p.spent, p.ticks, p.plannedAt, p.inputs = 0, 0, s.Began, s.Inputs
}

// InputsWait reports whether inputs are left in the mailbox until the next tick. Waking the room would cost more than
// handling them.
func (p *Pacer) InputsWait() bool { return p.inputsWait }

// SharesPhase reports whether the room ticks together with others. p may be nil.
func (p *Pacer) SharesPhase() bool { return p != nil && p.light }

// Leave frees the room's phase. p may be nil.
func (p *Pacer) Leave(phases *tickphase.Planner) {
	if p != nil {
		phases.Leave(&p.seat)
	}
}

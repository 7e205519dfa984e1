package bot

import (
	"time"

	"github.com/limpet-games/limpet/client/bot/internal/meter"
	"github.com/limpet-games/limpet/wire"
)

const (
	minSilence = time.Second     // shorter waits count as latency only
	stuckAfter = 3 * time.Second // a bot that has waited this long when the test ends fails the test
)

// silence measures how long a bot waits for the cluster without progress: for its inputs to be applied, for a state
// that the room has produced, for a room that the gateway has lost, or to rejoin. An idle room does not count as
// silent.
type silence struct {
	full          bool      // the last join has had to wait for a place
	since         time.Time // zero while the bot is not waiting
	heard         time.Time // when the room last sent anything
	sent, applied wire.Input
	joining       bool
}

// expect records the start of a wait, unless the bot is already waiting.
func (s *silence) expect(now time.Time) {
	if s.since.IsZero() {
		s.since = now
	}
}

// overdue records a late state. The wait started when the state was produced, or at the room's last message if that is
// later. For a bot that only reacts to states, this is the only sign that its gateway hung.
func (s *silence) overdue(now time.Time, late time.Duration) {
	if late = min(late, now.Sub(s.heard)); late >= minSilence {
		s.expect(now.Add(-late))
	}
}

// hear records a frame from the room, with the last applied input if the frame has it. It returns the length of the
// wait that the frame ends, or 0.
func (s *silence) hear(now time.Time, applied wire.Input) time.Duration {
	s.heard = now
	progress := applied > s.applied
	s.applied = max(s.applied, applied)
	pending := s.sent > s.applied
	if s.joining || pending && !progress {
		return 0
	}
	waited := s.waited(now)
	if s.since = (time.Time{}); pending {
		s.since = now
	}
	return waited
}

// waited returns how long the bot has been waiting, or 0.
func (s *silence) waited(now time.Time) time.Duration {
	if s.since.IsZero() {
		return 0
	}
	return now.Sub(s.since)
}

// The methods below keep the bot's statistics. They acquire p.mu.

// beginJoin records a join attempt. Bots that have never joined are counted separately.
func (p *player) beginJoin(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.silence.joining = true
	if p.gotIn {
		p.silence.expect(now)
	}
}

// endJoin records that the bot has joined a room.
func (p *player) endJoin(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gotIn, p.silence.joining = true, false
	p.tally.silent(p.silence.hear(now, 0))
}

// endMatch counts the inputs that a room never acknowledged. A room that closed, or that confirmed the bot's leave, has
// none. If the bot left at stopped and has received nothing since, the room counts as silent since its last frame.
func (p *player) endMatch(stopped, now time.Time, confirmed, left bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if left && !confirmed && !p.silence.heard.After(stopped) {
		p.silence.expect(p.silence.heard)
	}
	if confirmed { // the event may still be to come
		p.meter.Left(now)
	}
	for _, waited := range p.meter.Abandon(now) {
		if waited >= minSilence {
			p.tally.measured(meter.Input, waited)
			p.tally.unanswered()
		}
	}
	if waited := now.Sub(p.asked); !p.asked.IsZero() && waited >= minSilence {
		p.tally.responded(waited)
		if !confirmed {
			p.tally.unanswered()
		}
	}
	p.asked = time.Time{}
}

// sweep completes the overdue measurements of all the bot's memberships, and reports whether any has been waiting for
// at least minSilence.
func (p *player) sweep(now time.Time) (waits bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.meter.Sweep(now)
	for _, other := range p.others {
		waits = other.sweep(now) || waits
	}
	return waits || p.silence.waited(now) >= minSilence
}

// inherit continues the wait of a membership from Join, which has ended. p.mu must be held.
func (p *player) inherit(other *player, now time.Time) {
	other.mu.Lock()
	defer other.mu.Unlock()
	if other.silence.waited(now) > p.silence.waited(now) {
		p.silence.since = other.silence.since
	}
}

// finish records the bot's state at the end of the test. tried is how long it has been running.
func (p *player) finish(now time.Time, tried time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	waited := p.silence.waited(now)
	p.tally.silent(waited)
	if p.silence.full {
		p.refusal = errFull
	}
	p.tally.finished(waited >= stuckAfter, !p.gotIn && tried >= stuckAfter, p.refusal)
}

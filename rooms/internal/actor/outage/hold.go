package outage

import (
	"encoding/binary"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/wire"
)

// pausedSince returns the hold for an outage from since until now. seen is the last time that the handler may have seen.
func (p *Part) pausedSince(since, seen, now time.Time) clock.Hold {
	h := p.stopClock(since, seen)
	if p.env.Ticks.On && now.Sub(h.Since.Time()) <= maxPlaybackLag {
		h.Limit = deadline.InstantOf(seen)
	}
	if p.env.Clock.Paused() { // the previous outage is not over
		h.Since, h.Limit = h.Since.Earlier(p.env.Clock.Hold.Since), h.Limit.Earlier(p.env.Clock.Hold.Limit)
	}
	if !p.calls.Recovers() && now.Sub(h.Limit.Time()) > clock.MaxLag {
		h.Limit = 0
	}
	return h
}

// stopClock returns a hold whose Limit is as late as the rules allow. Resent inputs must not find that a deadline has passed,
// so Now stops before the first timer.
func (p *Part) stopClock(since, seen time.Time) clock.Hold {
	h := clock.Hold{Phase: clock.Paused, Since: deadline.InstantOf(deadline.NotBefore(since, seen))}
	if !p.room.Due().IsZero() {
		due := deadline.Instant(p.room.Due().UnixNano())
		h.Limit = max(due-deadline.Instant(time.Millisecond), deadline.InstantOf(seen)) // games may compare milliseconds
		if h.Since < due {
			h.Limit = max(h.Limit, h.Since)
		}
	}
	if p.calls.Recovers() {
		h.Limit = h.Limit.Earlier(h.Since)
	}
	return h
}

// raiseHold makes the room hold back at least what the given phase does.
func (p *Part) raiseHold(to clock.Phase) {
	switch {
	case to <= p.env.Clock.Hold.Phase:
	case to == clock.Paused:
		p.setHold(p.pausedSince(p.env.Clock.Wall, p.env.Clock.Now, p.env.Clock.Wall), false)
	default:
		p.setHold(clock.Hold{Phase: to}, false)
	}
}

// EndRest lets the ticks of a room that has rested go on, without a dt that includes the rest.
func (p *Part) EndRest() {
	if p.env.Ticks.On && p.state == nil {
		p.setHold(clock.Hold{}, true)
	}
}

// setHold records a change of the hold, and applies it. omitsTicks is for the end of a pause or a rest, which no dt includes.
func (p *Part) setHold(h clock.Hold, omitsTicks bool) {
	data := binary.BigEndian.AppendUint64([]byte{byte(h.Phase)}, uint64(h.Since))
	p.env.Record(journal.Entry{Kind: journal.Hold, Flag: omitsTicks, Data: binary.BigEndian.AppendUint64(data, uint64(h.Limit))})
	p.applyHold(h, omitsTicks)
}

// ReplayHold replays a journal.Hold.
func (p *Part) ReplayHold(e *journal.Entry) error {
	in := wire.NewReader(e.Data)
	h := clock.Hold{Phase: clock.Phase(in.U8("phase")), Since: deadline.Instant(in.U64("since")), Limit: deadline.Instant(in.U64("limit"))}
	if err := in.Err(); err != nil {
		return err
	}
	p.applyHold(h, e.Flag)
	return p.env.Failure
}

func (p *Part) applyHold(h clock.Hold, omitsTicks bool) {
	e, s, was := p.env, p.ownState(), p.env.Clock.Hold
	e.Clock.Hold = h
	switch {
	case h.Phase == clock.Running:
		if s.saved {
			e.Commit.Changed()
		}
		if p.calls.HasCooldowns() && !e.Kind.Durability.Journaled() {
			e.Commit.Unjournaled() // or frequent panics would undo the resent inputs forever
		}
		p.Reset()
		if omitsTicks {
			e.Ticks.Omit(e.Clock.Now)
		}
	case h.Phase == clock.Paused: // a recovery must not run the ticks that are held
		e.Ticks.Reserved = e.Ticks.Count
	case was.Phase == clock.Paused:
		p.endPause(was, omitsTicks)
	}
}

// endPause accounts for the time that the room has lost.
func (p *Part) endPause(was clock.Hold, omitsTicks bool) {
	now := p.env.Clock.Now
	down := max(0, now.Sub(was.Since.Time()))
	p.members.MoveGraces(func(since time.Time) time.Time { // nobody could reconnect
		if since.Before(now) {
			return deadline.Earlier(since.Add(down), now)
		}
		return since
	})
	p.timers.EndPause()
	if omitsTicks {
		p.env.Ticks.Omit(now)
	}
	p.calls.Recovered(was.Since.Earlier(was.Limit))
}

// pulseEvery is how often a quiet room stores its time if its handler is a Recoverer. The next instance has no other way
// to tell an outage from a player's long thought.
const pulseEvery = time.Second

// NextPulse returns when the room must store its time, or zero.
func (p *Part) NextPulse() time.Time {
	switch {
	case !p.pulses, p.env.Clock.Paused():
		return time.Time{}
	case p.members.Connected() == 0 && p.room.Due().IsZero():
		return time.Time{}
	case p.env.Commit.Journaling():
		return p.env.Clock.Now.Add(pulseEvery)
	}
	return time.Unix(0, int64(p.pulsedAt)).Add(pulseEvery)
}

// Pulse stores the room's time if that is due.
func (p *Part) Pulse() {
	if at := p.NextPulse(); at.IsZero() || at.After(p.env.Clock.Wall) || !p.env.Runs() {
		return
	}
	p.pulsedAt = deadline.InstantOf(p.env.Clock.Wall)
	p.env.Record(journal.Entry{Kind: journal.Pulse})
	p.env.Commit.Changed()
}

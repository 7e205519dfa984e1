package outage

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/wire"
)

// In an action game, inputs set keys and ticks act on them. So a room ends a pause with a playback, which runs the
// missed ticks at once, with each held input in its place. It has two stages:
//
//  1. The rerun repeats what members had seen and a rewind has undone, at its original times and with its timers. The room
//     is then where a journal would have brought it.
//  2. The catch-up runs the first ticks of the outage itself, as far as unseenTime says, and then handles the remaining
//     inputs. The room is still paused, so timers wait, and Now stops where it does in any pause.
//
// Invariant: Now never decreases. Until the playback, it therefore stays at the last time that the handler has seen.

const (
	// maxRerun limits the first stage, because clients have a say in what they have seen.
	maxRerun = 10 * time.Second
	// maxUnseenTime limits the second stage. What a player does that early is still a reaction to what she has seen.
	maxUnseenTime = 500 * time.Millisecond
	// maxPlaybackLag is the longest outage after which Now waits for the playback. Newcomers see it meanwhile.
	maxPlaybackLag = time.Minute
)

// Rewind is what a room knows about the time that a crash has undone. It is zero unless the room has yet to rerun that.
type Rewind struct {
	epoch    wire.Epoch       // of the instance that has made the checkpoint
	nextTick deadline.Instant // of the checkpoint
	to       time.Time        // the time of the checkpoint
	shown    time.Time        // members have seen the room run until then
}

// Rewind returns what a room had yet to rerun when it panicked, for the Start of the next instance. Its members cannot
// tell that instance, because they have seen the rewound state since.
func (p *Part) Rewind() Rewind {
	if p.state == nil {
		return Rewind{}
	}
	return p.state.rewind
}

// preparePlayback gives a room that starts paused from a checkpoint of the time at the ticks that it had then.
func (p *Part) preparePlayback(from *Start, at time.Time) {
	due := from.Presence.NextTick.Time()
	if !p.env.Ticks.On || due.IsZero() || p.env.Origin.Migrated() {
		return
	}
	p.env.Ticks.Due = deadline.Earlier(due, p.env.Clock.Now.Add(p.env.Ticks.Every))
	wasPaused := from.Presence.Hold.Phase == clock.Paused // so an earlier outage continues
	switch {
	case p.env.Origin != env.Rewound, p.env.Commit.Journaling():
	case from.Rewind.nextTick == deadline.InstantOf(due):
		p.state.rewind = from.Rewind
	case !wasPaused:
		p.state.rewind = Rewind{p.env.Base.Epoch, deadline.InstantOf(due), at, deadline.NotBefore(from.DownSince, at)}
	}
}

// noteShown records when a returning member has got its last shared state or message. One from a later instance than the
// checkpoint's follows an outage, which must not count as play.
func (p *Part) noteShown(a *peer.Attach) {
	w := &p.state.rewind
	if w.to.IsZero() {
		return
	}
	limit := deadline.Earlier(w.to.Add(maxRerun), p.env.Clock.Wall)
	if a.State.Version != 0 && a.State.StateEpoch == w.epoch {
		ms := min(a.State.Version+1, wire.Version(limit.UnixMilli())) // a version is truncated
		w.shown = deadline.NotBefore(w.shown, time.UnixMilli(int64(ms)))
	}
	if a.Silence > 0 && a.At.Epoch == w.epoch {
		w.shown = deadline.NotBefore(w.shown, deadline.Earlier(p.env.Clock.Wall.Add(-a.Silence), limit))
	}
}

// playBack handles the held inputs of a paused room between its missed ticks. allBack reports whether no member's inputs
// are missing.
func (p *Part) playBack(held []backlog.Held, allBack bool) {
	o := p.state
	undone, lastTick := o.rewind, p.env.Ticks.Due.Add(-p.env.Ticks.Every)
	timesAreUnknown := !o.inputs.Reported() && slices.ContainsFunc(held, func(h backlog.Held) bool { return h.At.IsZero() })
	nobodyIsBack := len(p.members.Out.Followers()) == p.members.Connected()
	if timesAreUnknown || nobodyIsBack || p.env.Ticks.Slow() {
		p.pausedClock().set(p.env.Clock.Wall)
		p.handleHeld(held)
		return
	}
	since := deadline.NotBefore(deadline.NotBefore(undone.shown, lastTick), deadline.Earlier(p.env.Clock.Hold.Since.Time(), p.env.Ticks.Due))
	end := since.Add(p.unseenTime(held, since))
	p.members.Out.BeginBurst()
	if p.env.Clock.Hold.Limit != 0 && p.env.Clock.Hold.Limit < deadline.InstantOf(undone.shown) {
		held = p.rerun(held, undone.shown, allBack)
	}
	p.catchUp(held, end)
	p.members.Out.EndBurst()
}

// unseenTime returns for how much of the outage since the given time ticks run, although nobody has seen them.
func (p *Part) unseenTime(held []backlog.Held, since time.Time) time.Duration {
	down := max(0, p.env.Clock.Wall.Sub(since))
	hasInputs := len(held) > 0 && held[len(held)-1].At.After(since)
	switch {
	case p.calls.Recovers(): // the game decides how to go on
		return 0
	case down > maxUnseenTime && !hasInputs: // the ticks would neither hide the pause, nor put an input in its place
		return 0
	}
	return min(down, maxUnseenTime)
}

// inputIsNext reports whether the first of held precedes the next tick.
func (p *Part) inputIsNext(held []backlog.Held) bool {
	return len(held) > 0 && held[0].At.Before(p.env.Ticks.Due)
}

// rerun sets the clock back, and lets the room run until the given time. It returns the remaining inputs. Unless
// withTimers is set, it stops before the first timer. The room is not journaling.
func (p *Part) rerun(held []backlog.Held, until time.Time, withTimers bool) []backlog.Held {
	paused, wall := p.env.Clock.Hold, p.env.Clock.Wall
	p.env.Clock.Hold, p.env.Clock.Now = clock.Hold{}, paused.Limit.Time()
	for p.env.Runs() {
		isInput := p.inputIsNext(held)
		at, isOver := p.env.Ticks.Due, p.env.Ticks.Due.After(until)
		if isInput {
			at, isOver = held[0].At, !held[0].At.Before(until)
		}
		at = deadline.NotBefore(at, p.env.Clock.Now)
		reachesTimer := !p.room.Due().IsZero() && p.room.Due().UnixNano() <= at.UnixNano()
		if isOver || (reachesTimer && !withTimers) {
			break
		}
		p.env.Clock.Now, p.env.Clock.Wall = at, at
		if isInput {
			p.handleHeld(held[:1])
			held = held[1:]
		} else {
			p.room.RunTick(false)
		}
	}
	paused.Since, paused.Limit = max(paused.Since, deadline.InstantOf(p.env.Clock.Now)), deadline.InstantOf(p.env.Clock.Now)
	p.env.Clock.Hold, p.env.Clock.Now, p.env.Clock.Wall = paused, wall, wall
	return held
}

// catchUp runs the ticks up to end, with the held inputs between and after them. To the handler, end is the present.
func (p *Part) catchUp(held []backlog.Held, end time.Time) {
	paused, omitted := p.pausedClock(), p.env.Clock.Wall.Sub(end)
	for p.env.Runs() {
		ticksAreOver := p.env.Ticks.Due.After(end)
		switch {
		case p.inputIsNext(held), ticksAreOver && len(held) > 0:
			h := &held[0]
			held = held[1:]
			if h.View != 0 { // it lies as far before Now as it did before its sending
				h.View += wire.Version(p.env.Clock.Wall.Sub(h.Sent).Milliseconds())
			}
			paused.set(deadline.Earlier(h.At.Add(omitted), p.env.Clock.Wall))
			p.handleLate(&h.Input, h.Sent)
		case ticksAreOver:
			paused.set(p.env.Clock.Wall)
			return
		case p.env.Commit.Journaling():
			paused.set(p.env.Ticks.Due.Add(omitted))
			p.room.RunTick(true)
		default:
			paused.set(p.env.Ticks.Due.Add(omitted))
			p.room.RunTick(false)
		}
	}
}

// pausedClock advances the Now of a paused room, but not beyond the limit of a room without a playback.
type pausedClock struct {
	p     *Part
	limit deadline.Instant // 0 if there is none
}

func (p *Part) pausedClock() pausedClock {
	return pausedClock{p, p.stopClock(p.env.Clock.Hold.Since.Time(), p.env.Clock.Hold.Limit.Time()).Limit}
}

func (c pausedClock) set(now time.Time) {
	h := c.p.env.Clock.Hold
	if h.Limit == 0 || now.Before(h.Limit.Time()) { // the handler may have seen a later time
		return
	}
	if to := c.limit.Earlier(deadline.InstantOf(now)); to > h.Limit {
		h.Limit = to
		c.p.setHold(h, false)
	}
}

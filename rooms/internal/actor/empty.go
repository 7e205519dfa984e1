package actor

import (
	"math"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file is about rooms without members.
//
// An empty room runs for its EmptyAfter. Then it rests: ticks and timers wait, so that its messages and tasks come to an
// end, and the host can unload it.
//
// A lasting room is one whose EmptyAfter is too long to be cut short by a crash or a deploy. It stores when it ends, and
// until then requires a reminder, by which a host starts it again.

const (
	// offerWait is how long a room waits for the offer of the transfer that created it.
	offerWait = 10 * time.Second
	// lastingFrom is the EmptyAfter above which a room with ticks is lasting.
	lastingFrom = 5 * time.Minute
	// lastStay is the part of a lasting room's EmptyAfter that is left to the host. It is also how long the room runs
	// when a message or a command loads it afterwards.
	lastStay = 30 * time.Second
	// endless is the EmptyAfter from which its end would overflow an instant.
	endless = 100 * 365 * 24 * time.Hour
)

// Special values of Room.runsUntil, which is 0 in a room that is not lasting.
const (
	always instant = math.MaxInt64
	over   instant = -1 // until the next member
)

func (r *Room) kindLasts() bool {
	after := r.cfg.Kind.EmptyAfter
	return after >= endless || after > lastingFrom && r.game.ticker != nil
}

// EmptyAfter returns how long the room runs after Needs.InUse has ended.
func (r *Room) EmptyAfter(unused bool) time.Duration {
	after := r.cfg.Kind.EmptyAfter
	if r.kindLasts() {
		after = lastStay
	}
	if unused && transfer.IsGroupID(r.transfers.in.CreatedBy) {
		return max(after, offerWait)
	}
	return after
}

// Used tells the room that it will not be deleted for having rejected those who created it. Only then may it last.
func (r *Room) Used() {
	if r.runsUntil == 0 && r.kindLasts() {
		r.runsUntil = always
		r.commit.Changed()
		lastingPart{r}.flush()
	}
}

// Lasting reports whether the room runs without members, and is started again after a crash.
func (r *Room) Lasting() bool { return r.runsUntil > 0 }

// TakeReceived reports whether another room's message has come since the last call. That starts EmptyAfter anew.
func (r *Room) TakeReceived() (received bool) {
	received, r.received = r.received, false
	return received
}

// Rests reports whether ticks and timers wait.
func (r *Room) Rests() bool { return r.rests }

// Rest makes ticks and timers wait, or go on. An alarm does not wait. No tick's dt includes the rest.
func (r *Room) Rest(now time.Time, rests bool) {
	if rests == r.rests || !r.passTo(now) {
		return
	}
	r.rests = rests
	if !rests && r.game.ticker != nil && r.outage == nil {
		r.outages().setHold(hold{Phase: outage.Running, omitsTicks: true})
	}
}

func (r *Room) alarmDue() bool {
	at := r.Needs().Alarm
	return !at.IsZero() && !at.After(r.wall)
}

// AdminStop ends a lasting room's run on behalf of an operator. The next member starts another.
func (r *Room) AdminStop(now time.Time) (commit.Promise, *wire.Error) {
	if len(r.members) > 0 {
		return commit.Promise{}, wire.Refuse(wire.CodeBadRequest, "the room has members: kick them first, or close it")
	}
	if r.beginEvent(now) && r.kindLasts() {
		r.runsUntil = over
	}
	return r.commit.Unjournaled(), nil
}

// lastingPart is the part for a lasting room.
type lastingPart struct{ r *Room }

func (p lastingPart) needs() needs { return needs{flags: (needInUse | needDue).when(p.r.Lasting())} }

func (p lastingPart) next() time.Time {
	if !p.r.Lasting() || p.r.runsUntil == always {
		return time.Time{}
	}
	return p.r.runsUntil.time()
}

func (p lastingPart) flush() {
	if until := p.until(); until != p.r.runsUntil {
		p.r.runsUntil = until
		p.r.commit.Changed()
	}
}

// until returns the value that Room.runsUntil must have now. The kind may be another build's than when it was set.
func (p lastingPart) until() instant {
	r, after := p.r, p.r.cfg.Kind.EmptyAfter
	switch {
	case r.ending.on:
		return over
	case len(r.members) > 0:
		return always
	case r.runsUntil <= instantOf(r.wall):
		return over
	case after >= endless:
		return always
	}
	return min(r.runsUntil, instantOf(r.wall.Add(after-lastStay)))
}

func (p lastingPart) close()         { p.r.runsUntil = over }
func (p lastingPart) save(to *saved) { to.RunsUntil = p.r.runsUntil }

func (p lastingPart) restore(from *saved) error {
	if p.r.kindLasts() {
		p.r.runsUntil = from.RunsUntil
	} else if from.RunsUntil != 0 {
		p.r.commit.Unjournaled() // or the stored room would be started again and again
	}
	return nil
}

func (lastingPart) stored(s *saved, _ [][]byte) needs {
	return needs{flags: needDue.when(s.RunsUntil > 0)}
}

func (lastingPart) tick()                      {}
func (lastingPart) dispatch(Outside)           {}
func (lastingPart) forget(wire.MemberID)       {}
func (lastingPart) disconnect(Port, *peer.Who) {}
func (lastingPart) markJournal()               {}

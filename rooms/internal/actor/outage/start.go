package outage

import (
	"cmp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// Start is what a new instance knows of the outage before it.
type Start struct {
	Presence   checkpoint.Presence // of its checkpoint
	Age        time.Duration       // likewise
	DownSince  time.Time           // the room time at which the previous instance stopped, if that is known
	Rewind     Rewind              // of the last instance that has failed
	HasJournal bool                // entries follow the checkpoint
}

// MarksStop reports whether the room saves a last checkpoint when it is unloaded, even if nothing has changed. The next
// instance can then tell that from a crash, before which players may have joined.
func (p *Part) MarksStop() bool {
	hasClock := p.env.Ticks.On || slices.ContainsFunc(p.timers.Pending(), func(t checkpoint.Timer) bool { return !t.Alarm })
	return p.Hides() && (hasClock || p.calls.Recovers())
}

// Save implements part.Part.
func (p *Part) Save(b *checkpoint.Body) {
	if !p.Hides() {
		return
	}
	to := &b.Presence
	to.Known, to.MarksStop, to.Late = true, p.MarksStop(), p.timers.Late()
	if b.Live == nil {
		for m := range p.members.Away {
			to.Away = append(to.Away, m.WireID)
		}
		if p.env.Ticks.On {
			to.NextTick = deadline.InstantOf(p.env.Ticks.Due)
		}
	}
	if p.state != nil {
		to.Hold, p.state.saved = p.env.Clock.Hold, true
	}
	if w := p.waiting(); w != nil {
		to.CutOff = w.AwaitsReconnects()
		for _, m := range p.members.Out.Followers() {
			if !w.Misses(m.WireID) {
				to.Silent = append(to.Silent, m.WireID)
			}
		}
	}
}

// Restore implements part.Part.
func (p *Part) Restore(b *checkpoint.Body) error {
	if h := b.Presence.Hold; h.Phase != clock.Running {
		p.state, p.env.Clock.Hold = &state{saved: true}, h
	}
	return nil
}

// PresenceChanged makes the next checkpoint record that a member was disconnected, or has returned.
func (p *Part) PresenceChanged() {
	if p.hides {
		p.env.Commit.Changed()
	}
}

// wereConnected returns the members that were connected at the checkpoint, and are not now.
func (p *Part) wereConnected(from *Start) (ms []*member.Member) {
	if !from.Presence.Known {
		return nil
	}
	away := map[wire.MemberID]bool{}
	for _, id := range from.Presence.Away {
		away[id] = true
	}
	for _, m := range p.members.Recent() {
		if p.members.IsAway(m) && !away[m.WireID] {
			ms = append(ms, m)
		}
	}
	return ms
}

// StartsPaused reports whether a new instance follows an outage that could matter to its handler. If it continues a
// journal, the replay must be over.
func (p *Part) StartsPaused(from *Start) bool {
	if !p.Hides() {
		return false
	}
	if p.env.Clock.HoldsTimers() || len(p.members.Out.Followers()) > 0 {
		return true
	}
	switch p.env.Origin {
	case env.Created, env.Moved, env.MovedWithJournal:
		return false
	case env.Reloaded:
		return len(p.wereConnected(from)) > 0
	case env.Rewound:
		mayHaveJoiners := from.Age < p.env.Kind.Durability.Interval()+MaxWait
		mattersIfEmpty := from.Presence.MarksStop && (mayHaveJoiners || p.calls.Recovers())
		return p.members.Len() > 0 || mattersIfEmpty
	default:
		return p.members.Active() > 0 || p.calls.Recovers()
	}
}

// PausedStart is the seed in the journal.Start of a room that starts paused. A restored room has no use for a seed, and
// builds before 0.11.0 write a random one.
const PausedStart = 0x706175736564

// StartPaused pauses a new instance that continues no journal, before its Start. A replay repeats it.
func (p *Part) StartPaused(from *Start, age time.Duration) {
	now := p.env.Clock.Now
	seen := deadline.Earlier(now.Add(time.Millisecond-age), now) // the time of a checkpoint is truncated
	since := seen
	if known := from.DownSince; !known.IsZero() && !p.env.Commit.Journaling() {
		since, seen = known, deadline.Earlier(seen, known)
	}
	p.applyHold(p.pausedSince(since, seen, now), false)
	p.loseInputs(now.Add(-age))
	p.preparePlayback(from, seen)
	if !p.env.Origin.Migrated() {
		for _, m := range p.wereConnected(from) {
			p.members.MakeFollower(m)
		}
	}
}

// ContinuePaused pauses a journaled room whose members stay connected. It calls beginEpoch before it records that.
func (p *Part) ContinuePaused(from *Start, beginEpoch func()) {
	c := &p.env.Clock
	paused := p.pausedSince(cmp.Or(from.DownSince, c.Now), c.Now, c.Wall)
	beginEpoch()
	p.setHold(paused, false)
}

// BeginWait makes a new instance that is paused wait for its followers.
func (p *Part) BeginWait(from *Start) {
	cause, d := Rewound, p.env.Kind.Durability
	knowsMembers := d.Journaled() && !d.Degrades()
	switch {
	case p.env.Origin.Migrated() && from.Presence.CutOff: // the earlier fault still sets the limits
		cause = GatewayLost
	case p.env.Origin.Migrated():
		cause = Moved
	case knowsMembers:
		cause = Restored
	}
	w := p.ownWait()
	w.Interrupt(p.env.Clock.Wall, cause, p.env.Clock.Hold.Since.Time())
	p.loseInputs(p.env.Clock.Hold.Since.Time())
	p.holdInputs(cause)
	for _, m := range p.members.Out.Followers() {
		w.Lose(p.env.Clock.Wall, m.WireID)
	}
	for _, id := range from.Presence.Silent {
		if w.Misses(id) && !from.HasJournal { // otherwise it may have returned since the checkpoint
			w.LoseSilent(id)
		}
	}
	p.members.Out.AwaitFollowers()
}

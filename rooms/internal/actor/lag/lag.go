// Package lag measures the round trips of a room's members, and limits how far back their inputs may look.
//
// A room measures round trips itself, with probes that take the same path as its state and its inputs. So they include the
// gateway's link and the wait for the journal, as the age of what a player sees does.
//
// Invariant: what the handler sees of them is journaled, so a replay needs no probes.
package lag

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/wire"
)

const (
	probeInterval = time.Second
	probeTimeout  = 5 * time.Second // after which an unanswered probe is replaced
	maxRTT        = time.Second     // a client can delay its echoes at will
	rttSamples    = 5
	quickSamples  = 3 // taken without a pause, because the first may coincide with a page's start

	// viewSlack covers a client's initial interpolation delay, the age of its
	// frame, and jitter.
	viewSlack = 100 * time.Millisecond
)

// Meter is the part for lag compensation, in a room whose kind has a MaxRewind.
type Meter struct {
	part.Base
	env     *env.Env
	members *member.Roster

	trips   map[wire.MemberID]*roundTrip
	probeAt time.Time // zero while no member is connected

	// The input that is being handled.
	claim  wire.Version // its client's view time, or 0
	viewer *member.Member
	rewind time.Duration
}

// New returns a meter without measurements.
func New(e *env.Env, members *member.Roster) *Meter {
	return &Meter{env: e, members: members, trips: map[wire.MemberID]*roundTrip{}}
}

// roundTrip holds the measurements for one member.
type roundTrip struct {
	rtt     time.Duration // what the handler sees; changes are journaled
	samples [rttSamples]time.Duration
	taken   int       // samples on the current connection
	nonce   uint32    // of the probe in flight; random, so that no echo can be early
	sentAt  time.Time // zero if there is none
}

// median returns the median of the samples, or the lower of the middle two.
func (t *roundTrip) median() time.Duration {
	sorted, n := t.samples, min(t.taken, rttSamples)
	slices.Sort(sorted[:n])
	return sorted[(n-1)/2]
}

func (l *Meter) trip(id wire.MemberID) *roundTrip {
	t := l.trips[id]
	if t == nil {
		t = new(roundTrip)
		l.trips[id] = t
	}
	return t
}

// RTT returns a member's round-trip time, or 0.
func (l *Meter) RTT(id wire.MemberID) time.Duration {
	if t := l.trips[id]; t != nil {
		return t.rtt
	}
	return 0
}

// Set records a member's round-trip time in the journal, and applies it.
func (l *Meter) Set(id wire.MemberID, rtt time.Duration) {
	if l.env.Runs() && l.members.Has(id) {
		l.env.Record(journal.Entry{Kind: journal.RTT, Member: id, Age: rtt})
		l.Apply(id, rtt)
	}
}

// Apply changes what the handler sees.
func (l *Meter) Apply(id wire.MemberID, rtt time.Duration) {
	if l.members.Has(id) {
		l.trip(id).rtt = min(max(rtt, 0), maxRTT)
	}
}

// Attached starts measuring m's new connection. The previous RTT stands until the first echo.
func (l *Meter) Attached(m *member.Member) {
	if m.Gone() || m.IsFollower() {
		return
	}
	t := l.trip(m.WireID)
	t.taken = 0
	l.probe(m, t)
	if l.probeAt.IsZero() {
		l.probeAt = l.env.Clock.Wall.Add(probeInterval)
	}
}

func (l *Meter) probe(m *member.Member, t *roundTrip) {
	t.nonce, t.sentAt = rand.Uint32(), l.env.Clock.Wall
	l.members.Out.Probe(m, t.nonce)
}

// Echo handles a client's response to a probe.
func (l *Meter) Echo(m *member.Member, nonce uint32) {
	t := l.trip(m.WireID)
	if t.sentAt.IsZero() || nonce != t.nonce {
		return
	}
	t.samples[t.taken%rttSamples] = min(max(l.env.Clock.Wall.Sub(t.sentAt), time.Microsecond), maxRTT)
	t.taken, t.sentAt = t.taken+1, time.Time{}
	if t.taken < quickSamples {
		l.probe(m, t)
	}
	// Small changes are ignored, so that a steady connection writes no journal.
	if rtt := t.median(); t.rtt == 0 || (rtt-t.rtt).Abs() > time.Millisecond+t.rtt/20 {
		l.Set(m.WireID, rtt)
	}
}

// Claim sets the view time that the client has sent with the next input. Call it again with 0 after that.
func (l *Meter) Claim(view wire.Version) { l.claim, l.viewer = view, nil }

// Accept limits the claimed view time of m's input, which is about to be recorded, and returns how far back it lies.
func (l *Meter) Accept(m *member.Member) time.Duration {
	k, now := l.env.Kind, l.env.Clock.Latest()
	if l.claim == 0 || l.claim > wire.Version(now.UnixMilli()) {
		return 0
	}
	updates := time.Second / time.Duration(k.ShareRate)
	if l.env.Ticks.On {
		updates = max(updates, l.env.Ticks.Every)
	}
	l.SetView(m, min(now.Sub(time.UnixMilli(int64(l.claim))), l.RTT(m.WireID)+2*updates+viewSlack, k.MaxRewind))
	return l.rewind
}

// SetView makes m's view lie rewind before the handler's time. m may be nil.
func (l *Meter) SetView(m *member.Member, rewind time.Duration) { l.viewer, l.rewind = m, rewind }

// Rewind returns how far m's view lies before the handler's time.
func (l *Meter) Rewind(m *member.Member) time.Duration {
	if l.viewer != m {
		return 0
	}
	return l.rewind
}

// Next implements part.Part.
func (l *Meter) Next() time.Time {
	if l.env.Closed() {
		return time.Time{}
	}
	return l.probeAt
}

// Tick sends the probes that are due.
func (l *Meter) Tick() {
	now := l.env.Clock.Wall
	if l.probeAt.IsZero() || l.probeAt.After(now) {
		return
	}
	l.probeAt = time.Time{}
	for m := range l.members.Out.Bound {
		if m.IsFollower() {
			continue
		}
		l.probeAt = now.Add(probeInterval)
		if t := l.trip(m.WireID); t.sentAt.IsZero() || now.Sub(t.sentAt) >= probeTimeout {
			l.probe(m, t)
		}
	}
}

// Forget implements part.Part.
func (l *Meter) Forget(id wire.MemberID) { delete(l.trips, id) }

// Save implements part.Part.
func (l *Meter) Save(b *checkpoint.Body) {
	for m := range l.members.Each {
		if rtt := l.RTT(m.WireID); rtt > 0 {
			b.RTTs = append(b.RTTs, checkpoint.RTT{ID: m.WireID, RTT: rtt})
		}
	}
}

// Restore implements part.Part.
func (l *Meter) Restore(b *checkpoint.Body) error {
	for _, t := range b.RTTs {
		l.Apply(t.ID, t.RTT)
	}
	return nil
}

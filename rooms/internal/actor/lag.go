package actor

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/wire"
)

// A room measures round trips itself, with probes that take the same path as
// its state and its inputs. So they include the gateway's link and the wait for
// the journal, as the age of what a player sees does.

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

// lagMeter is the state of lag compensation in a room whose kind has a
// MaxRewind.
type lagMeter struct {
	trips   map[wire.MemberID]*roundTrip
	probeAt time.Time // zero while no member is connected

	// The input that is being handled.
	claim  wire.Version // its client's view time, or 0
	viewer *member
	rewind time.Duration
}

// roundTrip holds the measurements for one member.
type roundTrip struct {
	rtt     time.Duration // what the handler sees; changes are journaled
	samples [rttSamples]time.Duration
	taken   int       // samples on the current connection
	nonce   uint32    // of the probe in flight; random, so that no echo can be early
	sentAt  time.Time // zero if there is none
}

// savedRTT is part of the checkpoint format.
type savedRTT struct {
	_   struct{} `cbor:",toarray"`
	ID  wire.MemberID
	RTT time.Duration
}

func (l *lagMeter) trip(id wire.MemberID) *roundTrip {
	t := l.trips[id]
	if t == nil {
		t = new(roundTrip)
		l.trips[id] = t
	}
	return t
}

// lagPart is the part for lag compensation.
type lagPart struct{ r *Room }

func (p lagPart) next() time.Time {
	if p.r.ending.on {
		return time.Time{}
	}
	return p.r.lag.probeAt
}

// tick sends the probes that are due.
func (p lagPart) tick() {
	r, l := p.r, p.r.lag
	if l.probeAt.IsZero() || l.probeAt.After(r.wall) {
		return
	}
	l.probeAt = time.Time{}
	for _, q := range r.out.portList {
		if q.discards() {
			continue
		}
		for _, m := range q.members {
			l.probeAt = r.wall.Add(probeInterval)
			if t := l.trip(m.id); t.sentAt.IsZero() || r.wall.Sub(t.sentAt) >= probeTimeout {
				r.probe(m, t)
			}
		}
	}
}

func (p lagPart) forget(id wire.MemberID) { delete(p.r.lag.trips, id) }

func (p lagPart) save(s *saved) {
	for _, m := range p.r.order {
		if rtt := p.r.lag.rtt(m.id); rtt > 0 && !m.gone {
			s.RTTs = append(s.RTTs, savedRTT{ID: m.id, RTT: rtt})
		}
	}
}

func (p lagPart) restore(s *saved) error {
	for _, t := range s.RTTs {
		p.r.setRTT(t.ID, t.RTT)
	}
	return nil
}

func (lagPart) needs() needs                  { return needs{} }
func (lagPart) flush()                        {}
func (lagPart) dispatch(Outside)              {}
func (lagPart) disconnect(Port, *peer.Who)    {}
func (lagPart) close()                        {}
func (lagPart) markJournal()                  {}
func (lagPart) stored(*saved, [][]byte) needs { return needs{} }

func (l *lagMeter) rtt(id wire.MemberID) time.Duration {
	if t := l.trips[id]; t != nil {
		return t.rtt
	}
	return 0
}

// setRTT changes what the handler sees. It does nothing in a build without
// MaxRewind, which may load the room of one with it.
func (r *Room) setRTT(id wire.MemberID, rtt time.Duration) {
	if l := r.lag; l != nil && r.members[id] != nil {
		l.trip(id).rtt = min(max(rtt, 0), maxRTT)
	}
}

// startProbes starts measuring m's new connection. The previous RTT stands
// until the first echo.
func (r *Room) startProbes(m *member) {
	l := r.lag
	if l == nil || m.gone || m.port.discards() {
		return
	}
	t := l.trip(m.id)
	t.taken = 0
	r.probe(m, t)
	if l.probeAt.IsZero() {
		l.probeAt = r.wall.Add(probeInterval)
	}
}

func (r *Room) probe(m *member, t *roundTrip) {
	t.nonce, t.sentAt = rand.Uint32(), r.wall
	r.out.tell(m, wire.Probe{Handle: m.port.Handle, Nonce: t.nonce}.Append(r.out.scratch[:0]))
}

// Echo handles a client's response to a probe.
func (r *Room) Echo(now time.Time, p Port, w peer.Who, nonce uint32) {
	m, l := r.holder(now, p, w), r.lag
	r.outages().noteEcho(m, nonce)
	r.noteAlive(m)
	if m == nil || l == nil {
		return
	}
	t := l.trip(m.id)
	if t.sentAt.IsZero() || nonce != t.nonce {
		return
	}
	t.samples[t.taken%rttSamples] = min(max(r.wall.Sub(t.sentAt), time.Microsecond), maxRTT)
	t.taken, t.sentAt = t.taken+1, time.Time{}
	if t.taken < quickSamples {
		r.probe(m, t)
	}
	// Small changes are ignored, so that a steady connection writes no journal.
	if rtt := t.median(); t.rtt == 0 || (rtt-t.rtt).Abs() > time.Millisecond+t.rtt/20 {
		r.SetRTT(now, m.id, rtt)
	}
}

// median returns the median of the samples, or the lower of the middle two.
func (t *roundTrip) median() time.Duration {
	sorted, n := t.samples, min(t.taken, rttSamples)
	slices.Sort(sorted[:n])
	return sorted[(n-1)/2]
}

// SetRTT sets a member's round-trip time, as a measurement does.
func (r *Room) SetRTT(now time.Time, id wire.MemberID, rtt time.Duration) {
	if r.beginEvent(now) && r.runs() && r.lag != nil && r.members[id] != nil {
		r.record(Entry{Kind: EntryRTT, Member: id, Age: rtt})
		r.setRTT(id, rtt)
	}
}

// ClaimView sets the view time that the client has sent with the next Input or
// Request. Call it again with 0 after that.
func (r *Room) ClaimView(view wire.Version) {
	if l := r.lag; l != nil {
		l.claim, l.viewer = view, nil
	}
}

// acceptView limits the claimed view time of m's input, which is about to be
// recorded, and returns how far back it lies.
func (r *Room) acceptView(m *member) time.Duration {
	l, k := r.lag, r.cfg.Kind
	now := deadline.NotBefore(r.now, r.wall)
	if l == nil || l.claim == 0 || l.claim > wire.Version(now.UnixMilli()) {
		return 0
	}
	updates := time.Second / time.Duration(k.ShareRate)
	if r.game.ticker != nil {
		updates = max(updates, r.tickLength())
	}
	r.setView(m, min(now.Sub(time.UnixMilli(int64(l.claim))), l.rtt(m.id)+2*updates+viewSlack, k.MaxRewind))
	return l.rewind
}

// setView makes m's ViewTime lie rewind before Now. m may be nil.
func (r *Room) setView(m *member, rewind time.Duration) {
	if l := r.lag; l != nil {
		l.viewer, l.rewind = m, rewind
	}
}

// RTT implements rooms.RTT.
func (m *member) RTT() time.Duration {
	if l := m.room.requireLag(); l != nil {
		return l.rtt(m.id)
	}
	return 0
}

// ViewTime implements rooms.ViewTime.
func (m *member) ViewTime() time.Time {
	if l := m.room.requireLag(); l != nil && l.viewer == m {
		return m.room.Now().Add(-l.rewind)
	}
	return m.room.Now()
}

// requireLag is like lag, but warns once if the kind has no MaxRewind.
func (r *Room) requireLag() *lagMeter {
	if r.lag == nil && !r.lagWarned {
		r.lagWarned = true
		r.log.Warn("rooms.RTT and rooms.ViewTime have no effect: set Kind.MaxRewind")
	}
	return r.lag
}

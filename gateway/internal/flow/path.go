// Package flow decides how much output may be on its way to a client.
//
// TCP fills every queue between a gateway and a slow client: the kernel's, a proxy's, and that of the narrowest link.
// Output in those queues grows old, and cannot be replaced. So the gateway puts marks into its output, as WebSocket
// pings. A pong acknowledges all output before its mark, through any proxy that passes pings on. If round trips stay
// above that of the empty path, a window limits the unacknowledged output, and the rest waits in the gateway.
//
// Pongs are also late if the path has become longer, or if somebody else's upload fills the uplink. Sending less would not
// help then. So the gateway first probes: it pauses for a moment between two marks. If its own output is the queue, the
// second mark catches up with the first. If their pongs are still apart, the delay is foreign, and the path stays open.
//
//	open -> watching -> draining <-> limited -> open
//	        watching or draining -> open
//	open -> starting -> open or limited
//	starting, draining or limited -> unanswered -> open
//
// These rules hold:
//
//  1. An open path has no window, and costs at most one mark per openInterval.
//  2. Loss and jitter delay some pongs, but a queue delays all. So only the fastest pong of a period counts.
//  3. The output that fills the window is followed by a mark, whose pong opens it.
//  4. Missing pongs lift the window in the end. They never close a connection.
//  5. While there is a foreign delay, pongs are ignored up to maxForeignDelay. A prompt pong or a full socket ends that.
package flow

import (
	"math"
	"time"
)

type phase uint8

const (
	open       phase = iota // the path carries all output
	watching                // a pong is late; more marks show whether all are, and a probe shows why
	unanswered              // pongs are missing or say nothing about the path
	starting                // a download has begun; the window grows faster than TCP's
	draining                // nothing is sent until the path is empty, so that its round trip can be measured
	limited                 // the window follows the rate at which the path delivers
)

const (
	openInterval  = 2 * time.Second        // between marks on an open path
	closeInterval = 200 * time.Millisecond // between marks on a path that is watched or has a window

	// A pong is late if it takes lateAfter longer than on the empty path. A path is narrow if all pongs were late for
	// watchTime and for watchTrips round trips, with at least watchMarks marks. That leaves time for the probe's pongs.
	lateAfter  = 400 * time.Millisecond
	watchTime  = 2500 * time.Millisecond
	watchTrips = 4
	watchMarks = 5

	// maxForeignDelay is generous, because a full uplink loses packets, and a pong then passes its queue several times.
	maxForeignDelay = 10 * time.Second

	// How long a full window waits for the first pong of a connection, and for a later one.
	firstPatience = 2 * time.Second
	patience      = 20 * time.Second

	// forgetAfter is the time after which measurements no longer describe a path.
	forgetAfter = 10 * time.Second
)

// Sizes of a state's fragments. With its headers and a mark, the smallest fits a packet, and the usual one 4 KiB.
const (
	minFragment = 1300
	Fragment    = 4000
)

// wideWindow is the window from which fragments may be large. A smaller one could come from a proxy that answers pings
// itself. Some clients copy the whole state for each fragment, which takes too long for a state of megabytes.
const wideWindow = 2 << 20

// Path is what a gateway knows about the way to one client. The zero value is an open path. Times are positive, and
// count from any fixed moment. A Path is not safe for concurrent use.
type Path struct {
	phase   phase
	markNow bool   // a mark is due even without new output
	watched uint8  // marks since watching began
	pongs   uint16 // marks for which no pong has arrived

	sent, marked, acked uint32 // positions in the output: its end, the last mark, and the last acknowledged mark
	carried             int32  // bytes per second between the last two pongs, if the path is open

	since    time.Duration // when the phase began
	markedAt time.Duration // 0 before the first mark
	ackedAt  time.Duration // when acked last advanced; 0 before that
	fullAt   time.Duration // when the window last became full
	base     time.Duration // the round trip of the empty path; 0 before the first pong

	hasForeignDelay bool // pongs are late, but not because of the output

	probe  probe // lasts until the path is open again, or has been measured while empty
	window window
}

func (p *Path) enter(next phase, now time.Duration) {
	p.phase, p.since, p.watched, p.carried = next, now, 0, 0
	if !p.Narrow() {
		p.probe = probe{}
	}
}

func (p *Path) inFlight() int64 { return int64(p.sent - p.acked) }

// Windowed reports whether a window applies.
func (p *Path) Windowed() bool { return p.phase == starting || p.Narrow() }

// Watched reports whether the Path must learn of each write when it happens. Otherwise it may learn of several at once.
func (p *Path) Watched() bool { return p.phase == watching || p.Windowed() }

// Narrow reports whether the path has proved too slow for its output.
func (p *Path) Narrow() bool { return p.phase == draining || p.phase == limited }

// Full reports whether output should wait.
func (p *Path) Full() bool {
	return p.phase == draining || p.Paused() || (p.Windowed() && p.inFlight() >= int64(p.window.size))
}

// Throttled reports whether output is waiting for a narrow path, or was a moment ago.
func (p *Path) Throttled(now time.Duration) bool {
	return p.Narrow() && (p.Full() || now-p.fullAt < roundTime)
}

// Advances reports whether the path has a window, and the client has acknowledged output within the last d.
func (p *Path) Advances(now, d time.Duration) bool {
	return p.Windowed() && p.ackedAt >= p.since && now-p.ackedAt < d
}

// Idle reports whether the Path can be discarded, because there has been little output for a while.
func (p *Path) Idle(now time.Duration) bool { return !p.Windowed() && now-p.markedAt >= forgetAfter }

// FragmentSize returns a number of bytes that the path should deliver in a fraction of a second.
func (p *Path) FragmentSize() int {
	switch {
	case !p.Windowed():
		return max(Fragment, int(p.carried/8))
	case p.window.size < wideWindow:
		return min(max(p.window.step(), minFragment), Fragment)
	}
	return p.window.step()
}

// StartDownload announces more output at once than a slow path could queue.
func (p *Path) StartDownload(now time.Duration) {
	if p.phase != open && p.phase != watching {
		return
	}
	if p.window.size < FirstWindow || now-p.since >= forgetAfter {
		p.window.size = FirstWindow
	}
	p.window.beginRound(now)
	p.enter(starting, now)
	p.acked, p.markNow = p.sent, true // most earlier output has arrived, but had no mark behind it
}

// Sent records n bytes of output, and notices an overdue pong.
func (p *Path) Sent(now time.Duration, n int) {
	wasFull := p.Full()
	p.sent += uint32(n)
	switch {
	case p.base == 0: // the client may not answer pings at all
	case p.phase == open && p.marked != p.acked && p.isLate(now-p.markedAt):
		p.enter(watching, now)
	case p.phase != watching || p.Paused():
	case p.probe.step == unprobed:
		if p.watched > 0 && n > 0 {
			p.probe = probe{step: pausing, began: now, position: p.sent}
		}
	case p.watched >= watchMarks && now-p.since >= max(watchTime, watchTrips*p.base):
		p.window.beginRound(now)
		p.enter(draining, now)
	}
	p.noteFull(now, wasFull)
}

// noteFull asks for a mark if the window has just become full.
func (p *Path) noteFull(now time.Duration, wasFull bool) {
	if !wasFull && p.Full() {
		p.fullAt, p.markNow = now, true
	}
}

// isPrompt allows for a retransmission, which takes longer on a longer path.
func (p *Path) isPrompt(roundTrip time.Duration) bool {
	return roundTrip-p.base <= max(lateAfter, p.base)
}

func (p *Path) isLate(roundTrip time.Duration) bool {
	isExcused := p.hasForeignDelay && roundTrip <= maxForeignDelay
	return !p.isPrompt(roundTrip) && !isExcused
}

// SocketFull reports that output waits for the socket. The downlink may then be narrow, whatever else delays the pongs.
func (p *Path) SocketFull() { p.hasForeignDelay = false }

// MarkDue reports whether a mark should follow the output so far.
func (p *Path) MarkDue(now time.Duration) bool {
	switch unmarked := int64(p.sent - p.marked); {
	case p.markNow || p.markedAt == 0:
		return true
	case unmarked == 0:
		return false
	case p.Windowed() && !p.Full() && unmarked >= int64(p.window.step()):
		return true
	case p.Watched():
		return now-p.markedAt >= closeInterval
	}
	return now-p.markedAt >= openInterval
}

// AppendMark appends the payload of a ping, which the caller must send behind the output so far.
func (p *Path) AppendMark(b []byte, now time.Duration) []byte {
	p.marked, p.markedAt, p.markNow = p.sent, now, false
	p.watched = min(p.watched+1, watchMarks)
	if p.pongs < math.MaxUint16 {
		p.pongs++
	}
	return mark{position: p.sent, inFlight: p.sent - p.acked, sentMS: uint32(now.Milliseconds())}.append(b)
}

// CountPong reports whether a pong was to be expected. It returns true once for each mark.
func (p *Path) CountPong() bool {
	if p.pongs == 0 {
		return false
	}
	p.pongs--
	return true
}

// Acknowledge handles the payload of a pong. It ignores one that is not a mark in flight.
func (p *Path) Acknowledge(now time.Duration, payload []byte) {
	m, ok := decodeMark(payload)
	if !ok || m.position-p.acked > p.sent-p.acked {
		return
	}
	s := sample{roundTrip: m.age(now), inFlight: int64(m.inFlight), acked: int64(m.position - p.acked)}
	interval := now - p.ackedAt
	if s.acked > 0 {
		p.acked, p.ackedAt = m.position, now
	}
	p.explainDelay(now, m, s, interval)
	wasFull := p.Full()
	switch late := p.isLate(s.roundTrip); {
	case p.Windowed():
		p.adapt(now, s)
	case late && p.phase != watching:
		p.enter(watching, now)
	case !late && p.phase != open:
		p.enter(open, now)
	case !late:
		p.carried = perSecond(s.acked, max(interval, openInterval))
	}
	p.noteFull(now, wasFull)
}

// explainDelay learns from a pong how long the path is, and whether it has a foreign delay. It opens a path that has been
// suspected wrongly.
func (p *Path) explainDelay(now time.Duration, m mark, s sample, interval time.Duration) {
	isForeign, isPrompt := p.probe.findsForeign(now, m, s, interval), p.isPrompt(s.roundTrip)
	if isPrompt {
		p.hasForeignDelay = false
	} else if isForeign && s.roundTrip <= maxForeignDelay {
		p.hasForeignDelay = true
		p.enter(open, now)
	}
	// Only a mark on the empty path can show that the path has become longer.
	wasEmpty := p.phase == limited && s.inFlight == 0
	if p.base == 0 || s.roundTrip < p.base || wasEmpty {
		p.base = s.roundTrip
	}
	// A retransmission also brings a probe's pongs together. If draining has not helped, the path gets another chance.
	if wasEmpty && p.probe.step != unprobed {
		p.probe = probe{}
		if !isPrompt {
			p.enter(open, now)
		}
	}
}

// adapt handles a pong on a path with a window.
func (p *Path) adapt(now time.Duration, s sample) {
	w := &p.window
	w.observe(s)
	switch p.phase {
	case starting:
		if s.inFlight == 0 { // the mark ahead of the download
			return
		}
		if p.isLate(s.roundTrip) {
			p.limit(now)
			return
		}
		w.grow(2 * s.acked)
		if downloaded := now-max(p.since, p.fullAt) > s.roundTrip+closeInterval; downloaded {
			p.enter(open, now)
		}
	case draining:
		if p.inFlight() == 0 {
			p.limit(now)
			p.markNow = true
		}
	case limited:
		switch w.follow(now, p.base, p.fullAt, s) {
		case wide:
			p.enter(open, now)
		case queued:
			// A longer path looks like a queue, and would shrink the window ever further.
			if now-p.since >= drainInterval || w.size < w.first/2 {
				p.enter(draining, now)
			}
		}
	}
}

func (p *Path) limit(now time.Duration) {
	p.enter(limited, now)
	p.window.restart(now, p.base)
}

// Tick handles missing pongs. It should be called about once per second, and every PauseTick while the path is Paused.
func (p *Path) Tick(now time.Duration) {
	waited := now - max(p.fullAt, p.ackedAt)
	switch {
	case p.Paused():
		p.continueProbe(now)
	case !p.Full():
		if p.Windowed() && p.inFlight() < int64(p.window.step()) && now-max(p.since, p.fullAt) >= forgetAfter {
			p.enter(open, now) // there is too little output to measure the path
		}
	case waited >= patience || (p.base == 0 && waited >= firstPatience):
		p.Distrust(now)
	case now-p.markedAt >= openInterval: // libraries drop a pong that they cannot write in time
		p.markNow = true
	}
}

// Distrust lifts the window until the next pong is acknowledged.
func (p *Path) Distrust(now time.Duration) { p.enter(unanswered, now) }

package client

import (
	"math"
	"slices"
	"time"
)

// The rules of "When a ping is overdue" in docs/reference/protocol.md.
const (
	quietAfter   = 500 * time.Millisecond  // silence after traffic, until a ping
	repeatAfter  = time.Second             // from a pong to the next ping
	waitingFor   = 3200 * time.Millisecond // silence until a ping, while no message is expected
	burstFor     = 250 * time.Millisecond  // messages within this time count as one
	streamGap    = 1200 * time.Millisecond // the longest gap in a stream of messages
	gapJitter    = 100 * time.Millisecond  // by which the next gap may be longer
	basePatience = 300 * time.Millisecond
	minPatience  = 500 * time.Millisecond
	unknownRTT   = 500 * time.Millisecond
	rttSlack     = 50 * time.Millisecond

	largeMessage = 8 << 10            // a smaller message passes in the time that any answer is given
	slowestByte  = time.Second / 8000 // 64 kbit/s

	never = time.Duration(math.MaxInt64)
)

// liveness computes when a connection is asked for a sign of life, and when that is overdue. Its times are ages of the
// connection, which are positive, so 0 stands for none.
type liveness struct {
	rtt       time.Duration    // the usual round trip
	samples   [3]time.Duration // the last round trips that did not overlap, newest first
	sampledAt time.Duration    // until the first, rtt is that of the previous connection
	heardAt   time.Duration
	askedAt   time.Duration // the first ping since the last message
	wokeAt    time.Duration // set by Wake, until a ping from then on is answered or overdue
	pingAt    time.Duration // of the next ping, or never
	large     int           // size of the last large message, until a later ping is answered
	largeAt   time.Duration

	burstAt      time.Duration // when the gateway's last burst of traffic began
	gap          time.Duration // between its last two bursts
	patientUntil time.Duration // silence needs no ping until then, unless a reply is awaited
}

// heard records a message from the gateway. isTraffic is false for a heartbeat.
func (l *liveness) heard(now time.Duration, size int, isTraffic bool) {
	l.heardAt, l.askedAt, l.pingAt = now, 0, now+repeatAfter
	if isTraffic {
		l.traffic(now, size)
		l.expectNext(now)
	} else if now >= l.patientUntil {
		l.patientUntil = now + waitingFor
	}
}

// expectNext expects the next message of a stream after the same gap as the last.
func (l *liveness) expectNext(now time.Duration) {
	if now-l.burstAt >= burstFor {
		l.gap, l.burstAt = now-l.burstAt, now
	}
	l.patientUntil = now + waitingFor
	if l.gap <= streamGap {
		l.patientUntil = now + l.gap + gapJitter
	}
}

// traffic records bytes in either direction that are not a heartbeat.
func (l *liveness) traffic(now time.Duration, size int) {
	l.pingAt = min(l.pingAt, now+quietAfter)
	l.patientUntil = min(l.patientUntil, now+quietAfter)
	if size > largeMessage {
		l.large, l.largeAt = size, now
	}
}

// asked records a frame that the gateway answers immediately: a ping or a hello.
func (l *liveness) asked(now time.Duration) {
	if l.askedAt == 0 {
		l.askedAt = now
	}
}

// measure updates rtt, which rises only if all recent samples are longer.
func (l *liveness) measure(now, sentAt time.Duration) {
	sample := max(now-sentAt, 1)
	if l.sampledAt == 0 {
		l.rtt = sample
	}
	if sample < l.rtt {
		l.rtt = (l.rtt + sample) / 2
	}
	if sentAt < l.sampledAt { // one outage delays all answers that are on their way
		return
	}
	copy(l.samples[1:], l.samples[:])
	l.samples[0], l.sampledAt = sample, now
	l.rtt = max(l.rtt, slices.Min(l.samples[:]))
}

// answered records the answer to a ping or a hello.
func (l *liveness) answered(now, sentAt time.Duration) {
	l.measure(now, sentAt)
	if sentAt >= l.wokeAt {
		l.wokeAt = 0
	}
	if sentAt > l.largeAt {
		l.large = 0
	}
}

// awaitsAnswer reports whether overdueAt applies, instead of pingAt.
func (l *liveness) awaitsAnswer() bool { return l.askedAt != 0 || l.wokeAt != 0 }

// overdueAt returns when the answer is overdue, if a message of the expected size may be ahead of it.
func (l *liveness) overdueAt(expected int) time.Duration {
	rtt := l.rtt
	if rtt == 0 {
		rtt = unknownRTT
	}
	if l.wokeAt != 0 {
		return max(l.wokeAt, l.heardAt) + max(basePatience, rtt*3/2)
	}
	inTransit := time.Duration(max(l.large, expected)) * slowestByte
	return max(l.askedAt, l.heardAt+quietAfter) + max(minPatience, basePatience+2*rtt) + inTransit
}

// isUncertain reports whether another pong may well move overdueAt. A long round trip is usually a queue, which drains.
func (l *liveness) isUncertain() bool {
	return (l.rtt-l.samples[0]).Abs() > rttSlack || l.rtt > unknownRTT || l.large > 0
}

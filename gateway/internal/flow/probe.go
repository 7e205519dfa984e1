package flow

import "time"

const (
	// pauseTime is the time between a probe's two marks. It is longer than the jitter of most paths.
	pauseTime = 200 * time.Millisecond
	// PauseTick is how often a paused path needs a call of Tick.
	PauseTick = 25 * time.Millisecond
)

// A probe finds out whether late pongs are due to the gateway's own output. It is a mark, a pause, and a second mark.
type probe struct {
	step     probeStep
	position uint32 // of the first mark
	began    time.Duration
}

type probeStep uint8

const (
	unprobed probeStep = iota
	pausing            // the first mark is sent
	ending             // so is the second; output still waits, because it would delay a mark in the same packet
	awaited            // output flows again
	answered           // the second pong has arrived
)

// Paused reports whether output waits for a probe.
func (p *Path) Paused() bool { return p.probe.step == pausing || p.probe.step == ending }

func (p *Path) continueProbe(now time.Duration) {
	switch {
	case p.probe.step == pausing && now-p.probe.began >= pauseTime:
		p.probe.step, p.markNow = ending, true
	case p.probe.step == ending && now-p.markedAt >= PauseTick:
		p.probe.step = awaited
	}
}

// findsForeign handles a pong, which has arrived an interval after the last one that acknowledged output. It reports whether
// that is the probe's second pong, and most of the pause is still there.
func (p *probe) findsForeign(now time.Duration, m mark, s sample, interval time.Duration) bool {
	followsPause := now-s.roundTrip > p.began+pauseTime-PauseTick
	if p.step != awaited || !followsPause {
		return false
	}
	p.step = answered
	// An outbox that fills up sends in spite of the pause, and a client may skip a pong.
	isValid := m.position == p.position && s.acked == 0
	return isValid && interval > pauseTime/2
}

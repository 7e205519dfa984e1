package link

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const (
	coalesceFor      = time.Millisecond
	coalesceMin      = 8        // frames that make a delay worthwhile
	coalesceFull     = 16       // this many frames are written immediately: their sender has batched them
	coalesceMaxBytes = 64 << 10 // more bytes than this are written immediately
	rateWindow       = 4 * time.Millisecond
)

// coalesceBackoff is the time without delays after a delay that was not worthwhile.
var coalesceBackoff = retry.Backoff{Initial: 10 * time.Millisecond, Max: time.Second}

// coalescer decides whether to delay a write briefly to batch more frames. It does so when frames arrive independently
// of responses, so that each write carries 1 ms of traffic. It does not when traffic is low, or when delaying gains
// little because the senders wait for responses.
type coalescer struct {
	from   time.Time // start of the current window
	frames int       // frames written in the current window
	rate   int       // frames per coalesceFor in the last complete window
	on     bool      // the last delay was worthwhile
	retry  time.Time // earliest time for the next delay, after one that was not worthwhile
	misses int       // consecutive delays that were not worthwhile
	probed int       // rate before the current delay
}

// shouldWait reports whether to delay the next write.
func (g *coalescer) shouldWait(now time.Time, frames, bytes int) bool {
	switch {
	case frames >= coalesceFull, bytes > coalesceMaxBytes:
		return false
	case g.on:
		return true
	case g.rate < coalesceMin || now.Before(g.retry):
		return false
	}
	g.probed = g.rate
	return true
}

// judge decides, from the frames that a delay collected, whether to keep delaying writes.
func (g *coalescer) judge(now time.Time, frames int) {
	if frames >= coalesceMin && (g.on || frames >= g.probed/2) {
		g.on, g.misses = true, 0
		return
	}
	g.on = false
	g.retry = now.Add(coalesceBackoff.Delay(g.misses))
	g.misses++
}

// count counts the frames of a write.
func (g *coalescer) count(now time.Time, frames int) {
	if past := now.Sub(g.from); past >= rateWindow {
		g.rate = int(time.Duration(g.frames) * coalesceFor / past)
		g.from, g.frames = now, 0
	}
	g.frames += frames
}

package socket

import (
	"time"

	"github.com/limpet-games/limpet/gateway/internal/flow"
)

// An outbox holds its frames back while the window of the client's path is full; package flow has the rules. Waiting
// frames are replaced and dropped as they are for a full socket. No goroutine waits: pongs and timers
// continue the output.

// pace is a summary of the flow.Path, so that most writes need not load it.
type pace uint8

const (
	unwatched  pace = iota // the path learns of the output once per flow.Fragment bytes
	watched                // it learns of each write
	windowed               // it also has a window, which has space
	windowFull             // the window is full at the start of a download, or a probe pauses the output
	pathFull               // the window is full, and the path is narrow
)

func (p pace) hasWindow() bool { return p >= windowed }

func (p pace) isFull() bool { return p >= windowFull }

// trickle is the output in bytes per second that any path carries. A connection with less gets no flow.Path.
const trickle = 512

// pathLocked returns the connection's path, or nil if it has had little output.
func (o *Outbox) pathLocked() *flow.Path {
	if e := o.c.extra.Load(); e != nil {
		return e.path
	}
	return nil
}

// reportLocked tells the path of all output so far, and returns it. It allocates the path if necessary.
func (o *Outbox) reportLocked(now time.Duration) *flow.Path {
	e := o.c.ensureExtra()
	if e.path == nil {
		e.path = new(flow.Path)
	}
	e.path.Sent(now, int(o.unreported))
	o.unreported = 0
	return e.path
}

// clock returns the time for a flow.Path.
func (o *Outbox) clock() time.Duration { return max(1, time.Since(o.c.srv.start)) }

// followLocked adapts the outbox to a path that may have changed.
func (o *Outbox) followLocked(path *flow.Path) {
	if path.Paused() && !o.pace.isFull() {
		o.tickSoon()
	}
	o.pace = paceOf(path)
}

// tickSoon keeps the time of a pause, which is much shorter than the interval of the heartbeat's scan.
func (o *Outbox) tickSoon() {
	time.AfterFunc(flow.PauseTick, func() {
		o.updatePath(func(path *flow.Path, now time.Duration) {
			path.Tick(now)
			if path.Paused() {
				o.tickSoon()
			}
		})
	})
}

func paceOf(path *flow.Path) pace {
	switch {
	case path.Full() && path.Narrow():
		return pathFull
	case path.Full():
		return windowFull
	case path.Windowed():
		return windowed
	case path.Watched():
		return watched
	}
	return unwatched
}

// holdsLocked reports whether the first frame of the queue, which is not empty, must wait for the window.
func (o *Outbox) holdsLocked() bool {
	return o.pace.isFull() && !o.committedLocked() && !o.ignoresWindowLocked()
}

// ignoresWindowLocked reports whether waiting would lose frames: the connection is closing, or frames that cannot be
// dropped are piling up. The buffers along the path then add to the outbox's capacity.
func (o *Outbox) ignoresWindowLocked() bool {
	isHalfFull := int(o.frames) > o.limits().OutboxFrames/2 || int(o.bytes) > o.limits().OutboxBytes/2
	return o.sealed || (isHalfFull && o.overflow == 0)
}

// congestedLocked reports whether queued frames wait for the client, rather than for the next flush.
func (o *Outbox) congestedLocked() bool { return o.writing || o.pace == pathFull }

// updatePath calls update if the connection has a path, and continues the output as far as the path then allows. The
// caller must hold no lock, because it may call the Handler.
func (o *Outbox) updatePath(update func(path *flow.Path, now time.Duration)) {
	o.mu.Lock()
	path := o.pathLocked()
	if path == nil || o.dead || o.sealed {
		o.mu.Unlock()
		return
	}
	now, hadWindow := o.clock(), o.pace.hasWindow()
	update(path, now)
	o.followLocked(path)
	asks := false
	if hadWindow {
		o.stageMarkLocked(path, now)
		o.writeLocked()
		asks = o.takeAsksLocked()
	}
	o.mu.Unlock()
	if asks {
		o.c.handler.OwedWritten()
	}
}

// acknowledge handles the payload of a WebSocket pong.
func (c *Conn) acknowledge(payload []byte) {
	// The pongs of a client above its rate limit wait behind its inputs, so they say nothing about the path.
	if e := c.extra.Load(); e != nil && e.limited == 0 && len(payload) == flow.MarkSize {
		c.Out.updatePath(func(path *flow.Path, now time.Duration) { path.Acknowledge(now, payload) })
	}
}

// countPong reports whether the client owed a pong for a mark.
func (o *Outbox) countPong() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	path := o.pathLocked()
	return path != nil && path.CountPong()
}

// tendPath is called once per second. It reports whether the connection is throttled.
func (o *Outbox) tendPath(now time.Duration) (isThrottled bool) {
	o.mu.Lock()
	switch path := o.pathLocked(); {
	case path == nil:
		o.unreported -= min(o.unreported, trickle)
	case path.Idle(now):
		o.c.extra.Load().path, o.pace = nil, unwatched
	default:
		isThrottled = path.Throttled(now)
		if o.writing {
			path.SocketFull()
		}
	}
	hasWindow := o.pace.hasWindow()
	o.mu.Unlock()
	if hasWindow {
		o.updatePath((*flow.Path).Tick)
	}
	return isThrottled
}

// advances reports whether the client is on a slow path, and still acknowledges output. Pongs can be seconds apart on
// such a path, because the client's TCP waits for acknowledgments that are queued behind the output.
func (o *Outbox) advances() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	path := o.pathLocked()
	return path != nil && path.Advances(o.clock(), 2*o.limits().Heartbeat)
}

// HasPath reports whether the connection has had enough output for its path to be measured.
func (o *Outbox) HasPath() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.pathLocked() != nil
}

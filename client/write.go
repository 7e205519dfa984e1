package client

import (
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/wire"
)

// Timeouts and delays.
const (
	joinTimeout = 20 * time.Second // for a join or a resume
	resendAfter = 5 * time.Second  // inputs are resent after this long without an ack
	minPause    = 20 * time.Millisecond
	restFor     = time.Second // pause after the gateway has caught up with rate-limited input

	throttledEvery = 10 * time.Second
)

// write is the writer goroutine. It runs until the connection ends.
func (c *Client) write(n *conn) {
	turn := time.NewTimer(0) // fires when rate-limited inputs may be sent
	defer turn.Stop()
	for {
		select {
		case <-n.wake:
		case <-turn.C:
		case <-n.ended:
			return
		case <-n.beats.C:
			c.beat(n)
		}
		wait, bye, err := c.flush(n)
		if wait > 0 {
			turn.Reset(wait)
			for _, r := range c.newlyThrottled(n) {
				c.cfg.OnThrottled(r)
			}
		}
		if bye != nil {
			n.setCause(bye) // before the gateway can reply, which the reader would treat as a drop
			if err == nil {
				text := websocket.FormatCloseMessage(websocket.CloseNormalClosure, bye.reason())
				n.ws.WriteControl(websocket.CloseMessage, text, time.Now().Add(closeTimeout))
			}
			n.end(bye)
			return
		}
		if err != nil {
			n.writeFailed(err)
			return
		}
	}
}

// newlyThrottled returns the rooms for which Config.OnThrottled is due, while the rate limit holds the queue back.
func (c *Client) newlyThrottled(n *conn) (due []*Room) {
	if c.cfg.OnThrottled == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range n.queue {
		if r.piling && time.Since(r.throttledAt) >= throttledEvery {
			r.throttledAt, due = time.Now(), append(due, r)
		}
	}
	return due
}

// writeFailed closes a connection after a write error. If the gateway closed it, the reader gets time to read the
// reason.
func (n *conn) writeFailed(err error) {
	if !timedOut(err) {
		select {
		case <-n.ended:
		case <-time.After(closeTimeout):
		}
	}
	n.end(&ending{err: err})
}

// flush writes all pending frames, in batches. wait is the time until the rate limit allows the rest, or 0 if nothing
// is left. bye is non-nil if the connection must be closed.
func (c *Client) flush(n *conn) (wait time.Duration, bye *ending, err error) {
	for more := true; more && err == nil; {
		n.net.hold()
		more, wait, bye, err = c.fill(n)
		if flushed := n.net.flush(); err == nil {
			err = flushed
		}
	}
	return wait, bye, err
}

// fill writes frames into the batch: requests first, then inputs as the rate limit allows. more is true if the batch is
// full and the connection is not closing.
func (c *Client) fill(n *conn) (more bool, wait time.Duration, bye *ending, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	defer c.wrote(n, now)
	for i, frame := range n.out {
		n.out[i] = nil
		if err := n.writeFrame(now, frame); err != nil {
			return false, 0, nil, err
		}
	}
	n.out = n.out[:0]
	for len(n.queue) > 0 && n.resting == 0 {
		r := n.queue[0]
		for r.sends() {
			wait := n.pace.wait(now)
			if wait > 0 || n.net.held() >= batchBytes {
				copy(n.queue, n.queue[1:]) // round-robin between rooms
				n.queue[len(n.queue)-1] = r
				return wait == 0 && n.goodbye == nil, wait, n.goodbye, nil
			}
			c.scratch = r.in.take(r.handle, c.scratch[:0])
			if err := n.writeFrame(now, c.scratch); err != nil {
				return false, 0, nil, err
			}
		}
		r.queued, r.piling = false, false
		n.queue = append(n.queue[:0], n.queue[1:]...)
	}
	return false, 0, n.goodbye, nil
}

// wrote records a batch, which may call for a ping or contain one. c.mu must be held.
func (c *Client) wrote(n *conn, at time.Time) {
	now := at.Sub(n.opened) + 1
	if n.traffic > 0 {
		n.live.traffic(now, n.traffic)
		n.traffic = 0
	}
	c.setTimer(n, now)
}

func (n *conn) writeFrame(now time.Time, frame []byte) error {
	n.spoke = true
	if wire.TypeOf(frame) == wire.TypePing {
		n.pace.pinged(now, len(frame))
	} else {
		n.pace.sent(now, len(frame))
		n.traffic += len(frame)
	}
	return n.ws.WriteMessage(websocket.BinaryMessage, frame)
}

// age returns the time that pings carry. It is never 0, which conn.resting reserves.
func (n *conn) age() time.Duration { return time.Since(n.opened) + 1 }

// ping queues a ping, whose pong confirms that the gateway has read all earlier frames. Client.mu must be held.
func (n *conn) ping() (echo time.Duration) {
	echo = n.age()
	n.live.asked(echo)
	n.out = append(n.out, wire.AppendPing(nil, wire.TypePing, uint64(echo)))
	return echo
}

// slowDown pauses inputs until the gateway has read the frames that exceeded its rate limit.
func (n *conn) slowDown(retry time.Duration) {
	n.pace.rest(time.Now(), retry)
	n.resting = n.ping()
	n.wakeWriter()
}

// ponged handles a pong.
func (n *conn) ponged(echo time.Duration) {
	now := n.age()
	n.rtt, n.hasPonged = now-echo, true
	n.live.answered(now, echo)
	if n.resting != 0 && echo >= n.resting {
		n.resting = 0
		n.pace.rest(time.Now(), restFor)
		n.wakeWriter()
	}
}

// beat runs twice per heartbeat. It sends a ping if either direction was idle or the round trip is uncertain, and
// handles overdue responses and acks.
func (c *Client) beat(n *conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !n.isWelcomed() {
		return
	}
	needsSample := c.isNeeded() && (!n.hasPonged || n.live.isUncertain())
	if !n.spoke || !n.heard || needsSample {
		n.ping()
	}
	n.spoke, n.heard = false, false
	for _, r := range c.rooms {
		if r.asked != 0 && now.Sub(r.askedAt) > joinTimeout {
			n.end(&ending{err: errJoinTimeout})
			return
		}
		if r.bound && n.resting == 0 && r.in.waits() && now.Sub(r.progress) > resendAfter {
			r.progress = now
			r.in.rewind(r.in.applied + 1)
			r.enqueue()
		}
	}
}

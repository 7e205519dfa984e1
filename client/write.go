package client

import (
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/wire"
)

// Limits of patience.
const (
	answerWithin = 20 * time.Second // for a join or a resume
	repeatAfter  = 5 * time.Second  // without an ack: inputs are sent again
	leastPause   = 20 * time.Millisecond
	restFor      = time.Second // once a gateway has read all that was too much
)

// write sends what is to be sent until the connection ends.
func (c *Client) write(n *conn) {
	beat := time.NewTicker(n.heartbeat() / 2)
	defer beat.Stop()
	turn := time.NewTimer(0) // for inputs that the pace has held back
	defer turn.Stop()
	for {
		select {
		case <-n.wake:
		case <-turn.C:
		case <-n.ended:
			return
		case <-beat.C:
			c.beat(n)
		}
		wait, bye, err := c.flush(n)
		if wait > 0 {
			turn.Reset(wait)
		}
		if bye != nil {
			n.blame(bye) // before the gateway can answer: the reader would take that for a drop
			if err == nil {
				text := websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")
				n.ws.WriteControl(websocket.CloseMessage, text, time.Now().Add(goodbyeWithin))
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

// writeFailed ends a connection that takes no more. If the gateway has closed it, the reader has a moment to read why.
func (n *conn) writeFailed(err error) {
	if !timedOut(err) {
		select {
		case <-n.ended:
		case <-time.After(goodbyeWithin):
		}
	}
	n.end(&ending{err: err})
}

// flush writes what is to be written, in batches. wait tells when the pace lets the
// rest go, 0 where there is none; bye that the connection is to be closed.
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

// fill writes frames into the batch: requests first, then inputs as the pace
// allows. more tells that the batch is full; a connection that is to be closed takes
// no more.
func (c *Client) fill(n *conn) (more bool, wait time.Duration, bye *ending, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for i, frame := range n.out {
		n.out[i] = nil
		if err := n.say(now, frame); err != nil {
			return false, 0, nil, err
		}
	}
	n.out = n.out[:0]
	for len(n.queue) > 0 && n.resting == 0 {
		r := n.queue[0]
		for r.sends() {
			wait := n.pace.wait(now)
			if wait > 0 || n.net.held() >= batchBytes {
				copy(n.queue, n.queue[1:]) // the next room's turn
				n.queue[len(n.queue)-1] = r
				return wait == 0 && n.goodbye == nil, wait, n.goodbye, nil
			}
			c.scratch = r.in.take(r.handle, c.scratch[:0])
			if err := n.say(now, c.scratch); err != nil {
				return false, 0, nil, err
			}
		}
		r.queued = false
		n.queue = append(n.queue[:0], n.queue[1:]...)
	}
	return false, 0, n.goodbye, nil
}

func (n *conn) say(now time.Time, frame []byte) error {
	n.spoke = true
	n.pace.sent(now, len(frame))
	return n.ws.WriteMessage(websocket.BinaryMessage, frame)
}

// age is the time that pings carry. It is never 0, which conn.resting reserves.
func (n *conn) age() time.Duration { return time.Since(n.opened) + 1 }

// ping asks for an answer to all that was written before it. Under Client.mu.
func (n *conn) ping() (echo time.Duration) {
	echo = n.age()
	n.out = append(n.out, wire.AppendPing(nil, wire.TypePing, uint64(echo)))
	return echo
}

// slowDown holds inputs back until the gateway has read what it found too much.
func (n *conn) slowDown(retry time.Duration) {
	n.pace.rest(time.Now(), retry)
	n.resting = n.ping()
	n.poke()
}

// ponged takes the answer to a ping.
func (n *conn) ponged(echo time.Duration) {
	n.rtt = n.age() - echo
	if n.resting != 0 && echo >= n.resting {
		n.resting = 0
		n.pace.rest(time.Now(), restFor)
		n.poke()
	}
}

// beat runs twice a heartbeat: it pings a connection on which one side was
// silent, and looks after what has waited for too long.
func (c *Client) beat(n *conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !n.spoke || !n.heard {
		n.ping()
	}
	n.spoke, n.heard = false, false
	for _, r := range c.rooms {
		if r.asked != 0 && now.Sub(r.askedAt) > answerWithin {
			n.end(&ending{err: errLateAnswer})
			return
		}
		if r.bound && n.resting == 0 && r.in.waits() && now.Sub(r.progress) > repeatAfter {
			r.progress = now
			r.in.rewind(r.in.applied + 1)
			r.enqueue()
		}
	}
}

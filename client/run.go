package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/wire"
)

// run is the run loop. It serves one connection after another, until Close is called or a gateway rejects the client
// permanently.
func (c *Client) run() {
	defer close(c.done)
	for n := c.nextConn(); n != nil; n = c.nextConn() {
		if end := c.serve(n); end.isFinal() {
			c.stop(end.err)
		} else {
			c.replace(n, end)
		}
	}
	c.awaitAttempts()
	c.finish(context.Cause(c.life))
}

// nextConn waits for an attempt to succeed, and delivers the events that arise in the meantime. It returns nil if the
// client has stopped.
func (c *Client) nextConn() *conn {
	for c.life.Err() == nil {
		c.mu.Lock()
		n := c.ready
		if n != nil {
			c.greet(n)
		}
		c.emitGaveUp()
		c.mu.Unlock()
		c.deliver()
		if n != nil {
			return n
		}
		select {
		case <-c.life.Done():
		case <-c.kick:
		}
	}
	return nil
}

func (c *Client) kickRunLoop() {
	select {
	case c.kick <- struct{}{}:
	default:
	}
}

// greet makes n the client's socket, and queues Hello with the requests that need not wait for Welcome. c.mu must be held.
func (c *Client) greet(n *conn) {
	c.socket, c.ready = n, nil
	n.opened = time.Now()
	n.live = liveness{rtt: c.lastRTT, pingAt: never}
	// If a second Hello is slow too, the cause is the gateway, and a third would only start its work again.
	if !c.greeted {
		n.expectWelcome()
		if c.schedule.isSearching() { // otherwise a late Welcome raises no doubt, because authentication takes time
			n.live.asked(n.age())
		}
	}
	c.greeted = true
	hello := wire.Hello{Minor: wire.Minor, Instance: c.cfg.Instance, Token: n.token, Agent: c.cfg.Agent, Guest: c.guest}
	n.out, n.token = append(n.out, hello.Append(nil)), nil
	c.requestRooms()
	n.wakeWriter()
}

// requestRooms sends the resumes and joins that the socket has not carried yet. Resumes go first, so that no join reclaims
// their seats. c.mu must be held.
func (c *Client) requestRooms() {
	rooms := slices.Clone(c.rooms)
	for _, resumes := range []bool{true, false} {
		for _, r := range rooms {
			if r.asked == 0 && (r.token != nil) == resumes {
				r.request()
			}
		}
	}
}

// serve reads a connection until it ends.
func (c *Client) serve(n *conn) (end *ending) {
	closing := make(chan struct{})
	stop := context.AfterFunc(c.life, func() {
		defer close(closing)
		c.mu.Lock()
		n.closeGracefully(&ending{err: ErrClosed})
		c.mu.Unlock()
		n.net.hurry(closeTimeout)
	})
	n.beats = time.NewTicker(welcomeTimeout) // until Welcome has the interval
	defer n.beats.Stop()
	writer := make(chan struct{})
	go func() {
		defer close(writer)
		c.write(n)
	}()
	welcome, msg, err := n.readWelcome()
	if err == nil {
		c.welcomed(n, welcome, msg)
		end = c.listen(n)
		err = end.err
	} else {
		err = fmt.Errorf("connect to %s: %w", n.url, err)
		end, n.retryAfter = failureOf(err)
		n.end(end)
	}
	if !stop() {
		<-closing
	}
	<-writer
	c.connectionLost(n, end, err)
	return end
}

// failureOf interprets an error from before Welcome. It returns the reason, and the delay that the gateway asked for or -1.
func failureOf(err error) (*ending, time.Duration) {
	end, retryAfter := &ending{err: err}, time.Duration(-1)
	var closed *websocket.CloseError
	if errors.As(err, &closed) && closed.Code >= 4000 && closed.Code < 5000 {
		end.code = wire.Code(closed.Code)
		end.err = fmt.Errorf("%w", &wire.Error{Code: end.code, Text: closed.Text})
	}
	var told *wire.Error
	if errors.As(err, &told) {
		if told.Code >= 4000 { // the error frame has the full text, the close frame a short one
			end.code, end.err = told.Code, fmt.Errorf("%w", told)
		}
		if told.RetryMS > 0 {
			retryAfter = time.Duration(told.RetryMS) * time.Millisecond
		}
	}
	var r *badHandshake
	if errors.As(err, &r) {
		retryAfter = r.after
	}
	return end, retryAfter
}

// welcomed starts using a connection, and sends the requests that have waited for that. msg is the encoded f.
func (c *Client) welcomed(n *conn, f wire.Welcome, msg []byte) {
	c.mu.Lock()
	now := n.age()
	c.heard(n, msg, now)
	n.welcome, n.welcomedAt = f, now
	n.pace, n.spoke, n.deadline = newPace(f.FrameRate, f.ByteRate), false, time.Time{}
	n.beats.Reset(n.heartbeat() / 2)
	n.live.answered(now, 0)
	if n.live.wokeAt != 0 {
		n.ping()
	}
	c.conn, c.lastErr = n, nil
	c.user, c.guest = f.User, cmp.Or(f.Guest, c.guest)
	c.greeted = false
	c.schedule.reached()
	if !isClosed(c.opens) {
		close(c.opens)
	}
	c.requestRooms()
	for _, b := range c.browses {
		b.ask(c)
	}
	c.emitGaveUp()
	c.mu.Unlock()
	n.wakeWriter()
	c.deliver()
}

// listen handles frames until the connection ends.
func (c *Client) listen(n *conn) *ending {
	for {
		msg, err := n.read()
		if err != nil {
			return n.endOf(err)
		}
		c.mu.Lock()
		n.heard = true
		now := n.age()
		c.heard(n, msg, now)
		err = c.frame(n, msg)
		c.setTimer(n, now)
		c.emitGaveUp()
		c.mu.Unlock()
		c.deliver()
		if err != nil {
			n.end(&ending{err: err})
		}
	}
}

// connectionLost cleans up after a connection. err is the error for Dial to report.
func (c *Client) connectionLost(n *conn, end *ending, err error) {
	c.mu.Lock()
	c.socket, c.conn, c.lastErr, c.lastRTT = nil, nil, err, n.live.rtt
	if n.timer != nil {
		n.timer.Stop()
	}
	if n.moveOn != nil {
		n.moveOn.Stop()
	}
	for _, r := range append([]*Room(nil), c.rooms...) {
		r.dropped(end)
	}
	c.emitGaveUp()
	c.mu.Unlock()
	c.deliver()
}

// finish stops the client permanently.
func (c *Client) finish(cause error) {
	c.mu.Lock()
	c.endCause = cause
	e := &wire.Error{Code: wire.CodeLeft, Text: cause.Error()}
	errors.As(cause, &e)
	for _, r := range append([]*Room(nil), c.rooms...) {
		if errors.Is(cause, ErrClosed) {
			r.end(cause)
		} else {
			r.ended(e.Code, e.Text, cause)
		}
	}
	for _, b := range c.browses {
		b.fail(cause)
	}
	c.mu.Unlock()
	c.deliver()
}

// emitGaveUp queues the GaveUp events, which arise outside the run loop. c.mu must be held.
func (c *Client) emitGaveUp() {
	for _, r := range c.rooms {
		if r.gaveUp.From != 0 {
			e := r.gaveUp
			r.gaveUp = GaveUp{}
			c.emit(r, &e)
		}
	}
}

func millis(ms uint32) time.Duration { return time.Duration(ms) * time.Millisecond }

func isClosed(ch chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

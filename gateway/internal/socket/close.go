package socket

import (
	"errors"
	"net"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// ErrStop ends the reader of a connection whose close code is already decided.
var ErrStop = errors.New("connection is closing")

// closeError is an error that closes the connection with a code.
type closeError struct {
	code wire.Code
	text string
}

func (e *closeError) Error() string { return e.code.String() + ": " + e.text }

// CloseWith returns the error with which a Handler closes its connection.
func CloseWith(code wire.Code, text string) error { return &closeError{code, text} }

const slowText = "the client reads too slowly"

var errFlood = &closeError{wire.CloseFlood, "frame rate limit exceeded"}

// finish ends the connection after its reader has ended with err.
func (c *Conn) finish(err error) {
	c.sendEnd(err)
	if c.pending != nil {
		c.srv.pending.remove(c.pending)
	}
	c.handler.Ending(err)
	c.waiter.Load().release()
	c.linger()
	c.handler.Closed()
	c.srv.metrics.Closes.WithLabelValues(metrics.CloseLabel(uint16(c.CloseCode()))).Inc()
	c.srv.group.Untrack()
}

// errorBeforeClose maps the close codes that are preceded by an error frame to that frame's code.
var errorBeforeClose = map[wire.Code]wire.Code{
	wire.CloseBadFrame: wire.CodeBadFrame, wire.CloseUnauthorized: wire.CodeUnauthorized, wire.CloseNotYet: wire.CodeUnavailable,
}

// sendEnd sends the client the reason for closing its connection.
func (c *Conn) sendEnd(err error) {
	var e *closeError
	var broken *ws.Error
	var closed *ws.Closed
	switch {
	case errors.As(err, &e):
		if code, ok := errorBeforeClose[e.code]; ok {
			c.Put(Encode(wire.ErrorFrame{Error: wire.Error{Code: code, Text: e.text}}))
		}
		c.logDisconnect(err)
		c.Close(e.code, e.text)
	case errors.As(err, &broken):
		c.logDisconnect(err)
		c.decideClose(wire.Code(ownCode(broken.Code)), broken.Text)
		c.sendClose(ownCode(broken.Code), broken.Text, false)
	case errors.As(err, &closed):
		code := closed.Code
		if code == ws.StatusNone {
			code = ws.StatusNormal
		}
		c.ensureExtra().code.CompareAndSwap(0, uint32(ws.StatusNormal)) // regardless of the client's code
		c.sendClose(code, "", false)
	case !c.Out.closing(): // the connection broke
		c.ensureExtra().code.CompareAndSwap(0, uint32(ws.StatusNone)+1)
		c.Out.close()
	}
}

// ownCode maps the status of a WebSocket violation to a Limpet close code, if there is one. Clients reconnect after a
// standard WebSocket code, and would repeat the violation.
func ownCode(status uint16) uint16 {
	switch status {
	case ws.StatusUnsupported:
		return uint16(wire.CloseBadFrame)
	case ws.StatusTooBig:
		return uint16(wire.CloseTooBig)
	}
	return status
}

func (c *Conn) logDisconnect(err error) {
	c.srv.sampledLog.Info().Err(err).Func(c.handler.Describe).Msg("client disconnected by gateway")
}

// Close closes the connection with a code. It does not block, and any goroutine may call it.
func (c *Conn) Close(code wire.Code, text string) {
	c.decideClose(code, text)
	c.sendClose(uint16(code), text, code == wire.CloseSlow)
}

// CutOff closes the connection because the client is better served by another gateway.
func (c *Conn) CutOff(text string) {
	c.ensureExtra().cutOff.Store(true)
	c.Close(wire.CloseCutOff, text)
}

// Displaced reports whether CutOff or a shutdown has closed the connection. A client cannot cause either.
func (c *Conn) Displaced() bool {
	e := c.extra.Load()
	return e != nil && (e.cutOff.Load() || c.CloseCode() == wire.CloseShutdown)
}

// Closing reports whether the connection is closing or closed.
func (c *Conn) Closing() bool { return c.Out.closing() }

// CloseCode returns the code with which the connection closes, or 0. It is ws.StatusNormal for any close frame of the client.
func (c *Conn) CloseCode() wire.Code {
	if e := c.extra.Load(); e != nil {
		return wire.Code(e.code.Load())
	}
	return 0
}

// sendClose queues a close frame as the last frame. hurry drops the frames queued before it.
func (c *Conn) sendClose(code uint16, text string, hurry bool) {
	f := newFrame(ws.MaxControl)
	f.b = ws.AppendClose(f.b, code, text)
	sealed := c.Out.seal(f, hurry)
	f.Release()
	if !sealed {
		return
	}
	c.ensureExtra().code.CompareAndSwap(0, uint32(code))
	c.Out.flush()
	c.wake()
}

// linger lets the close frame arrive, then closes the socket. Closing a socket with unread data resets the connection,
// and the frame would be lost.
func (c *Conn) linger() {
	late := time.AfterFunc(c.lingerTime(), c.Abort)
	defer late.Stop()
	c.Out.flush()
	c.waitForWriter()
	if !c.Out.failed() {
		if nc, err := c.runtimeConn(); err == nil && halfClose(nc) {
			_ = nc.SetReadDeadline(time.Now().Add(c.lingerTime()))
			discard(nc)
		}
	}
	c.closeSocket()
}

// halfClose shuts down the sending half of a connection, and reports whether that succeeded.
func halfClose(nc net.Conn) bool {
	half, ok := nc.(interface{ CloseWrite() error })
	return ok && half.CloseWrite() == nil
}

// Abort ends a closing connection without waiting for the client.
func (c *Conn) Abort() {
	c.Out.abort()
	c.waiter.Load().close()
}

// closeSocket closes the socket.
func (c *Conn) closeSocket() {
	c.Out.close()
	c.waiter.Load().close()
	c.Out.free()
}

// discard reads and drops data, up to a limit, until the peer closes.
func discard(nc net.Conn) {
	var b [512]byte
	for range 4096 {
		if _, err := nc.Read(b[:]); err != nil {
			return
		}
	}
}

// shutdownLingerShare divides Limits.Linger for a gateway that shuts down or restarts. The next process cannot serve anybody
// until the slowest connection has ended, and a client that misses this close frame reconnects all the same.
const shutdownLingerShare = 10

// lingerTime returns how long the connection's close frame may take to arrive.
func (c *Conn) lingerTime() time.Duration {
	if c.CloseCode() == wire.CloseShutdown {
		return c.srv.limits.Linger / shutdownLingerShare
	}
	return c.srv.limits.Linger
}

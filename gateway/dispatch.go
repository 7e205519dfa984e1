package gateway

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Handle implements socket.Handler. Frames of unknown types are ignored: they come from
// clients of a newer minor version.
func (c *conn) Handle(msg []byte) error {
	if c.AwaitsHello() {
		return c.hello(msg)
	}
	if missingRef(msg) {
		return c.rejectRequest(msg, errNoRef)
	}
	switch wire.TypeOf(msg) {
	case wire.TypeInput:
		return c.handleInput(msg)
	case wire.TypePing:
		return c.handlePing(msg)
	case wire.TypeRequest:
		return c.handleRequest(msg)
	case wire.TypeTimed:
		return c.handleTimed(msg)
	case wire.TypeEcho:
		return c.handleEcho(msg)
	case wire.TypeAges:
		return c.handleAges(msg)
	case wire.TypeSkip:
		return c.handleSkip(msg)
	case wire.TypeLeave:
		return c.handleLeave(msg)
	case wire.TypeJoin:
		return c.handleJoin(msg)
	case wire.TypeSettings:
		return c.handleSettings(msg)
	case wire.TypeResume:
		return c.handleResume(msg)
	case wire.TypeFind:
		return c.handleFind(msg)
	case wire.TypeBrowse:
		return c.handleBrowse(msg)
	case wire.TypeQuit:
		return c.handleQuit(msg)
	case wire.TypeHello:
		return socket.CloseWith(wire.CloseBadFrame, "second hello")
	case 0:
		return socket.CloseWith(wire.CloseBadFrame, "empty message")
	}
	return nil
}

func badFrame(err error) error { return socket.CloseWith(wire.CloseBadFrame, err.Error()) }

var errNoRef = errors.New("request ref must not be 0")

// missingRef reports whether a message is a request with ref 0. Its response would look like a connection error.
func missingRef(msg []byte) bool {
	switch wire.TypeOf(msg) {
	case wire.TypeJoin, wire.TypeResume, wire.TypeFind, wire.TypeBrowse:
		return len(msg) >= 5 && binary.BigEndian.Uint32(msg[1:]) == 0
	}
	return false
}

func (c *conn) handleInput(msg []byte) error {
	f, err := wire.DecodeInput(msg)
	var head [routing.MaxHead]byte
	return c.forward(f.Handle, f.N, err, peer.KindInput, peer.AppendInput(head[:0], peer.Who{}, f.N, nil), f.Payload)
}

func (c *conn) handleRequest(msg []byte) error {
	f, err := wire.DecodeRequest(msg)
	var head [routing.MaxHead]byte
	return c.forward(f.Handle, f.N, err, peer.KindRequest, peer.AppendRequest(head[:0], peer.Who{}, f.N, f.Answered, nil), f.Payload)
}

func (c *conn) handleSkip(msg []byte) error {
	f, err := wire.DecodeSkip(msg)
	var head [routing.MaxHead]byte
	return c.forward(f.Handle, f.To, err, peer.KindSkip, peer.AppendSkip(head[:0], peer.Who{}, f.From, f.To), nil)
}

func (c *conn) handleLeave(msg []byte) error {
	f, err := wire.DecodeLeave(msg)
	var head [routing.MaxHead]byte
	leave := peer.AppendLeave(head[:0], peer.Who{}, f.N)
	if f.GivesUp {
		leave = peer.AppendGivesUp(leave)
	}
	return c.forward(f.Handle, f.N, err, peer.KindLeave, leave, nil)
}

// maxInputNumber is the highest input number that a JavaScript number can hold.
const maxInputNumber wire.Input = 1<<53 - 1

var errNumber = errors.New("input number exceeds 2^53-1")

// forward sends a member's message to its room. n is the highest input number in the client's frame, and err is the
// error from decoding the frame.
func (c *conn) forward(h wire.Handle, n wire.Input, err error, kind peer.Kind, head, tail []byte) error {
	if err == nil && n > maxInputNumber {
		err = errNumber
	}
	if err != nil {
		return badFrame(err)
	}
	switch err := c.Forward(h, kind, head, tail); {
	case err == nil:
	case errors.Is(err, routing.ErrNotMember):
		c.g.metrics.Input.Limited.Inc()
		c.sendLimitedError(h, wire.Refuse(wire.CodeNotMember, err.Error()))
	case errors.Is(err, routing.ErrSpectator):
		c.sendLimitedError(h, wire.Refuse(wire.CodeUnauthorized, err.Error()))
	case errors.Is(err, link.ErrFull):
		c.g.metrics.Input.Full.Inc()
		c.sendLimitedError(h, &wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: "the queue to the room's host is full: retry"})
	default: // the room has no host; the client resends after it is reattached
		c.g.metrics.Input.Waiting.Inc()
	}
	return nil
}

// errorRate limits the errors per second that a client can trigger at will.
const errorRate = 4

// sendLimitedError sends an error, subject to errorRate.
func (c *conn) sendLimitedError(h wire.Handle, e *wire.Error) {
	if c.ensureExtra().errors.Allow(c.Since(time.Now()), errorRate) {
		c.SendError(0, h, e)
	}
}

func (c *conn) handlePing(msg []byte) error {
	echo, err := wire.DecodePing(msg)
	if err != nil {
		return badFrame(err)
	}
	c.Reply(socket.PongFrame(echo))
	return nil
}

// rejectRequest handles a request that failed to decode. A complete but invalid request gets an error frame; a
// truncated one closes the connection.
func (c *conn) rejectRequest(msg []byte, err error) error {
	if errors.Is(err, wire.ErrShort) || len(msg) < 5 {
		return badFrame(err)
	}
	if inner := errors.Unwrap(err); inner != nil { // drop the frame's name, which means nothing to a player
		err = inner
	}
	var e *wire.Error
	if !errors.As(err, &e) {
		e = wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	c.SendError(binary.BigEndian.Uint32(msg[1:]), 0, e)
	return nil
}

package call

import (
	"errors"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file says what the sender of an event is told about the handler's error.

// FailedText is what a client is told about an input on which the handler has failed.
const FailedText = "the room's handler failed on this input"

// IsInvalid reports whether err means that data did not reach a route's function.
func IsInvalid(err error) bool {
	_, ok := err.(route.Error)
	return ok
}

// IsLost reports whether err means that a route's function has taken effect, but
// its result cannot be sent.
func IsLost(err error) bool {
	_, ok := err.(route.LostResult)
	return ok
}

// NoteInvalid logs invalid data from m, and returns the text for its client.
func (c *Caller) NoteInvalid(m *member.Member, err error) string {
	text := stream.Reason(err.Error())
	c.env.Log.Debug("invalid data from a member", "member", m.WireID, "user", m.Identity.User, "err", text)
	return text
}

// RejectInput reports the error of input n to the member's connection. Unlike a response, the report is not sent again after
// a reconnect.
func (c *Caller) RejectInput(m *member.Member, n wire.Input, err error) {
	c.env.MustStore() // or a crash could make it succeed after all
	code, text := wire.CodeRefused, reason.TextInputFailed
	if refusal, ok := errors.AsType[*rooms.Refusal](err); ok {
		text = stream.Reason(refusal.Text)
	} else if errors.Is(err, ErrPanicked) {
		code, text = wire.CodeInputFailed, FailedText
	} else if IsInvalid(err) {
		code, text = wire.CodeBadRequest, c.NoteInvalid(m, err)
	} else {
		c.env.Log.Warn("input failed", "member", m.WireID, "conn", m.Conn.String(), "user", m.Identity.User, "err", err)
	}
	c.members.Out.TellFailed(m, n, code, text)
}

// ResponseOf converts a handler's result for the member.
func (c *Caller) ResponseOf(m *member.Member, data []byte, err error) (wire.Code, []byte) {
	code := wire.CodeNone
	var refusal *rooms.Refusal
	switch {
	case errors.As(err, &refusal):
		code, data = wire.CodeRefused, []byte(stream.Reason(refusal.Text))
	case errors.Is(err, ErrPanicked):
		code, data = wire.CodeInputFailed, []byte(FailedText)
	case IsInvalid(err):
		code, data = wire.CodeBadRequest, []byte(c.NoteInvalid(m, err))
	case IsLost(err):
		c.env.Log.Error("request was handled, but its response cannot be sent", "member", m.WireID, "err", err)
		code, data = wire.CodeAnswerLost, LostText(err)
	case err != nil:
		c.env.Log.Warn("request failed", "member", m.WireID, "conn", m.Conn.String(), "user", m.Identity.User, "err", err)
		code, data = wire.CodeRefused, []byte(reason.TextRequestFailed)
	case len(data) > wire.MaxPayload:
		c.members.Out.NoteOversize(len(data))
		code, data = wire.CodeTooBig, []byte("the response exceeds the size limit")
	}
	return code, data
}

// LostText returns the text of wire.CodeAnswerLost for a route.LostResult.
func LostText(err error) []byte {
	return []byte(stream.Reason("the request was handled, but " + err.Error()))
}

// ErrJoinFailed refuses a join on which the handler has failed.
var ErrJoinFailed = wire.Refuse(wire.CodeInputFailed, "the room's handler failed on this join")

// JoinRefusal returns the error for a failed join in a room that has not closed, or nil.
func (c *Caller) JoinRefusal(m *member.Member, err error) *wire.Error {
	var refusal *rooms.Refusal
	switch {
	case m.Gone():
		return wire.Refuse(wire.CodeKicked, c.members.KickedFor(m.WireID))
	case errors.As(err, &refusal):
		return wire.Refuse(wire.CodeRefused, refusal.Text)
	case errors.Is(err, ErrPanicked):
		return ErrJoinFailed
	case IsInvalid(err):
		return wire.Refuse(wire.CodeRefused, "join data: "+c.NoteInvalid(m, err))
	case err != nil:
		c.env.Log.Warn("join failed", "member", m.WireID, "conn", m.Conn.String(), "user", m.Identity.User, "err", err)
		return wire.Refuse(wire.CodeRefused, "the room rejected the join")
	}
	return nil
}

// ErrCommandFailed is the response to a command on which the handler has failed.
var ErrCommandFailed = wire.Refuse(wire.CodeInputFailed, "the room's handler failed on this command")

// CommandRefusal converts a handler's error to the error for the backend.
func (c *Caller) CommandRefusal(err error) *wire.Error {
	var refusal *rooms.Refusal
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refusal):
		return wire.Refuse(wire.CodeRefused, refusal.Text)
	case errors.Is(err, ErrPanicked):
		return ErrCommandFailed
	case IsInvalid(err):
		return wire.Refuse(wire.CodeRefused, stream.Reason(err.Error()))
	case IsLost(err):
		c.env.Log.Error("command was handled, but its response cannot be sent", "err", err)
		return wire.Refuse(wire.CodeInputFailed, stream.Reason("the command was handled, but "+err.Error()))
	}
	c.env.Log.Warn("command failed", "err", err)
	return wire.Refuse(wire.CodeRefused, "the room rejected the command or settings")
}

// ErrNotCreated rejects a message that has overtaken the one for which its room was created.
var ErrNotCreated = errors.New("the room has not been created yet")

// OutcomeOf converts a handler's result for the sender.
func OutcomeOf(data []byte, err error) (mail.Code, []byte) {
	code := mail.Replied
	if refusal, ok := errors.AsType[*rooms.Refusal](err); ok {
		code, data = mail.Refused, []byte(stream.Reason(refusal.Text))
	} else if errors.Is(err, ErrNotCreated) {
		code, data = mail.NoRoom, nil
	} else if err != nil {
		code, data = mail.Failed, []byte(stream.Reason(err.Error()))
	}
	return code, data
}

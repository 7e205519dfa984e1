package mail

import (
	"errors"

	"github.com/limpet-games/limpet/rooms"
)

// outboxFull is the outcome of an offer that could not be sent. No packet has it.
const outboxFull Code = 255

// ErrorOf returns the error that a handler receives for an outcome, or nil.
func ErrorOf(code Code, data []byte) error {
	switch code {
	case Replied:
		return nil
	case Refused:
		return rooms.Refuse(string(data))
	case NoRoom:
		return rooms.ErrNoRoom
	case Full:
		return rooms.ErrFull
	case Locked:
		return rooms.ErrLocked
	case outboxFull:
		return rooms.ErrOutboxFull
	}
	return errors.New(string(data))
}

// OutcomeOf is the inverse of ErrorOf.
func OutcomeOf(err error) (Code, []byte) {
	refusal, refused := errors.AsType[*rooms.Refusal](err)
	switch {
	case err == nil:
		return Replied, nil
	case refused:
		return Refused, []byte(refusal.Text)
	case errors.Is(err, rooms.ErrNoRoom):
		return NoRoom, nil
	case errors.Is(err, rooms.ErrFull):
		return Full, nil
	case errors.Is(err, rooms.ErrLocked):
		return Locked, nil
	case errors.Is(err, rooms.ErrOutboxFull):
		return outboxFull, nil
	}
	return Failed, []byte(err.Error())
}

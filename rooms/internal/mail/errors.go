package mail

import (
	"errors"

	"github.com/limpet-games/limpet/rooms"
)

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
	}
	return errors.New(string(data))
}

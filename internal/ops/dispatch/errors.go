package dispatch

import (
	"errors"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// NotSentError is the error of a command that its node cannot have received.
type NotSentError struct{ Err error }

// Error returns the text of Err.
func (e *NotSentError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *NotSentError) Unwrap() error { return e.Err }

// IsUnsupported reports whether a node rejected a command because its release does not support it.
func IsUnsupported(err error) bool {
	why := reason.Of(err)
	return why == reason.NoSuchCommand || why == reason.NoSuchCall
}

// IsNoRoom reports whether err has the code wire.CodeNoRoom.
func IsNoRoom(err error) bool {
	var e *wire.Error
	return errors.As(err, &e) && e.Code == wire.CodeNoRoom
}

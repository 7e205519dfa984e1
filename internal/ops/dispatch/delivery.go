package dispatch

import (
	"errors"
	"net/http"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/wire"
)

// Delivery tracks the attempts to execute one command. The zero value is ready to use.
type Delivery struct {
	Unknown bool // some attempt may have taken effect
}

// Failed records the error of an attempt, and reports whether that attempt may have taken effect.
func (d *Delivery) Failed(err error) (unknown bool) {
	var e *wire.Error
	if errors.As(err, &e) {
		unknown = e.Code == wire.CodeTimeout || link.AnswerDropped(err)
	} else {
		unknown = !errors.As(err, new(*NotSentError))
	}
	d.Unknown = d.Unknown || unknown
	return unknown
}

// Outcome returns the error to report, given that of the last attempt. Status 503 guarantees that no attempt took
// effect, so such an error becomes a timeout if one may have.
func (d *Delivery) Outcome(err error) error {
	if err == nil || !d.Unknown || !IsUnavailable(err) {
		return err
	}
	return wire.Refuse(wire.CodeTimeout, "the request may have taken effect: "+wire.CodeOf(err).Text)
}

// IsUnavailable reports whether err maps to status 503. Link errors do.
func IsUnavailable(err error) bool {
	return HTTPStatus(wire.CodeOf(err).Code) == http.StatusServiceUnavailable
}

// HTTPStatus returns the backend API's status for an error code.
func HTTPStatus(c wire.Code) int {
	switch c {
	case wire.CodeBadRequest:
		return http.StatusBadRequest
	case wire.CodeNoRoom, wire.CodeUnknownKind:
		return http.StatusNotFound
	case wire.CodeRoomExists:
		return http.StatusConflict
	case wire.CodeTooBig:
		return http.StatusRequestEntityTooLarge
	case wire.CodeRefused:
		return http.StatusUnprocessableEntity
	case wire.CodeInputFailed:
		return http.StatusInternalServerError
	case wire.CodeTimeout:
		return http.StatusGatewayTimeout
	}
	return http.StatusServiceUnavailable
}

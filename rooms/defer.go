package rooms

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// ResponseID identifies a response that was postponed with [Defer]. It is unique
// in its room, and can be saved in the state, used as a map key or a timer's
// name, and sent in a message.
type ResponseID string

// Defer postpones the response to the request or message that is being handled,
// until [Respond] is called with the returned ID, also after a crash or a
// migration. The handler's own response is ignored. If it returns an error, that
// is the response, and the ID is void. Later requests and messages are handled
// meanwhile.
//
// A deferred request is dropped when its member leaves or reloads the page. A
// deferred message fails with [ErrNoRoom] if the room closes without a response.
//
// Repeated calls in one event return the same ID. Defer panics if no request or
// message is being handled.
func Defer(r Room) ResponseID {
	d, ok := r.(interface{ Defer() ResponseID })
	if !ok {
		panic(fmt.Sprintf("%T does not support deferred responses", r))
	}
	return d.Defer()
}

// Respond sends a postponed response, or rejects the request or message if err
// is not nil; use [Refuse] to give a reason. A []byte is sent as is, nil as no
// data, and any other value as JSON.
//
// It returns an error, and sends nothing, if id is not waiting for a response: it
// has one, or its member has left.
//
// It also does so if the response cannot be encoded, as with NaN, or exceeds 64 KiB.
// Unless the handler sends another one before it returns, the error is logged, and
// a request fails with "answer_lost". A message keeps waiting for its response.
//
// Use the goods of a deferred message only if Respond succeeds. In a closed room
// that an operator has brought back, the sender may have had its refund already.
func Respond(r Room, id ResponseID, response any, err error) error {
	d, ok := r.(interface {
		Respond(id ResponseID, data []byte, err error) error
	})
	if !ok {
		return fmt.Errorf("respond: %T does not support deferred responses", r)
	}
	if err != nil {
		return d.Respond(id, nil, err)
	}
	encode := route.EncodeResult
	if w, ok := r.(interface{ IsRequest(ResponseID) bool }); ok && w.IsRequest(id) {
		encode = route.EncodeResponse
	}
	data, err := encode(response)
	if err == nil {
		return d.Respond(id, data, nil)
	}
	if f, ok := r.(interface{ FailResponse(ResponseID, error) error }); ok {
		return f.FailResponse(id, err)
	}
	return fmt.Errorf("respond: %w", err)
}

// MaxDeferred is the maximum number of postponed responses per room, of which 64
// may be for one member. At the limit, further requests and messages are
// rejected without a call of the handler.
const MaxDeferred = 4096

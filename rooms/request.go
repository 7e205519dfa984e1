package rooms

// Requested is the form of [OnRequest] for raw bytes. A request (RPC) is an input
// whose sender waits for a response.
//
// Request is called like Input: exactly once per request, in order with the
// member's other inputs. The response leaves only when the room is saved with
// the request, so no crash undoes it. data is valid only during the call.
//
// The member receives the response, at most 64 KiB, after all messages sent to
// it earlier and after the matching shared state. An error rejects the request
// but does not undo any changes; use [Refuse] to give the player a reason. If
// the call kicks the sender, the player receives the kick instead of a
// response. To respond later, see [Defer].
type Requested interface {
	Request(r Room, m Member, data []byte) (answer []byte, err error)
}

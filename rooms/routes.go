package rooms

import (
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Route is an entry of [Kind.Routes]: a function that handles one type of data.
// The function is usually a method of the handler:
//
//	Routes: []rooms.Route{rooms.OnInput((*game).move), rooms.OnRequest((*game).buy)}
//
// Its argument In is a named struct. Senders encode it as a JSON object with the
// name of the Go type in the field "type", as [Encode] does. Missing fields are
// zero, and a field that a deploy has removed is ignored. Invalid JSON, an unknown
// type, a field of the wrong type or a value in any other unknown field is rejected
// with an error that says so, and no function is called; see [Kind.Obsolete].
//
// Between rooms, only a field that the sender's own build would ignore is
// ignored. With any other, a message waits for the rollout and then fails, a
// transfer fails, and a reply waits like a failed call.
//
// JSON omits unexported fields, so a kind is invalid if In has one at any depth,
// unless it is tagged `json:"-"`. A result may have them beside exported ones.
//
// If In is []byte, the function receives all data that names no other route's
// type, and that data need not be JSON. The bytes are valid only during the call.
//
// As in encoding/json, the case of field names is ignored, and a Go array takes a
// JSON array of any length. To check the length, use a slice. The TypeScript types
// also allow the shared state's spelling of a field, except for the inputs of a
// kind with prediction.
type Route route.Route

// OnInput returns a route for inputs of type In, which have at most 16 KiB. Inputs
// arrive exactly once, in the order in which the client sent them. If f returns an
// error, the client receives a "failed" event; use [Refuse] to give the player a
// reason. An error does not undo any changes.
//
// A kind with routes for neither inputs nor requests ignores inputs.
func OnInput[H Handler, In any](f func(h H, r Room, m Member, in In) error) Route {
	return Route(route.New[H, In, any](route.Input, f, func(e route.Event) ([]byte, error) {
		in, err := route.ArgumentOf[In](&e)
		if err != nil {
			return nil, err
		}
		return nil, f(e.Handler.(H), e.Room.(Room), e.Member.(Member), in)
	}))
}

// OnRequest returns a route for requests of type In. A request is an input whose
// sender waits for a response: f is called exactly once, in order with the member's
// other inputs. An error rejects the request but does not undo any changes; use
// [Refuse] to give the player a reason. To let another room respond, see [Forward],
// and to respond later, see [Defer].
//
// The response, at most 64 KiB, is sent as JSON, a []byte as is, and a nil any as no
// data. If JSON cannot carry it, as with NaN, the request fails with "answer_lost".
//
// A response leaves only when the room is saved with the request, so no crash undoes
// it. The member receives it after all messages sent to it earlier, and after the
// matching shared state. If f kicks the sender, the player receives the kick instead.
func OnRequest[H Handler, In, Out any](f func(h H, r Room, m Member, in In) (Out, error)) Route {
	return Route(route.New[H, In, Out](route.Request, f, func(e route.Event) ([]byte, error) {
		in, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		return route.Response(f(e.Handler.(H), e.Room.(Room), e.Member.(Member), in))
	}))
}

// OnMessage returns a route for messages of type In from other rooms; see [Send].
// from is the sender's ID, which players cannot forge. The reply is sent as JSON, or
// a []byte as is; for none, use any as Out and return nil. To reply later, see [Defer].
//
// An error tells the sender that nothing happened, but does not undo any changes, so
// check first and change afterwards. Use [Refuse] to give the sender a reason.
//
// A reply that exceeds [MaxMessageBytes], or that JSON cannot carry, is logged and
// fails a lookup. The sender of a message gets an empty reply, because an error would
// make it undo a message that has taken effect.
//
// If f panics or hangs, the room is restored to before the call, and the message
// fails. If that recurs, the same message from the same room fails without a call,
// and after several failures similar messages wait; see [Handler].
func OnMessage[H Handler, In, Out any](f func(h H, r Room, from string, in In) (Out, error)) Route {
	return Route(route.New[H, In, Out](route.Message, f, func(e route.Event) ([]byte, error) {
		in, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		return route.Result(f(e.Handler.(H), e.Room.(Room), e.Peer, in))
	}))
}

// OnReply returns a route for the outcomes of this room's messages of type In. f is
// called exactly once for each successful [Send], when the outcome is durable in the
// target. It receives the message as it was sent, and its reply or its error. For
// types without such a route, and after the room has closed, replies are discarded,
// and a message that has failed is kept for the operator as a failed call; but see
// [Notify]. For a function that only needs the failures, see [OnFailure].
//
// An error is definite: the target has rejected the message or will never see it. It
// is a [*Refusal] if the target returned one, [ErrNoRoom], or another error that says
// why. There is no timeout.
//
// The outcomes from one room arrive in the order of the messages, except deferred
// ones. They are not ordered with that room's own messages.
//
// A message is stored until it has an outcome. If a build has dropped or renamed
// the route of such a message, or has no place for one of its fields, the outcome
// waits for a build that has it, unless [Kind.Obsolete] names it.
//
// Within one build, a reply that does not fit Out is logged. f then gets the parts
// that do, and no error, because the message has taken effect.
//
// If f panics or hangs, the room is restored to before the call, which is retried
// later. If that recurs, similar outcomes wait for their first call too.
func OnReply[H Handler, In, Out any](f func(h H, r Room, to string, sent In, reply Out, err error)) Route {
	return Route(route.New[H, In, Out](route.Reply, f, func(e route.Event) ([]byte, error) {
		sent, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		reply, err := route.DecodeResult[Out](e.Reply)
		f(e.Handler.(H), e.Room.(Room), e.Peer, sent, reply, e.Err)
		return nil, err
	}))
}

// OnCommand returns a route for commands of type In, from the game's HTTP routes or
// its backend. The response is sent as JSON, a []byte as is, and a nil any as no data,
// once the changes of f are durable. A command and its response have at most 64 KiB
// each. Use [Refuse] to reject a command with a reason.
//
// A command that is retried with the same Idempotency-Key within 15 minutes gets the
// first response, and f is not called again.
func OnCommand[H Handler, In, Out any](f func(h H, r Room, in In) (Out, error)) Route {
	return Route(route.New[H, In, Out](route.Command, f, func(e route.Event) ([]byte, error) {
		in, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		return route.Result(f(e.Handler.(H), e.Room.(Room), in))
	}))
}

// OnJoin returns the route for joins. f is called when a player asks to join, and
// returns nil to admit the player or an error to reject it; use [Refuse] to give the
// player a reason. A kind without this route or [OnAdmit] admits every player.
//
// f receives the join data, which is at most 4 KiB of plain JSON of any type, or the
// zero value if there is none. The data comes from the client unless [LedFrom] names
// a room. A transfer whose data has none of the fields of In is rejected; struct{}
// ignores it.
//
// Send anything that the member also needs after a reconnect from [Syncer.Sync].
func OnJoin[H Handler, In any](f func(h H, r Room, m Member, data In) error) Route {
	return memberRoute(route.Join, f)
}

func memberRoute[H Handler, In any](role route.Role, f func(h H, r Room, m Member, data In) error) Route {
	return Route(route.New[H, In, any](role, f, func(e route.Event) ([]byte, error) {
		data, err := route.DecodeResult[In](e.Data)
		if err != nil {
			return nil, err
		}
		return nil, f(e.Handler.(H), e.Room.(Room), e.Member.(Member), data)
	}))
}

// OnConfigure returns the route for the settings with which the backend or a
// [Transfer] creates a room. They are at most 64 KiB of plain JSON of any type.
// Players cannot reach this route; see [OnCreate]. See [Kind.OptionalSettings] for
// rooms without settings.
//
// f is called once in the life of a room, right after Start, and its changes are
// saved before anybody joins. An error ends the room; use [Refuse] to give its
// creator a reason.
func OnConfigure[H Handler, In any](f func(h H, r Room, settings In) error) Route {
	return settingsRoute(route.Configure, f)
}

func settingsRoute[H Handler, In any](role route.Role, f func(h H, r Room, settings In) error) Route {
	return Route(route.New[H, In, any](role, f, func(e route.Event) ([]byte, error) {
		settings, err := route.DecodeResult[In](e.Data)
		if err != nil {
			return nil, err
		}
		return nil, f(e.Handler.(H), e.Room.(Room), settings)
	}))
}

// Tell sends players a reliable message, encoded as by [Encode]. List its type in
// [Kind.Tells], so that clients get it too. A message is dropped, and an error is
// logged, if it cannot be encoded, or if it has an [Own], a [Near] or a field tagged
// share:"-" that is not within a field tagged share:"reveal".
//
//	rooms.Tell(r, r.All(), Won{Score: 10})
func Tell(r Room, to Audience, msg any) {
	data, err := route.EncodeTold(msg)
	if err != nil {
		r.Log().Error("message to players dropped", "err", err)
		return
	}
	to.Send(data)
}

// Encode encodes a value for a [Route]. A named struct, or a pointer to one,
// becomes a JSON object with the name of its type in the field "type":
// Move{Cell: 4} is {"type":"Move","Cell":4}. A []byte is returned as is. Other
// values are errors, as are structs with a JSON field "type" of their own, or
// with an unexported field that is not tagged `json:"-"`.
func Encode(v any) ([]byte, error) { return route.Encode(v) }

package rooms

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/route"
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
// type. The bytes are valid only during the call.
//
// As in encoding/json, the case of field names is ignored, and a Go array takes a
// JSON array of any length. To check the length, use a slice. The TypeScript types
// also allow the shared state's spelling of a field, except for the inputs of a
// kind with prediction.
type Route route.Route

// OnInput returns a route for inputs of type In. If f returns an error, the
// client receives a "failed" event; use [Refuse] to give the player a reason.
// An error does not undo any changes.
//
// If a kind has such a route, [Handler.Input] is not called; see [Base].
func OnInput[H Handler, In any](f func(h H, r Room, m Member, in In) error) Route {
	return Route(route.New[H, In, any](route.Input, func(e route.Event) ([]byte, error) {
		in, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		return nil, f(e.Handler.(H), e.Room.(Room), e.Member.(Member), in)
	}))
}

// OnRequest returns a route for requests of type In, which replaces
// [Requested]. The response is sent as JSON, a []byte as is, and a nil any as no
// data. If JSON cannot carry it, as with NaN, the request fails with "answer_lost".
func OnRequest[H Handler, In, Out any](f func(h H, r Room, m Member, in In) (Out, error)) Route {
	return Route(route.New[H, In, Out](route.Request, func(e route.Event) ([]byte, error) {
		in, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		return route.Response(f(e.Handler.(H), e.Room.(Room), e.Member.(Member), in))
	}))
}

// OnMessage returns a route for messages of type In from other rooms, which
// replaces [Receiver]. from is the sender's ID. The reply is encoded like the
// response of [OnRequest]; for none, use any as Out and return nil. An error
// tells the sender that nothing happened, so check first and change afterwards.
//
// A reply that JSON cannot carry, such as one with a NaN, counts as an error of f
// and fails a lookup. The sender of a message gets an empty reply, because an
// error would make it undo a message that has taken effect.
func OnMessage[H Handler, In, Out any](f func(h H, r Room, from string, in In) (Out, error)) Route {
	return Route(route.New[H, In, Out](route.Message, func(e route.Event) ([]byte, error) {
		in, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		return route.Result(f(e.Handler.(H), e.Room.(Room), e.Peer, in))
	}))
}

// OnReply returns a route for the outcomes of this room's messages of type In,
// which replaces [Replied]. f receives the message as it was sent, and its reply
// or its error. For types without such a route, replies are discarded and errors
// are logged.
//
// A message is stored until it has an outcome. If a build has dropped or renamed
// the route of such a message, or has no place for one of its fields, the outcome
// waits for a build that has it, unless [Kind.Obsolete] names it.
//
// Within one build, a reply that does not fit Out is logged. f then gets the parts
// that do, and no error, because the message has taken effect. If f panics, it is
// retried; see [Replied].
func OnReply[H Handler, In, Out any](f func(h H, r Room, to string, sent In, reply Out, err error)) Route {
	return Route(route.New[H, In, Out](route.Reply, func(e route.Event) ([]byte, error) {
		sent, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		reply, err := route.DecodeResult[Out](e.Reply)
		f(e.Handler.(H), e.Room.(Room), e.Peer, sent, reply, e.Err)
		return nil, err
	}))
}

// OnCommand returns a route for commands of type In, from the game's HTTP routes
// or its backend. It replaces [Commander], whose rules apply. The response is
// encoded as for [OnRequest].
func OnCommand[H Handler, In, Out any](f func(h H, r Room, in In) (Out, error)) Route {
	return Route(route.New[H, In, Out](route.Command, func(e route.Event) ([]byte, error) {
		in, err := route.Decode[In](e.Data)
		if err != nil {
			return nil, err
		}
		return route.Result(f(e.Handler.(H), e.Room.(Room), in))
	}))
}

// OnJoin returns the route for joins, which replaces [Handler.Join]. f receives
// the join data, which is plain JSON of any type, or the zero value if there is
// none. The data comes from the client unless [LedFrom] names a room. A
// transfer whose data has none of the fields of In is rejected; struct{} ignores it.
func OnJoin[H Handler, In any](f func(h H, r Room, m Member, data In) error) Route {
	return memberRoute(route.Join, f)
}

func memberRoute[H Handler, In any](role route.Role, f func(h H, r Room, m Member, data In) error) Route {
	return Route(route.New[H, In, any](role, func(e route.Event) ([]byte, error) {
		data, err := route.DecodeResult[In](e.Data)
		if err != nil {
			return nil, err
		}
		return nil, f(e.Handler.(H), e.Room.(Room), e.Member.(Member), data)
	}))
}

// OnAdmit is like [OnJoin], for a kind that looks something up before each join.
// admit takes the place of [Kind.Admit], whose rules apply, and join receives its
// result. Use struct{} as In if there is no join data.
func OnAdmit[H Handler, In, Out any](
	admit func(ctx context.Context, a Applicant) (Out, error),
	join func(h H, r Room, m Member, data In, admitted Out) error,
) Route {
	return Route(route.New[H, In, Out](route.Join, func(e route.Event) ([]byte, error) {
		m := e.Member.(Member)
		data, err := route.DecodeResult[In](e.Data)
		if err != nil {
			return nil, err
		}
		admitted, err := route.DecodeResult[Out](Admitted(m))
		if err != nil {
			return nil, fmt.Errorf("result of the admission: %w", err)
		}
		return nil, join(e.Handler.(H), e.Room.(Room), m, data, admitted)
	}).WithAdmit(func(ctx context.Context, a Applicant) ([]byte, error) {
		out, err := admit(ctx, a)
		if err != nil {
			return nil, err
		}
		return route.EncodeResult(out)
	}))
}

// OnConfigure returns the route for a new room's settings, which are plain JSON
// of any type. It replaces [Configurer], whose rules apply. Players cannot reach
// it; see [OnCreate].
func OnConfigure[H Handler, In any](f func(h H, r Room, settings In) error) Route {
	return settingsRoute(route.Configure, f)
}

func settingsRoute[H Handler, In any](role route.Role, f func(h H, r Room, settings In) error) Route {
	return Route(route.New[H, In, any](role, func(e route.Event) ([]byte, error) {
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

// Base implements [Handler] with methods that do nothing. Embed it in a handler
// that does not need all of them, such as one with [Kind.Routes].
type Base struct{}

// Join admits every player.
func (Base) Join(Room, Member, []byte) error { return nil }

// Input ignores the input. If the kind has [OnRequest] routes, the client receives
// a "failed" event, since it probably meant to send a request.
func (Base) Input(r Room, _ Member, _ []byte) {
	if r, ok := r.(interface{ IgnoreInput() }); ok {
		r.IgnoreInput()
	}
}

// Leave does nothing.
func (Base) Leave(Room, Member, Reason) {}

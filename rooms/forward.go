package rooms

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Forward passes the request or message that is being handled on to another room. It
// sends msg as [Send] does, and that room's reply or refusal becomes the response,
// exactly once, despite crashes and deploys. The target may forward it in turn.
//
//	p.state.Gold -= in.Gold
//	return rooms.Forward[int](r, "guild/"+p.state.Guild, Credit{in.Gold})
//
// Forward returns zero and nil, for the route to return. So take goods before the call,
// and put them back in a route of [OnFailure]. That, or one of [OnReply], gets each
// failure before the player does, also if she has left or if msg could not be sent.
// Without such a route, a failure is treated as by [Notify], unless the player hears of it.
//
// If the target does not exist, the request is refused with "no such KIND".
//
// A player gets only those fields of the reply that the result of her request's route
// has, and no data if that is any. If the reply does not fit that type, an error is
// logged, and the request fails with "answer_lost". A room gets the reply as it is.
//
// The response is deferred meanwhile, with the limits of [Defer]. A room that closes
// still passes the outcome of a forwarded message back to its sender.
//
// Forward panics if no request or message is being handled, if that was forwarded
// before, or if msg cannot be encoded. It also panics if the type of a request's
// response is or holds raw JSON, or holds an interface, which would let hidden fields through.
func Forward[Out any](r Room, to string, msg any) (Out, error) {
	f, ok := r.(interface{ Forward(to string, data []byte) })
	if !ok {
		panic(fmt.Sprintf("%T does not support forwarding", r))
	}
	data, err := Encode(msg)
	if err != nil {
		panic(fmt.Sprintf("rooms.Forward: %v", err))
	}
	f.Forward(to, data)
	var later Out
	return later, nil
}

// Notify is [Send] for news that carries no goods. If the target refuses the message or
// does not exist, that is no failed call for the operator, so it needs no route for its
// outcome. Any other failure, such as a panic in the target, is one.
func Notify(r Room, to string, msg any) error {
	n, ok := r.(interface {
		SendNotice(to string, data []byte) error
	})
	if !ok {
		return Send(r, to, msg)
	}
	data, err := Encode(msg)
	if err != nil {
		return fmt.Errorf("send to %s: %w", to, err)
	}
	return n.SendNotice(to, data)
}

// OnFailure is [OnReply] for a function that is called only if a message of type In has
// failed, which is where goods are put back. A type can have only one of the two routes.
func OnFailure[H Handler, In any](f func(h H, r Room, to string, sent In, err error)) Route {
	return Route(route.New[H, In, any](route.Reply, f, func(e route.Event) ([]byte, error) {
		if e.Err == nil {
			return nil, nil
		}
		sent, err := route.Decode[In](e.Data)
		if err == nil {
			f(e.Handler.(H), e.Room.(Room), e.Peer, sent, e.Err)
		}
		return nil, err
	}))
}

package rooms

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// OnAdmit returns the route for joins, in a kind that looks something up before
// each: a profile, a ban, a rating. join is called like the function of [OnJoin],
// and also receives the result of admit, which is at most 16 KiB of JSON or a
// []byte. Use struct{} as In if there is no join data.
//
// admit runs outside the room and on its own goroutine, so it must not access the
// Room or the handler. An error rejects the player; use [Refuse] to give a reason.
// ctx is canceled after 5 seconds, and the player may then try again. A player who
// is in the game already, as after a failover, is retried for the grace period
// unless the error is a [*Refusal] or [ErrNoRoom].
//
// admit may be called more than once for a join, and join may not follow, so it
// should change nothing. It is not called for a reconnect.
func OnAdmit[H Handler, In, Out any](
	admit func(ctx context.Context, a Applicant) (Out, error),
	join func(h H, r Room, m Member, data In, admitted Out) error,
) Route {
	return Route(route.New[H, In, Out](route.Join, join, func(e route.Event) ([]byte, error) {
		data, err := route.DecodeResult[In](e.Data)
		if err != nil {
			return nil, err
		}
		admitted, err := route.DecodeResult[Out](e.Admitted)
		if err != nil {
			return nil, fmt.Errorf("result of the admission: %w", err)
		}
		return nil, join(e.Handler.(H), e.Room.(Room), e.Member.(Member), data, admitted)
	}).WithAdmit(func(ctx context.Context, a Applicant) ([]byte, error) {
		out, err := admit(ctx, a)
		if err != nil {
			return nil, err
		}
		return route.EncodeResult(out)
	}))
}

// Applicant describes a player who asks to join; see [OnAdmit].
type Applicant struct {
	Room    string // KIND/NAME
	User    string // "" if anonymous
	Claims  []byte // as Member.Claims returns them
	Guest   string // as [Guest] returns it
	Address string // as [Address] returns it
	Data    []byte // the join data
	From    string // the room that transfers the player, and that wrote Data; "" if Data comes from the client
	// Spectator is set if the player asks to watch; see [Kind.MaxSpectators].
	Spectator bool

	// Lookup sends msg to the room with the ID to, encoded as for [Send], and
	// waits for the reply. It decodes the reply's JSON into reply, unless reply is
	// nil or the reply is empty; a *[]byte receives it as is. The target handles
	// msg like a message from the applicant's Room, but cannot [Defer] its reply.
	//
	// The errors are those of [OnReply], or wrap ctx's: while the target is
	// unreachable, Lookup retries. Unlike Send, it may deliver msg more than once
	// and in any order, and it never creates the room, so use it only to read. It
	// is safe for concurrent use until the admit function returns.
	Lookup func(ctx context.Context, to string, msg, reply any) error
}

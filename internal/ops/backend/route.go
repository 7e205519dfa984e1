package backend

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// relocateBackoff paces the attempts to reach a room that is migrating or failing over.
var relocateBackoff = retry.Backoff{Initial: 20 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: 0.5}

// noEffect converts the error of a read-only step, so that a timeout is not reported as an unknown outcome.
func noEffect(err error) error {
	var e *wire.Error
	if errors.As(err, &e) && e.Code != wire.CodeTimeout {
		return err
	}
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: wire.CodeOf(err).Text}
}

// atRoom sends a command to a room's host, and follows the room through migration and failover. If safe is true the
// command is idempotent, and is also retried when its outcome is unknown. atRoom returns the error of the last attempt,
// and records every attempt in sent.
func atRoom[O, A any](ctx context.Context, rooms Finder, find directory.Request,
	send func(context.Context, directory.NodeID, O) (A, error), cmd O, safe bool, sent *dispatch.Delivery) (a A, err error) {
	for range relocateBackoff.Attempts(ctx) {
		var at directory.Location
		if at, err = rooms.Resolve(ctx, find); err != nil {
			return a, err
		}
		if a, err = send(ctx, at.Node, cmd); err == nil {
			return a, nil
		}
		switch unknown, code := sent.Failed(err), wire.CodeOf(err).Code; {
		case unknown && !safe:
			return a, wire.Refuse(wire.CodeTimeout, "the request may have taken effect; with an Idempotency-Key it "+
				"would have been retried: "+wire.CodeOf(err).Text)
		case unknown, code == wire.CodeBusy:
		case errors.As(err, new(*dispatch.NotSentError)):
			find.Not = at.Node
		case dispatch.IsUnsupported(err):
			return a, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 2000, Text: "the release of the room's host " +
				"does not support this request: finish the rollout"}
		case code == wire.CodeNoRoom && reason.Of(err) != reason.RoomClosed:
			// The room has left that host; only the directory knows whether it still exists.
			find.Not, find.After = at.Node, at.Epoch
			err = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "the room has left its host"}
		default:
			return a, err
		}
		rooms.Forget(at.Room, at.Epoch)
	}
	return a, err
}

package join

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// MaxAttempts limits the failed attempts of one approach.
const MaxAttempts = 4

var attemptBackoff = retry.Backoff{Initial: 80 * time.Millisecond, Max: 200 * time.Millisecond, Jitter: 0.8}

// approach is a series of attempts to enter one room, or in matchmaking any room.
type approach struct {
	lookup   directory.Request // for the next attempt
	seat     peer.SeatFlags
	failures int              // toward MaxAttempts
	before   wire.Incarnation // of the last room that was found before the current attempt, or 0
	refusals refusals
	hurried  bool // an attempt has followed without a pause; see wasOutdated
}

func (a *approach) matchmakes() bool { return a.lookup.Mode == wire.ModeAny }

// avoid keeps the next lookup from the place at which an attach has failed.
func (a *approach) avoid(at directory.Location, r Result) {
	switch {
	case r == Unanswered: // the next attempt checks the host
	case a.matchmakes():
		if len(a.lookup.NotRooms) < directory.MaxNotRooms {
			a.lookup.NotRooms = append(a.lookup.NotRooms, at.Room)
		}
	case !r.isRejection(): // the host may have the room at a higher epoch, which is found without the store
		a.lookup.Not, a.lookup.After = "", max(a.lookup.After, at.Epoch)
	}
}

// mayRetry reports whether another attempt may succeed after a rejection.
func (a *approach) mayRetry(o Outcome) bool {
	switch o.Err.Code {
	case wire.CodeRoomFull, wire.CodeRoomLocked, wire.CodeAlreadyMember, wire.CodeRoomClosed:
		return a.matchmakes()
	}
	return o.Result == CreatorFirst
}

// wasOutdated reports whether a join by name has failed for the first time, and only because its room has left the host that
// the gateway remembered. So it is after each unloading, and a pause would not help.
func (a *approach) wasOutdated(r Result) bool {
	hasLeft, isFirst := r == NotThere || r == RoomLeft, a.failures == 0 && !a.hurried
	return hasLeft && isFirst && !a.matchmakes()
}

// retry returns the step that follows a failed attempt of the current approach, or else the error that ends the approach.
func (p *Plan) retry(o Outcome) (Step, *wire.Error) {
	a, last := p.current(), o.Err
	switch {
	case p.expired:
		return Step{}, errTimeout
	case !p.request.Resumes && a.wasOutdated(o.Result):
		a.hurried = true
		return p.beginAttempt(), nil
	case !o.Result.isRejection():
		last = errUnreachable
		// A rejected first join deletes its new room, which must not use up the attempts of other clients.
		if recreated := a.before != 0 && a.before != p.at.Incarnation; !recreated {
			a.failures++
		}
	case a.matchmakes() && a.refusals.moveOn(p.now, &a.lookup, p.at.Room, o): // they have their own limit, and need no pause
		return p.beginAttempt(), nil
	case a.mayRetry(o):
		a.failures++
	default:
		return Step{}, a.refusals.explain(o.Err)
	}
	if a.failures >= MaxAttempts {
		return Step{}, last
	}
	return p.pause(pausingForAttempt, attemptBackoff, a.failures-1), nil
}

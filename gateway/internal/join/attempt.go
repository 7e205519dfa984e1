package join

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/wire"
)

// This file has the steps of one attempt of the current approach. It ends in Finish, or in attemptFailed.

// doubtPoll paces an attempt while the room checks the user's other connection.
var doubtPoll = retry.Backoff{Initial: 20 * time.Millisecond, Max: 200 * time.Millisecond}

func (p *Plan) beginAttempt() Step {
	a := p.current()
	if a.refusals.count > 0 { // by that name, refusals.moveOn recognizes a room that was created for the player
		a.lookup.Room, a.lookup.Make = wire.Room(a.lookup.Room.Kind(), p.request.Names.NewRoom()), new(directory.Made)
	}
	a.before, p.doubts = p.at.Incarnation, 0
	switch {
	case p.request.SentTo.Room != "":
		p.request.SentTo = directory.Location{}
		return p.step(awaitingSent, AwaitSent)
	case p.request.Resumes: // its token proves that the room is open to the user
		return p.step(locating, Locate)
	}
	return p.step(checkingKind, CheckKind)
}

// restrictToOwner handles the outcome of CheckKind. It rejects a join of another user's room, and directs one without a name
// to the user's own. Hosts check the user too, but only after they have started the room.
func (p *Plan) restrictToOwner(o Outcome) Outcome {
	if o.Result != PerUser {
		return o
	}
	l, user := &p.current().lookup, p.request.User
	if l.Mode == wire.ModeAny {
		if !l.Filter.IsZero() {
			return Outcome{Result: Rejected, Err: errFilterForOwnRoom}
		}
		*l = directory.Request{Room: wire.Room(l.Room.Kind(), userroom.Name(user)), Mode: wire.ModeJoinOrCreate}
	}
	if !userroom.Owns(l.Room, user) {
		return Outcome{Result: Rejected, Err: wire.Refuse(wire.CodeUnauthorized, userroom.Refusal(user))}
	}
	return Outcome{Result: Succeeded}
}

func (p *Plan) kindChecked(o Outcome) Step {
	if o = p.restrictToOwner(o); o.Result != Succeeded {
		return p.attemptFailed(o)
	}
	return p.step(locating, Locate)
}

func (p *Plan) located(o Outcome) Step {
	l := &p.current().lookup
	l.After = max(l.After, o.Ended)
	switch o.Result {
	case Succeeded:
		p.at = o.At
		if p.request.Resumes {
			return p.step(attachingTentatively, Attach)
		}
		return p.step(attaching, Attach)
	case Unreachable:
		p.at, l.Not = o.At, o.At.Node
	}
	return p.attemptFailed(o)
}

// attached handles a host's response to any attach.
func (p *Plan) attached(o Outcome) Step {
	taking := p.state == takingSeat
	switch {
	case o.Result == Succeeded:
		return p.finish(nil)
	case p.state == awaitingSent && o.Result.offersSeat(): // taking it needs the host's link; the room offers it again
		return p.step(checkingKind, CheckKind)
	case p.state == attachingTentatively && o.Result == NeedsConfirmation && !p.expired:
		return p.step(attaching, Attach)
	case !taking && o.Result == SeatHeld:
		s := p.step(takingSeat, Attach)
		s.Member, s.Seat = o.Offered, (s.Seat&peer.SeatRepeated)|peer.SeatExisting|peer.SeatTake
		return s
	case !taking && o.Result == SeatInDoubt, taking && o.Result == NoSeat:
		p.doubts++
		return p.pause(pausingInDoubt, doubtPoll, p.doubts-1)
	}
	p.current().avoid(p.at, o.Result)
	return p.attemptFailed(o)
}

func (p *Plan) pausedInDoubt() Step {
	if p.expired {
		return p.attemptFailed(Outcome{Result: Unanswered})
	}
	return p.step(attaching, Attach)
}

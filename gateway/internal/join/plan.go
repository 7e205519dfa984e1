package join

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// maxMemberships is how many memberships a join may have had without learning of any.
const maxMemberships = 8

// The errors that a plan makes itself.
var (
	errTimeout          = &wire.Error{Code: wire.CodeTimeout, RetryMS: 500, Text: "timed out waiting for the room"}
	errSearchTimeout    = &wire.Error{Code: wire.CodeTimeout, RetryMS: 500, Text: "timed out looking for the player's seat"}
	errUnreachable      = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "the room's host is unreachable"}
	errFilterForOwnRoom = wire.Refuse(wire.CodeBadRequest, "each user has one room of this kind, so a filter does not apply")
)

// Request is a client's join or resume.
type Request struct {
	Lookup     directory.Request
	User       string
	Member     wire.MemberID
	Seat       peer.SeatFlags
	Resumes    bool
	Repeatable bool // Member is the same whenever the client repeats the request

	Barred        *wire.Error        // why the player cannot have a new seat, or nil
	NeedsPlace    bool               // she must wait for a place before she can
	SearchesFirst bool               // with NeedsPlace: she may look for her own seat before that
	SentTo        directory.Location // where the gateway has sent the first attach already, if it has

	Names Names
	// Codes is set if the request creates a room, and leaves its name to the server. It returns the nth code to try, which is
	// the same whenever the client repeats the request.
	Codes func(n int) string
}

// Names has what takes a gateway's keys or random numbers.
type Names interface {
	// NextMember returns the member that a repeated join becomes after it has lost the given one.
	NextMember(wire.MemberID) wire.MemberID
	// NewRoom returns a name that no room has.
	NewRoom() string
}

// MayHaveOwnSeat reports whether a client says that it may need no new seat.
func MayHaveOwnSeat(m wire.MemberID, seat peer.SeatFlags) bool {
	return seat.Has(peer.SeatRepeated|peer.SeatReclaim) && !peer.IsSpectator(m)
}

// state says what the last step was for.
type state uint8

const (
	finished state = iota
	checkingCodes
	awaitingPlace
	choosingOrder // CheckKind, because a user's own room needs no search
	searching
	pausingForSearch
	pausingForAttempt

	// The states of an attempt.
	checkingKind
	locating
	attaching
	attachingTentatively
	awaitingSent
	takingSeat
	pausingInDoubt
)

// Plan is the state of one request.
type Plan struct {
	request Request
	state   state
	now     time.Time
	expired bool

	memberships int // that it has tried; request.Member is the last
	codes       int // that it has tried for a new room
	main        approach
	detour      detour

	at     directory.Location // of the last room that was found
	doubts int                // the pauses of the current attempt
}

// NewPlan returns the plan for a request.
func NewPlan(r Request) Plan {
	return Plan{request: r, main: approach{lookup: r.Lookup, seat: r.Seat}, at: r.SentTo}
}

// First returns the first step.
func (p *Plan) First(now time.Time) Step {
	p.now = now
	if p.request.Codes != nil {
		return p.step(checkingCodes, CheckCodes)
	}
	return p.begin()
}

// begin returns the first step once the room's name is settled.
func (p *Plan) begin() Step {
	switch r := &p.request; {
	case r.Barred != nil, r.SearchesFirst:
		return p.beginSearch(beforeAdmission)
	case r.NeedsPlace:
		return p.step(awaitingPlace, AwaitPlace)
	}
	return p.beginMembership()
}

// Next returns the step that follows the outcome of the last one, which must not have been Finish.
func (p *Plan) Next(now time.Time, o Outcome) Step {
	p.now, p.expired = now, o.Expired
	switch p.state {
	case checkingCodes:
		return p.codesChecked(o)
	case awaitingPlace:
		if o.Result != Succeeded {
			return p.finish(o.Err)
		}
		return p.beginMembership()
	case choosingOrder:
		return p.chooseOrder(o)
	case searching:
		return p.searched(o)
	case pausingForSearch:
		if p.expired {
			return p.finish(errSearchTimeout)
		}
		return p.step(searching, FindSeats)
	case pausingForAttempt:
		return p.beginAttempt()
	case checkingKind:
		return p.kindChecked(o)
	case locating:
		return p.located(o)
	case attaching, attachingTentatively, awaitingSent, takingSeat:
		return p.attached(o)
	case pausingInDoubt:
		return p.pausedInDoubt()
	}
	panic("join: the plan has finished")
}

func (p *Plan) current() *approach {
	if p.detour.visiting {
		return &p.detour.visit
	}
	return &p.main
}

func (p *Plan) step(next state, do Action) Step {
	p.state = next
	a := p.current()
	return Step{Do: do, Lookup: a.lookup, Member: p.request.Member, Seat: a.seat, Tentative: next == attachingTentatively}
}

func (p *Plan) pause(next state, b retry.Backoff, round int) Step {
	p.state = next
	return Step{Do: Pause, Backoff: b, Round: round}
}

func (p *Plan) finish(e *wire.Error) Step {
	p.state = finished
	return Step{Do: Finish, Lookup: p.main.lookup, Member: p.request.Member, Err: e}
}

func (p *Plan) mayHaveOwnSeat() bool { return MayHaveOwnSeat(p.request.Member, p.request.Seat) }

// beginMembership begins to join as request.Member.
func (p *Plan) beginMembership() Step {
	p.memberships++
	p.main, p.detour = approach{lookup: p.request.Lookup, seat: p.request.Seat}, detour{}
	if p.main.matchmakes() && p.mayHaveOwnSeat() {
		return p.step(choosingOrder, CheckKind)
	}
	return p.beginAttempt()
}

// chooseOrder decides whether a search precedes matchmaking.
func (p *Plan) chooseOrder(o Outcome) Step {
	switch o = p.restrictToOwner(o); {
	case o.Result != Succeeded:
		return p.finish(o.Err)
	case !p.main.matchmakes(): // it leads to her own room
	case p.request.Seat.Has(peer.SeatRepeated):
		return p.beginSearch(beforeMatchmaking)
	default: // a search asks all hosts, so a first request makes one only after MayHaveSeat
		p.main.lookup.Reclaim = true
	}
	return p.beginAttempt()
}

// attemptFailed goes on after a failed attempt of either approach.
func (p *Plan) attemptFailed(o Outcome) Step {
	switch {
	case p.detour.visiting:
		return p.visitFailed(o)
	case o.Result == RoomLeft && p.main.matchmakes() && p.request.Repeatable:
		return p.visitOne(afterRoomLeft, p.at.Room, o)
	case o.Result == MayHaveSeat && !p.expired:
		p.main = approach{lookup: p.main.lookup, seat: p.main.seat}
		p.main.lookup.Reclaim = false
		return p.beginSearch(beforeMatchmaking)
	}
	return p.retryMain(o)
}

func (p *Plan) retryMain(o Outcome) Step {
	next, e := p.retry(o)
	switch {
	case e == nil:
		return next
	case p.mayTryAnotherCode(e):
		p.nextCode()
		return p.beginMembership()
	case e.Code == wire.CodeRoomExists && !p.main.matchmakes() && p.mayHaveOwnSeat(): // she may have created it
		return p.visitOne(afterRoomExists, p.main.lookup.Room, o)
	}
	return p.membershipFailed(o.Result, e)
}

// membershipFailed finishes with an error, unless the client has lost a membership of which it has never learned.
func (p *Plan) membershipFailed(last Result, e *wire.Error) Step {
	r := &p.request
	repeated := r.Repeatable && r.Seat.Has(peer.SeatRepeated) && !peer.IsSpectator(r.Member)
	mayGoOn := !p.expired && p.memberships < maxMemberships
	if last != MembershipLost || !repeated || !mayGoOn {
		return p.finish(e)
	}
	r.Member = r.Names.NextMember(r.Member)
	r.Lookup.Member = r.Member
	return p.beginMembership()
}

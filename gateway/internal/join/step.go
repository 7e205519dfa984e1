package join

import (
	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// Action is what a gateway does in a step.
type Action uint8

// The actions.
const (
	Finish     Action = iota // tell the client of Err, unless that is nil because the player has joined
	AwaitPlace               // wait until the cluster has a place for a newcomer, and then restart the request's timeout
	FindSeats                // ask which rooms that fit Lookup may have a seat for Member, or with SeatReclaim for the user
	CheckKind                // ask whether Lookup's kind has one room per user
	CheckCodes               // ask whether it names its rooms with codes
	Locate                   // resolve Lookup, and dial the room's host
	Attach                   // ask that host to attach Member, and wait for its response
	AwaitSent                // wait for the response to the attach of Request.SentTo
	Pause                    // sleep for Backoff.Delay(Round)
)

// Step is an action with its arguments.
type Step struct {
	Do        Action
	Lookup    directory.Request
	Member    wire.MemberID
	Seat      peer.SeatFlags
	Tentative bool // see peer.Attach
	Backoff   retry.Backoff
	Round     int
	Err       *wire.Error
}

// Result says how a step has ended.
type Result uint8

// The results.
const (
	Succeeded  Result = iota
	PerUser           // CheckKind: the kind has one room per user
	HasCodes          // CheckCodes: the kind has them
	Incomplete        // FindSeats: some hosts have not responded

	// No room has decided, so another attempt may succeed.
	Unanswered  // no response has arrived
	Unreachable // Locate: the room's host cannot be dialed
	NotThere    // the host does not have the room
	RoomLeft    // the room has left its host while the attach was in flight, and may have admitted the member before

	// Rejections. Where a plan has no use for their meaning, they count as Rejected.
	Rejected
	MayHaveSeat       // matchmaking expects that the user has a seat
	NeedsConfirmation // the room takes the resume only if it is not tentative
	SeatHeld          // the room holds the seat of Outcome.Offered for the user
	SeatInDoubt       // the room is checking the user's other connection
	NoSeat            // the room has no seat that is the player's already
	CreatorFirst      // the room is waiting for its creator
	MembershipLost    // the member's grace period is over, or another client has taken its seat
)

func (r Result) isRejection() bool { return r >= Rejected }
func (r Result) offersSeat() bool  { return r == SeatHeld || r == SeatInDoubt }

// Outcome is a step's result with its data.
type Outcome struct {
	Result      Result
	Err         *wire.Error // set if the step has failed
	Expired     bool        // the request has timed out, or was canceled
	Transferred bool        // the last room to reject the member has transferred it

	Rooms   []wire.RoomID      // FindSeats
	At      directory.Location // Locate, if the room was found
	Ended   wire.Epoch         // Locate: the last epoch of the room that the gateway knows to have ended
	Offered wire.MemberID      // with SeatHeld
}

var resultsByReason = map[reason.Code]Result{
	reason.ConfirmResume: NeedsConfirmation, reason.HeldSeat: SeatHeld, reason.SeatInDoubt: SeatInDoubt,
	reason.NoSeat: NoSeat, reason.CreatorFirst: CreatorFirst, reason.SameClient: Rejected,
}

// ResultOf names the error with which another node has responded to a step.
func ResultOf(e *wire.Error, why reason.Code) Result {
	if result, known := resultsByReason[why]; known {
		return result
	}
	switch e.Code {
	case wire.CodeNone:
		return NotThere
	case wire.CodeGraceOver, wire.CodeReplaced:
		return MembershipLost
	}
	return Rejected
}

// Package reason lets one part of Limpet tell why another has failed, without depending on the wording of a sentence.
//
// Within a process, use a sentinel error. An error that another node acts on carries a [Code]. Logs and the client
// protocol have only text, so their writers and readers share the constants in texts.go.
package reason

import (
	"errors"
	"strings"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A Code distinguishes errors that have the same wire.Code. Nodes of different releases exchange it, so its value must
// not change. A node passes on a code that it does not know.
type Code string

// The codes. Those that name a subject are for [RefuseFor].
const (
	None          Code = ""
	NoSuchCall    Code = "no_such_call"    // the node has no handler for the subject, a kind of link call
	NoSuchCommand Code = "no_such_command" // the node has no handler for the subject, an admin command
	AnswerDropped Code = "answer_dropped"  // the call was handled, but the link's queue had no space for the response
	NotAHost      Code = "not_a_host"      // a gateway has received the subject, a command for hosts
	AskAHost      Code = "ask_a_host"      // a gateway cannot rotate secrets; the client tries the next node
	UnknownField  Code = "unknown_field"   // a request was not executed because it has the subject, an unknown field
	NotBanned     Code = "not_banned"      // the subject, a user, has no ban to lift
	NoticeKeyUsed Code = "notice_key_used" // the idempotency key belongs to a different notice
	NoState       Code = "no_state"        // the kind's handler has no state to export
	UserDeleted   Code = "user_deleted"    // the data is from before its user was deleted
	Started       Code = "started"         // the room that was to be closed in the store is live now
	ConfirmResume Code = "confirm_resume"  // see peer.ConfirmResume
	SameClient    Code = "same_client"     // see peer.ReplacedByItself
	CreatorFirst  Code = "creator_first"   // a new room admits others after its creator, who is usually about to join
	HeldSeat      Code = "held_seat"       // the room holds a seat for the user; see peer.SeatReclaim
	SeatInDoubt   Code = "seat_in_doubt"   // the room is finding out whether the user's other connection is alive
	NoSeat        Code = "no_seat"         // the player has no seat in the room; see peer.SeatExisting

	// RoomClosed makes a wire.CodeNoRoom final: the room has closed durably, and stays on its host only for other rooms
	// or spectators. Without it, the room may be on another host.
	RoomClosed Code = "room_closed"
)

// codedError adds a code to an error, and leaves its text unchanged.
type codedError struct {
	error
	code Code
}

func (e *codedError) Unwrap() error { return e.error }

// With returns an error that wraps err and has the code c. For None it returns err.
func With(err error, c Code) error {
	if c == None {
		return err
	}
	return &codedError{err, c}
}

// Of returns the code of err, or None. The code survives wrapping with %w, but not wire.CodeOf.
func Of(err error) Code {
	if e, ok := errors.AsType[*codedError](err); ok {
		return e.code
	}
	return None
}

// Refuse returns the error for a code without a subject. For a code that has no form, use [With].
func Refuse(c Code) error { return RefuseFor(c, "") }

// RefuseFor is like Refuse, for a code with a subject.
func RefuseFor(c Code, subject string) error {
	f := forms[c]
	return With(wire.Refuse(f.code, strings.Replace(f.text, subjectMark, subject, 1)), c)
}

// Append encodes c as a str8. It follows the error's text in a frame.
func (c Code) Append(b []byte) []byte { return wire.AppendStr8(b, string(c)) }

// Read decodes the code that follows an error in a frame. It returns None if the frame ends there.
func Read(r *wire.Reader) Code {
	if r.Len() == 0 {
		return None
	}
	return Code(r.Str8("reason", 255))
}

// OfRefused returns the code in a body of peer.KindRefused, which peer.DecodeRefused has decoded to e.
func OfRefused(body []byte, e *wire.Error) (Code, error) {
	decoded := len(peer.AppendRefused(nil, peer.Who{}, e))
	return readTrailer(body[decoded:], e.Code)
}

// OfLeft returns the code in a body of peer.KindLeft, which peer.DecodeLeft has decoded to code and text.
func OfLeft(body []byte, code wire.Code, text string) (Code, error) {
	decoded := len(peer.AppendLeft(nil, peer.Who{}, code, text))
	return readTrailer(body[decoded:], code)
}

func readTrailer(trailer []byte, code wire.Code) (Code, error) {
	if code == wire.CodeKicked { // the trailer is a peer.Led
		return None, nil
	}
	r := wire.NewReader(trailer)
	c := Read(&r)
	return c, r.Err()
}

package wire

import "errors"

// Code is the reason why a request was rejected, or why a membership or connection ended. Numbers are never reused.
//
// Codes below 4000 apply to one request or one room. Codes from 4000 up close the connection and are also its WebSocket
// close code: the client should reconnect after 4000 to 4499, and should not after 4500 to 4999.
type Code uint16

// Codes that reject a request or end a membership.
const (
	CodeNone Code = 0

	// The request is invalid. Retrying does not help.
	CodeBadFrame      Code = 100 // the frame is malformed
	CodeBadRequest    Code = 101 // a field has an invalid value
	CodeUnknownKind   Code = 102 // no host in the cluster serves the kind
	CodeNoRoom        Code = 103 // join: the room does not exist
	CodeRoomExists    Code = 104 // create: the room already exists
	CodeNotMember     Code = 105 // the handle is not one of this connection's rooms
	CodeTooManyRooms  Code = 106 // the connection has joined the maximum number of rooms
	CodeTooBig        Code = 107 // an input, join data or a room's message exceeds its size limit
	CodeUnauthorized  Code = 108 // the token does not allow this room or seat
	CodeBadToken      Code = 109 // the resume token is forged, corrupt or from another cluster
	CodeTokenExpired  Code = 110 // the resume token has expired
	CodeRefused       Code = 111 // the room's code rejected the request; the text is its reason
	CodeAlreadyMember Code = 112 // this connection is already a member of the room
	CodeTooManyLists  Code = 113 // the connection watches the maximum number of room lists
	CodeBadState      Code = 114 // part of the shared state cannot be synced as declared; the text names the field
	CodeOldClient     Code = 115 // reported by clients whose generated types do not fit the shared state

	// The same request may succeed after RetryMS.
	CodeRoomFull        Code = 200 // no open seat
	CodeRoomLocked      Code = 201 // the room is not accepting new members
	CodeBusy            Code = 202 // a queue on the path to the room is full
	CodeUnavailable     Code = 203 // no host can run the room, or the store is unreachable
	CodeTimeout         Code = 204 // no response in time; the request may have taken effect
	CodeKindUnavailable Code = 205 // the kind is known, but no host currently serves it
	CodeRateLimited     Code = 206 // the connection exceeded its rate limit
	CodeRoomBroken      Code = 207 // the saved state fails to load, or the room's code keeps failing; an operator can close or archive the room
	CodeMaintenance     Code = 208 // new joins are disabled for maintenance; the text is the operator's
	CodeFull            Code = 209 // the cluster has no capacity for another player; clients retry the join by themselves

	// The membership ended.
	CodeLeft       Code = 300 // the client left
	CodeKicked     Code = 301 // the room removed the member
	CodeRoomClosed Code = 302 // the room closed
	CodeEnded      Code = 303 // the room ended; a new room may exist under the same name
	CodeReplaced   Code = 304 // a newer connection took over the membership
	CodeGraceOver  Code = 305 // the member was disconnected for longer than the kind's grace period
	CodeStateLost  Code = 306 // the store lost the room's state

	// An input was not applied, or its response is unavailable.
	CodeInputFailed Code = 400 // the room's code failed on the input, which is skipped permanently
	CodeAnswerLost  Code = 401 // the room has handled the request, but no longer has the response
)

// Codes that close a connection.
const (
	CloseShutdown     Code = 4000 // the gateway is shutting down; reconnect to any gateway
	CloseSlow         Code = 4001 // the client did not read fast enough
	CloseIdle         Code = 4002 // the client was silent for too long
	CloseOverload     Code = 4003 // the gateway is shedding load
	CloseCutOff       Code = 4004 // this gateway cannot reach the room's host; another gateway might
	CloseHelloLate    Code = 4005 // the hello timed out
	CloseNotYet       Code = 4006 // the hello's token cannot be accepted yet
	CloseBadFrame     Code = 4500 // the peer violated the protocol
	CloseBadVersion   Code = 4501 // no common protocol version
	CloseUnauthorized Code = 4502 // the hello's token was rejected
	CloseTooBig       Code = 4503 // a message exceeded the size limit
	CloseFlood        Code = 4504 // frames, pings or bytes exceeded the rate limit
	CloseBanned       Code = 4505 // the user is banned; a preceding error frame gives the expiry
	CloseExpelled     Code = 4506 // an operator removed the user from all rooms and gateways
	CloseOutdated     Code = 4507 // the client's version is below the game's minimum
)

// Retry reports whether the client should reconnect after a connection was closed with c.
func (c Code) Retry() bool { return c < 4500 }

var codeNames = map[Code]string{
	CodeNone: "none", CodeBadFrame: "bad_frame", CodeBadRequest: "bad_request",
	CodeUnknownKind: "unknown_kind", CodeNoRoom: "no_room", CodeRoomExists: "room_exists",
	CodeNotMember: "not_member", CodeTooManyRooms: "too_many_rooms", CodeTooBig: "too_big",
	CodeUnauthorized: "unauthorized", CodeBadToken: "bad_token", CodeTokenExpired: "token_expired",
	CodeRefused: "refused", CodeAlreadyMember: "already_member", CodeTooManyLists: "too_many_lists",
	CodeBadState: "bad_state", CodeOldClient: "old_client",
	CodeRoomFull: "room_full", CodeRoomLocked: "room_locked", CodeBusy: "busy",
	CodeUnavailable: "unavailable", CodeTimeout: "timeout", CodeKindUnavailable: "kind_unavailable",
	CodeRateLimited: "rate_limited", CodeRoomBroken: "room_broken",
	CodeMaintenance: "maintenance", CodeFull: "full",
	CodeLeft: "left", CodeKicked: "kicked", CodeRoomClosed: "room_closed", CodeEnded: "ended",
	CodeReplaced: "replaced", CodeGraceOver: "grace_over", CodeStateLost: "state_lost",
	CodeInputFailed: "input_failed", CodeAnswerLost: "answer_lost",
	CloseShutdown: "shutdown", CloseSlow: "slow", CloseIdle: "idle", CloseOverload: "overload",
	CloseCutOff: "cut_off", CloseHelloLate: "hello_late", CloseNotYet: "not_yet", CloseBadFrame: "protocol_error",
	CloseBadVersion: "bad_version", CloseUnauthorized: "not_authorized", CloseTooBig: "message_too_big",
	CloseFlood: "flood", CloseBanned: "banned", CloseExpelled: "expelled", CloseOutdated: "outdated",
}

// String returns the code's stable name, as used in logs and JSON, or "unknown".
func (c Code) String() string {
	if s, ok := codeNames[c]; ok {
		return s
	}
	return "unknown"
}

// Error is an error that can be sent over the wire. RetryMS is how long to wait before a retry, in milliseconds. If it
// is 0, the code alone determines whether to retry.
type Error struct {
	Code    Code
	RetryMS uint32
	Text    string
}

// Error returns the code's name and the text.
func (e *Error) Error() string {
	if e.Text == "" {
		return e.Code.String()
	}
	return e.Code.String() + ": " + e.Text
}

// Refuse returns an Error with no retry delay.
func Refuse(c Code, text string) *Error { return &Error{Code: c, Text: text} }

// CodeOf returns the *Error that err wraps. Any other error is converted to CodeUnavailable with the same text. CodeOf
// returns nil if err is nil.
func CodeOf(err error) *Error {
	if err == nil {
		return nil
	}
	if e := (*Error)(nil); errors.As(err, &e) {
		return e
	}
	return &Error{Code: CodeUnavailable, Text: err.Error()}
}

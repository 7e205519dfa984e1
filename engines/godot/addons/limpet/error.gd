class_name LimpetError
extends RefCounted
## Why a call has failed, or why a membership or a connection has ended.

## The protocol's codes. A newer gateway may send others, whose range tells what they mean.
enum Code {
	NONE = 0,
	# The request is invalid.
	BAD_FRAME = 100, BAD_REQUEST, UNKNOWN_KIND, NO_ROOM, ROOM_EXISTS, NOT_MEMBER, TOO_MANY_ROOMS, TOO_BIG, UNAUTHORIZED,
	BAD_TOKEN, TOKEN_EXPIRED, REFUSED, ALREADY_MEMBER, TOO_MANY_LISTS, BAD_STATE, OLD_CLIENT,
	# A retry may succeed.
	ROOM_FULL = 200, ROOM_LOCKED, BUSY, UNAVAILABLE, TIMEOUT, KIND_UNAVAILABLE, RATE_LIMITED, ROOM_BROKEN, MAINTENANCE, FULL,
	# The membership has ended.
	LEFT = 300, KICKED, ROOM_CLOSED, ENDED, REPLACED, GRACE_OVER, STATE_LOST,
	# An input was not applied or not answered.
	INPUT_FAILED = 400, ANSWER_LOST,
	# The connection has ended, and the client reconnects.
	CONNECTION_LOST = 1006, SHUTDOWN = 4000, SLOW, IDLE, OVERLOAD, CUT_OFF, HELLO_LATE, NOT_YET,
	# The connection has ended for good.
	PROTOCOL_ERROR = 4500, BAD_VERSION, NOT_AUTHORIZED, MESSAGE_TOO_BIG, FLOOD, BANNED, EXPELLED, OUTDATED,
}

## One of [enum Code], usually.
var code: int
## The reason, such as the one that the room gave for refusing a request. It may be empty.
var text: String
## The minimum wait before a retry, or 0.
var retry_ms: int


func _init(p_code: int, p_text: String = "", p_retry_ms: int = 0) -> void:
	code = p_code
	text = p_text
	retry_ms = p_retry_ms


## Returns whether the same call may succeed later.
func is_retryable() -> bool:
	return code >= 200 and code < 300


func _to_string() -> String:
	var known: Variant = Code.find_key(code)
	var reason := str(known if known != null else code).to_lower()
	return "%s: %s" % [reason, text] if text else reason

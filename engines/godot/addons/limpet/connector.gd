extends RefCounted
## Keeps a client connected, by "Connection states" in docs/reference/protocol.md. The invariants:
##
## 1. There is at most one connection, whose socket is open, one attempt and one late attempt, which have sent nothing.[br]
## 2. An attempt whose socket opens becomes the connection. All other sockets end first, so frames never use two.[br]
## 3. An attempt is running or scheduled exactly if the state is neither OPEN nor CLOSED. Only then may there be a late one.

# Without the underscore, a game's global class of the same name would take their place in types.
const _Connection := preload("connection.gd")
const _Fallback := preload("fallback.gd")
const _Frames := preload("frames.gd")
const _GameLoop := preload("game_loop.gd")
const _Schedule := preload("schedule.gd")

const _TOKEN_MS := 10_000.0
const _WAKE_MS := 1_000.0 # a game gets several signs of one change
const _SHUTTING_DOWN := "the gateway is shutting down"

var loop: _GameLoop
var schedule: _Schedule
## The connection, which has sent its hello, or null.
var current: _Connection
var doubted := false
## The number of attempts that have timed out. It selects the timeout for an address, so one that has worked is kept.
var timeouts: int
## The number of connections that the network has ended, rather than the gateway or the game.
var breaks: int
## Whether the player is not looking at the game, so that fewer pings will do.
var in_background := false
## The gateway of the connection, or else of the last attempt.
var url: String:
	get:
		return current.url if current else _attempt_url

var _client: LimpetClient
var _random := RandomNumberGenerator.new() # a game may seed the global one
var _untried := PackedStringArray()
var _attempt: _Connection
var _late: _Connection # an attempt that counts as failed, but may still open on a slow path
var _late_timeouts: int # the value of timeouts with which it has started
var _attempt_url := ""
var _token_result: Variant # null, or an array that receives the result of get_token
var _token_wait: float
var _dial_at := -INF # it stays in the past while the token is pending
var _refused_until := -INF # by a gateway's retry_ms
var _woke_at := -INF
var _move_at := INF
var _last_rtt := NAN
var _moving := false
var _greeted := false # a hello has been sent since the last welcome
var _starts_race := false # the scheduled attempt is the first of a doubt
var _wake_requested := false


func _init(client: LimpetClient) -> void:
	_client = client


## Starts the clock. It precedes the first poll.
func start(clock: Callable) -> void:
	loop = _GameLoop.new(clock)
	schedule = _Schedule.new(loop, _random)
	_wake_requested = false


func state() -> LimpetClient.LimpetConnectionState:
	if _client.error:
		return LimpetClient.LimpetConnectionState.CLOSED
	if not current:
		var is_attempting := _attempt != null or (loop != null and loop.now() >= _dial_at)
		return LimpetClient.LimpetConnectionState.CONNECTING if is_attempting else LimpetClient.LimpetConnectionState.WAITING
	if _moving:
		return LimpetClient.LimpetConnectionState.MOVING
	return LimpetClient.LimpetConnectionState.IN_DOUBT if doubted else LimpetClient.LimpetConnectionState.OPEN


## Reads what has arrived, and only then judges the silence.
func poll() -> void:
	loop.advance()
	if current:
		_receive(current, current.socket.receive())
	if _late:
		_poll_late()
	if _attempt:
		_poll_attempt()
	if _wake_requested or loop.was_suspended():
		_woke(_wake_requested)
		_wake_requested = false
	if current:
		_poll_connection()
	if loop.now() >= _move_at:
		_move()
	if not _client.error and loop.now() >= _dial_at:
		_dial()


## Makes the next poll check the path.
func wake() -> void:
	_wake_requested = true


## Ends the connection and any attempt, and connects again.
func reconnect(text: String) -> void:
	_cancel_late()
	if current:
		_cancel_attempt()
		_lose(_lost(text))
	elif _attempt:
		_fail_attempt(_lost(text), _Schedule.BROKEN)


func welcomed() -> void:
	_greeted = false
	schedule.reached()
	_untried.clear()


func go_away(after_ms: int, spread_ms: int) -> void:
	_move_at = minf(_move_at, loop.now() + after_ms + _random.randf() * spread_ms)


func close() -> void:
	_cancel_late()
	_cancel_attempt()
	_close_connection()


static func _lost(text: String) -> LimpetError:
	return LimpetError.new(LimpetError.Code.CONNECTION_LOST, text)


static func _is_final(why: LimpetError) -> bool:
	return why.code >= 4500 and why.code < 5000


func _receive(from: _Connection, messages: Array) -> void:
	for message: PackedByteArray in messages:
		var frame := _Frames.decode(message)
		if frame:
			from.received(frame, message.size())
			_follow_doubt()
			_client._handle(frame)
		else:
			reconnect("the gateway sent a truncated frame")
		_client._run_events()
		if current != from:
			return
	if from.socket.ended:
		_lose(from.socket.ended)


func _poll_connection() -> void:
	if _is_needed():
		var awaits_state := _awaits_state()
		current.watch(awaits_state, awaits_state or _awaits_response(), in_background)
	var why := current.tick()
	if why:
		_lose(_lost(why))
	else:
		_follow_doubt()


func _is_needed() -> bool:
	return not (_client._memberships.is_empty() and _client._lists.is_empty() and _client._calls.is_empty())


## Returns whether a message of any size may be on its way.
func _awaits_state() -> bool:
	for membership in _client._memberships:
		if membership.awaits_state():
			return true
	for page in _client._lists:
		if page._awaits_page():
			return true
	return false


## Returns whether an ack, an answer or the response to an HTTP call is outstanding.
func _awaits_response() -> bool:
	for membership in _client._memberships:
		if membership.inputs.waits():
			return true
	return not _client._calls.is_empty()


func _follow_doubt() -> void:
	if doubted == current.liveness.doubted:
		return
	doubted = current.liveness.doubted
	for membership in _client._memberships:
		membership.update_status()
	if state() == LimpetClient.LimpetConnectionState.MOVING: # it is being replaced anyway
		return
	_cancel_late()
	_cancel_attempt()
	if doubted:
		_dial_at = loop.now() + schedule.doubted()
		_starts_race = true
	else:
		schedule.reached()


func _woke(was_told: bool) -> void:
	if current and not doubted:
		current.check(_is_needed(), was_told)
		return
	var now := loop.now()
	schedule.woke()
	if now < _refused_until or now - _woke_at < _WAKE_MS:
		return
	_cancel_late()
	if _attempt:
		_cancel_attempt()
	_woke_at = now
	_dial_at = now


func _move() -> void:
	_moving = true
	_move_at = INF
	schedule.restarting()
	if not _attempt:
		_dial_at = loop.now()


func _dial() -> void:
	if _starts_race:
		_starts_race = false
		schedule.raced()
	_token_wait += loop.running
	if _token_result == null:
		_token_result = []
		_token_wait = 0
		_client._fetch_token(_token_result)
	if _token_result == null: # get_token has closed or dropped the client
		return
	if _token_result.is_empty() and _token_wait <= _TOKEN_MS:
		return
	var hello: Variant = _client._encode_hello(_token_result.pop_back())
	_token_result = null
	if hello is String:
		_fail_attempt(_lost(hello), _Schedule.BROKEN)
		return
	_attempt_url = _next_url()
	_attempt = _Connection.new(_client._open_socket.call(_attempt_url), _attempt_url, hello, loop, schedule)
	_dial_at = INF


func _next_url() -> String:
	if _untried.is_empty():
		_untried = Array(_client._gateways).filter(func(other: String) -> bool: return other != url or _client._gateways.size() == 1)
	var next := _untried[_random.randi() % _untried.size()]
	_untried.remove_at(_untried.find(next))
	return next


func _poll_attempt() -> void:
	var messages: Array = _attempt.socket.receive()
	var ended: LimpetError = _attempt.socket.ended
	if _may_promote(_attempt):
		_promote(messages)
		return
	var why := _attempt.tick()
	if ended:
		_fail_attempt(ended, _Schedule.TIMED_OUT if _Fallback.may_have_expired(timeouts, _attempt.age) else _Schedule.BROKEN)
	elif why:
		_fail_attempt(_lost(why), _Schedule.TIMED_OUT)
	elif _attempt.is_late():
		if not _late: # of two late attempts the older one stays, because it is the first to open on a slow path
			_late = _attempt
			_late_timeouts = timeouts
			_attempt = null
		_fail_attempt(_lost(_Connection.NO_ANSWER), _Schedule.TIMED_OUT)


func _poll_late() -> void:
	var messages: Array = _late.socket.receive()
	if _may_promote(_late):
		_cancel_attempt()
		_attempt = _late
		_late = null
		timeouts = _late_timeouts
		_promote(messages)
	elif _late.socket.ended or _late.tick():
		_cancel_late()


# A socket that has ended already replaces nothing, but its messages may tell why.
func _may_promote(candidate: _Connection) -> bool:
	return candidate.socket.opened and (not candidate.socket.ended or not current)


func _promote(messages: Array) -> void:
	_cancel_late()
	if current:
		_lose(LimpetError.new(LimpetError.Code.SHUTDOWN, _SHUTTING_DOWN) if _moving else _lost(_Connection.SILENT))
	if not _attempt: # the previous gateway has asked for a delay
		return
	current = _attempt
	_attempt = null
	# If a second hello is slow too, the cause is the gateway, and a third would only start its work again.
	if not _greeted:
		current.expect_welcome()
	current.greet(_last_rtt, not _greeted and schedule.is_searching())
	_greeted = true
	_receive(current, messages)


func _fail_attempt(why: LimpetError, outcome: int) -> void:
	if _is_final(why):
		_client._close(why)
		return
	if outcome == _Schedule.TIMED_OUT:
		timeouts += 1
	_retry(why, outcome)
	if not current:
		_client._disconnect(why)


func _lose(why: LimpetError) -> void:
	var lost := current
	var was_moving := _moving
	if lost.last_error:
		why = LimpetError.new(why.code, lost.last_error.text, lost.last_error.retry_ms)
	if _is_final(why):
		_client._close(why)
		return
	if doubted or (lost.socket.ended and why.code == LimpetError.Code.CONNECTION_LOST):
		breaks += 1
	if why.retry_ms > 0:
		_cancel_late()
	_close_connection()
	_last_rtt = lost.liveness.rtt
	if lost.welcomed:
		schedule.ended(loop.now() - lost.began_at, lost.received_at - lost.welcomed_at)
	if lost.welcomed and why.code == LimpetError.Code.SHUTDOWN:
		schedule.restarting()
	if was_moving and not _attempt:
		_dial_at = loop.now()
	if why.retry_ms > 0 or state() == LimpetClient.LimpetConnectionState.WAITING:
		_retry(why, _Schedule.LOST if lost.welcomed else _Schedule.BROKEN)
	_client._disconnect(why)


func _retry(why: LimpetError, outcome: int) -> void:
	_cancel_attempt()
	if why.retry_ms > 0:
		_refused_until = loop.now() + schedule.backoff(why.retry_ms, 0)
		_dial_at = _refused_until
	else:
		_dial_at = loop.now() + schedule.delay(outcome)


func _cancel_attempt() -> void:
	if _attempt:
		_attempt.socket.close()
	_attempt = null
	_token_result = null # it may have expired by the next attempt
	_dial_at = INF
	_starts_race = false


func _cancel_late() -> void:
	if _late:
		_late.socket.close()
	_late = null


func _close_connection() -> void:
	if current:
		current.socket.close()
	current = null
	doubted = false
	_moving = false
	_move_at = INF

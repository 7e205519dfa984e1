extends RefCounted
## One socket to one gateway, with its heartbeat and its rate limit. Times are in milliseconds.

const Frames := preload("frames.gd")
const _GameLoop := preload("game_loop.gd")
const _Liveness := preload("liveness.gd")
const _Schedule := preload("schedule.gd")

const SILENT := "nothing received from the gateway"
const NO_ANSWER := "no gateway answers"
const _WELCOME_MS := 15_000.0
const _PROMPT_WELCOME_MS := 5_000.0 # gateways allow 3 s for authentication
const _PING_MS := 2_000.0
const _WAKE_MS := 3_000.0 # for a sign of life after the game was paused
const _COOLDOWN_MS := 1_000.0 # after the gateway has read what exceeded its rate limit
const _SHARE := 0.9 # of the rate limit that is used
const _SEND_AHEAD := 256 << 10 # bytes that may wait in the socket
const _TLS_RECORD := 16 << 10 # a proxy may join a state's fragments up to this size

var socket: RefCounted
var url: String
var age: float
## Null until [method greet].
var liveness: _Liveness
var welcomed := false
var began_at: float
var welcomed_at: float
var received_at: float
var rtt: float
## The error frame that explains the close which follows it.
var last_error: LimpetError
## The time of the hello. Whatever arrives was sent after it.
var sent_after: float

var _loop: _GameLoop
var _hello: PackedByteArray
var _open_by: float # by the loop's clock "listened"
var _late_at: float # by the same clock
var _welcome_by := _WELCOME_MS # an age
var _quiet: float
var _heartbeat: float
var _pinged_at := -INF
var _frame_rate := 120.0
var _byte_rate := 65_536.0
var _frames_paid: float # when what was sent is within the rate
var _bytes_paid: float
var _rest_echo: int # the ping whose pong ends a rest, or 0


func _init(p_socket: RefCounted, p_url: String, hello: PackedByteArray, loop: _GameLoop, schedule: _Schedule) -> void:
	socket = p_socket
	url = p_url
	_hello = hello
	_loop = loop
	_open_by = loop.listened + schedule.open_ms()
	_late_at = loop.listened + schedule.late_ms()
	began_at = loop.now()


func is_late() -> bool:
	return _loop.listened >= _late_at


## Returns whether an input may be sent now. Up to a second's worth is sent at once.
func is_ready() -> bool:
	return not is_throttled() and socket.buffered() < _SEND_AHEAD


## Returns whether the gateway's rate limit holds inputs back.
func is_throttled() -> bool:
	return _rest_echo != 0 or maxf(_frames_paid, _bytes_paid) - _loop.now() >= 1_000


## Sends the hello. Authentication takes time, so a late welcome raises a doubt only if the path is suspected already.
func greet(previous_rtt: float, suspected: bool) -> void:
	liveness = _Liveness.new(_loop, previous_rtt)
	sent_after = _loop.now()
	send(_hello)
	if suspected:
		liveness.asked()


## Shortens the wait for the welcome, except where the handshake has shown that the path or the gateway is slow.
func expect_welcome() -> void:
	_welcome_by = minf(_WELCOME_MS, age + maxf(_PROMPT_WELCOME_MS, 2 * age))


## Starts the pings that follow traffic, because an HTTP request takes the same path.
func watch_path() -> void:
	liveness.traffic(0)


func send(frame: PackedByteArray) -> void:
	liveness.traffic(frame.size())
	_write(frame)


## Records that a frame has arrived.
func received(frame: Dictionary, size: int) -> void:
	_quiet = 0
	received_at = _loop.now()
	liveness.heard(size, Frames.is_known(frame.type) and frame.type != Frames.Type.PONG)
	if frame.type == Frames.Type.PONG:
		_ponged(frame.echo)
	if frame.type == Frames.Type.WELCOME:
		welcomed = true
		welcomed_at = _loop.now()
		_heartbeat = maxf(frame.heartbeat, 200)
		_frame_rate = frame.frame_rate if frame.frame_rate else _frame_rate
		_byte_rate = frame.byte_rate if frame.byte_rate else _byte_rate
		liveness.answered(sent_after)


## Holds inputs until the gateway has read what exceeded its rate limit.
func rest() -> void:
	_rest_echo = _ping()


## Asks for a sign of life, because the network may have changed. It is not urgent if the only hint is a gap between polls.
func check(is_needed: bool, urgent: bool) -> void:
	if not welcomed:
		liveness.asked()
		return
	if is_needed and _answers_promptly():
		liveness.check(urgent)
	elif urgent:
		_expect_sign_of_life()
	_ping()


## Pings after a short silence, and doubts after a longer one. It is called in each poll while the connection is needed.
func watch(awaits_state: bool, awaits_reply: bool, in_background: bool) -> void:
	if not _answers_promptly():
		return
	liveness.judge(_TLS_RECORD if awaits_state else 0)
	if welcomed and not in_background and liveness.wants_ping(awaits_reply):
		_ping()


## Lets the time since the last poll pass, and returns why the socket must end, or "".
func tick() -> String:
	age += _loop.running
	if not welcomed:
		var has_timed_out := age > _welcome_by or (not liveness and _loop.listened > _open_by)
		return NO_ANSWER if has_timed_out else ""
	var interval := minf(_PING_MS, _heartbeat / 2) if liveness.is_busy() else _heartbeat / 2
	if _loop.now() - _pinged_at >= interval:
		_ping()
	if _loop.passed > 2 * _heartbeat:
		_expect_sign_of_life()
	else:
		_quiet += _loop.running
	return SILENT if _quiet > 2 * _heartbeat else ""


func _answers_promptly() -> bool:
	return _rest_echo == 0


func _expect_sign_of_life() -> void:
	_quiet = maxf(_quiet, 2 * _heartbeat - _WAKE_MS)


func _ping() -> int:
	_pinged_at = _loop.now()
	var echo := int(_pinged_at * 1_000) + 1
	liveness.asked()
	_write(Frames.encode(Frames.Type.PING, {echo = echo}))
	return echo


func _ponged(echo: int) -> void:
	var sent_at := echo / 1_000.0
	liveness.answered(sent_at)
	var sample := maxf(0, _loop.now() - sent_at)
	if sample < _PING_MS or rtt == 0: # a pause is no round trip
		rtt = lerpf(rtt, sample, 0.3 if rtt else 1.0)
	if _rest_echo != 0 and echo >= _rest_echo:
		_rest_echo = 0
		_frames_paid = maxf(_frames_paid, _loop.now() + 1_000 + _COOLDOWN_MS)


func _write(frame: PackedByteArray) -> void:
	var now := _loop.now()
	_frames_paid = maxf(_frames_paid, now) + 1_000 / (_SHARE * _frame_rate)
	_bytes_paid = maxf(_bytes_paid, now) + 1_000 * frame.size() / (_SHARE * _byte_rate)
	socket.send(frame)

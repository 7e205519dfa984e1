extends RefCounted
## One socket to one gateway, with its heartbeat and its rate limit. Times are in milliseconds.

const Frames := preload("frames.gd")

const _WELCOME_MS := 15_000.0
const _PING_MS := 2_000.0
const _WAKE_MS := 3_000.0 # for a sign of life after the game was paused
const _COOLDOWN_MS := 1_000.0 # after the gateway has read what exceeded its rate limit
const _SHARE := 0.9 # of the rate limit that is used
const _SEND_AHEAD := 256 << 10 # bytes that may wait in the socket

var socket: RefCounted
var welcomed := false
var welcomed_at: float
var rtt: float
## The error frame that explains the close which follows it.
var last_error: LimpetError
## When to move to another gateway.
var move_at := INF

var _clock: Callable
var _hello: PackedByteArray
var _open_ms: float
var _age: float
var _quiet: float
var _heartbeat: float
var _ping_at: float
var _frame_rate := 120.0
var _byte_rate := 65_536.0
var _frames_paid: float # when what was sent is within the rate
var _bytes_paid: float
var _rest_echo: int # the ping whose pong ends a rest, or 0


## [param open_ms] is how long the socket may take to open, if that is less than the time for the whole handshake.
func _init(p_socket: RefCounted, hello: PackedByteArray, clock: Callable, open_ms: float) -> void:
	socket = p_socket
	_hello = hello
	_clock = clock
	_open_ms = open_ms


## Returns whether an input may be sent now. Up to a second's worth is sent at once.
func is_ready() -> bool:
	return not is_throttled() and socket.buffered() < _SEND_AHEAD


## Returns whether the gateway's rate limit holds inputs back.
func is_throttled() -> bool:
	return _rest_echo != 0 or maxf(_frames_paid, _bytes_paid) - _clock.call() >= 1_000


func send(frame: PackedByteArray) -> void:
	var now: float = _clock.call()
	_frames_paid = maxf(_frames_paid, now) + 1_000 / (_SHARE * _frame_rate)
	_bytes_paid = maxf(_bytes_paid, now) + 1_000 * frame.size() / (_SHARE * _byte_rate)
	socket.send(frame)


## Records that a frame has arrived.
func received(frame: Dictionary) -> void:
	_quiet = 0
	if frame.type == Frames.Type.WELCOME:
		welcomed = true
		welcomed_at = _clock.call()
		_heartbeat = maxf(frame.heartbeat, 200)
		_frame_rate = frame.frame_rate if frame.frame_rate else _frame_rate
		_byte_rate = frame.byte_rate if frame.byte_rate else _byte_rate
	elif frame.type == Frames.Type.PONG:
		var sample := maxf(0, _clock.call() - frame.echo / 1_000.0)
		if sample < _PING_MS or rtt == 0: # a pause is no round trip
			rtt = lerpf(rtt, sample, 0.3 if rtt else 1.0)
		if _rest_echo != 0 and frame.echo >= _rest_echo:
			_rest_echo = 0
			_frames_paid = maxf(_frames_paid, _clock.call() + 1_000 + _COOLDOWN_MS)


## Holds inputs until the gateway has read what exceeded its rate limit.
func rest() -> void:
	_rest_echo = _ping()


## Lets time pass, and returns why the connection must end, or "". Only the time in which the game was running counts
## toward timeouts.
func tick(passed: float, running: float) -> String:
	_age += running
	if _hello and socket.opened:
		send(_hello)
		_hello = PackedByteArray()
	if not welcomed:
		return "no gateway answers" if _age > _WELCOME_MS or _hello and _age > _open_ms else ""
	if _clock.call() >= _ping_at:
		_ping()
	_quiet = maxf(_quiet, 2 * _heartbeat - _WAKE_MS) if passed > 2 * _heartbeat else _quiet + running
	return "nothing received from the gateway" if _quiet > 2 * _heartbeat else ""


func _ping() -> int:
	var echo := int(_clock.call() * 1_000) + 1
	_ping_at = _clock.call() + minf(_PING_MS, _heartbeat / 2)
	send(Frames.encode(Frames.Type.PING, {echo = echo}))
	return echo

extends RefCounted
## Decides when a connection is in doubt: it has been asked for a sign of life, and has delivered nothing for a few round
## trips since. "Connection states" in docs/reference/protocol.md has the rules.

const _GameLoop := preload("game_loop.gd")

const _QUIET_MS := 500.0 # of silence after traffic, until a ping
const _REPEAT_MS := 1_000.0 # from a pong to the next ping
const _WAITING_MS := 3_200.0 # of silence until a ping, while no message is expected
const _BURST_MS := 250.0 # messages within this time count as one
const _STREAM_MS := 1_200.0 # the longest gap in a stream of messages
const _JITTER_MS := 100.0 # by which the next gap may be longer
const _MARGIN_MS := 300.0
const _MIN_PATIENCE_MS := 500.0
const _UNKNOWN_RTT_MS := 500.0
const _LARGE := 8 << 10 # a smaller message passes in the time that any answer is given
const _SLOWEST_RATE := 8.0 # bytes per millisecond

var doubted := false
## The round-trip time without outliers, or NAN.
var rtt: float

var _loop: _GameLoop
var _large_size: int # of the last large message, until a later ping is answered
var _is_urgent := false # the current check
var _samples: Array[float] = [0.0, 0.0, 0.0] # the last round trips that did not overlap

# By the loop's clock "listened".
var _heard_at: float
var _ping_at := INF
var _asked_at := INF # the first ping since _heard_at
var _checked_at := INF # until a ping from then on is answered or overdue
var _burst_at: float # when the gateway's last burst of traffic began
var _gap: float # between its last two bursts
var _patient_until: float # silence needs no ping until then, unless a reply is awaited

# By the real clock, like the echoes of pings.
var _large_at: float
var _check_sent_at: float
var _sampled_at := -INF # until the first, rtt may be that of another path


func _init(loop: _GameLoop, previous_rtt: float) -> void:
	_loop = loop
	_heard_at = loop.listened
	_burst_at = loop.listened
	rtt = previous_rtt


## Returns whether traffic arrives so often that no silence calls for a ping.
func is_busy() -> bool:
	return maxf(_gap, _loop.listened - _burst_at) < _QUIET_MS


## [param awaits_reply] is whether a state, an ack or a response is outstanding.
func wants_ping(awaits_reply: bool) -> bool:
	var due := _ping_at if awaits_reply else maxf(_ping_at, _patient_until)
	return not doubted and _asked_at == INF and _loop.listened >= due


## Records a message from the gateway, which ends any doubt. [param is_traffic] is false for a heartbeat.
func heard(size: int, is_traffic: bool) -> void:
	doubted = false
	_heard_at = _loop.listened
	_asked_at = INF
	_ping_at = _heard_at + _REPEAT_MS
	if is_traffic:
		traffic(size)
		_expect_next(_heard_at)
	elif _heard_at >= _patient_until:
		_patient_until = _heard_at + _WAITING_MS


## Expects the next message of a stream after the same gap as the last.
func _expect_next(now: float) -> void:
	if now - _burst_at >= _BURST_MS:
		_gap = now - _burst_at
		_burst_at = now
	_patient_until = now + (_gap + _JITTER_MS if _gap <= _STREAM_MS else _WAITING_MS)


## Records a message in either direction that is not a heartbeat.
func traffic(size: int) -> void:
	_ping_at = minf(_ping_at, _loop.listened + _QUIET_MS)
	_patient_until = minf(_patient_until, _loop.listened + _QUIET_MS)
	if size > _LARGE:
		_large_size = size
		_large_at = _loop.now()


## Records a frame that the gateway answers immediately: a ping or a hello.
func asked() -> void:
	_asked_at = minf(_asked_at, _loop.listened)


## Records the answer to such a frame.
func answered(sent_at: float) -> void:
	if sent_at >= _check_sent_at:
		_checked_at = INF
	if sent_at > _large_at:
		_large_size = 0
	if sent_at < _loop.long_frame_at: # the answer has waited for the game
		return
	var sample := maxf(0, _loop.now() - sent_at)
	if _sampled_at == -INF:
		rtt = sample
	if sample < rtt:
		rtt = (rtt + sample) / 2
	if sent_at < _sampled_at: # one outage delays all answers that are on their way
		return
	_samples.remove_at(0)
	_samples.append(sample)
	_sampled_at = _loop.now()
	rtt = maxf(rtt, _samples.min())


## Demands a pong for the next ping, because other messages may be old. An urgent one gets little more than a round trip.
func check(urgent: bool) -> void:
	if _checked_at == INF:
		_checked_at = _loop.listened
		_check_sent_at = _loop.now()
		_is_urgent = false
	_is_urgent = _is_urgent or urgent


## Raises a doubt if an answer is overdue. [param expected] is the size of a large message that may be on its way, or 0.
func judge(expected: int) -> void:
	if _loop.listened >= _overdue_at(expected):
		doubted = true
		_checked_at = INF


func _overdue_at(expected: int) -> float:
	var trip := _UNKNOWN_RTT_MS if is_nan(rtt) else rtt
	# A WebSocket shows only whole messages, so a large one in transit looks like silence.
	var patience := maxf(_MIN_PATIENCE_MS, _MARGIN_MS + 2 * trip) + maxi(_large_size, expected) / _SLOWEST_RATE
	if _checked_at == INF:
		return maxf(_asked_at, _heard_at + _QUIET_MS) + patience
	return maxf(_checked_at, _heard_at) + (maxf(_MARGIN_MS, 1.5 * trip) if _is_urgent else patience)

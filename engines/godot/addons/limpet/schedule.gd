extends RefCounted
## Says when a client makes its next attempt to connect, and how long the socket may take to open. It backs off, except
## while it searches for a path or the gateway restarts. Times are in milliseconds.

## How a connection or an attempt has ended.
enum { LOST, TIMED_OUT, BROKEN }

const _GameLoop := preload("game_loop.gd")

const _BACKOFF_MS := 250.0
const _MAX_BACKOFF_MS := 10_000.0
const _STABLE_MS := 10_000.0 # a connection of this age resets the backoff
const _USEFUL_MS := 1_000.0 # one of this age ends the long delays
const _FIRST_LATE_MS := 5_000.0 # it grows with each attempt
const _SEARCH_LATE_MS := 3_800.0 # TCP sends its third SYN after 3 s at the latest, and a handshake follows
const _SEARCH_OPEN_MS := 10_000.0
const _SEARCH_MS := 50_000.0 # by default, a seat is held for two heartbeats and the grace period
const _SEARCH_DELAY_MS := 2_000.0
const _RESTART_MS := 3_000.0 # for which the only gateway may refuse connections while it restarts
const _RESTART_DELAY_MS := 150.0
const _FREE_RACES := 2
const _RACE_DELAY_MS := 500.0
const _MAX_RACE_DELAY_MS := 8_000.0
const _FORGET_RACE_MS := 10_000.0

var _loop: _GameLoop
var _random: RandomNumberGenerator
var _search_began := -INF
var _restart_began := -INF
var _races: float # doubts that have led to an attempt, as counted at _raced_at
var _raced_at := -INF
var _failures: int


func _init(loop: _GameLoop, random: RandomNumberGenerator) -> void:
	_loop = loop
	_random = random


func is_searching() -> bool:
	return _loop.now() - _search_began < _SEARCH_MS


## Records a doubt, and returns the delay of its first attempt, which grows if doubts are frequent.
func doubted() -> float:
	if _search_began == -INF:
		_search_began = _loop.now()
	var excess := ceili(_recent_races()) - _FREE_RACES
	return 0.0 if excess < 0 else minf(_MAX_RACE_DELAY_MS, _RACE_DELAY_MS * pow(2, excess)) * (1 + _random.randf() / 4)


## Records that a doubt has lasted long enough for an attempt.
func raced() -> void:
	_races = _recent_races() + 1
	_raced_at = _loop.now()


## Records that the network may have changed.
func woke() -> void:
	_search_began = _loop.now()


## Records that a gateway has answered.
func reached() -> void:
	_search_began = -INF


## Records that the gateway is shutting down.
func restarting() -> void:
	_restart_began = _loop.now()


## Records the end of a connection that was welcomed. Its age counts from the start of its attempt, and it has delivered
## from its welcome to its last message.
func ended(age_ms: float, delivered_ms: float) -> void:
	if age_ms >= _STABLE_MS:
		_failures = 0
	# One step remains, so that its jitter spreads the clients of a gateway that keeps closing them all.
	if age_ms >= _USEFUL_MS:
		_failures = mini(_failures, 1)
	if delivered_ms >= _USEFUL_MS:
		_races = 0


## Returns the time after which an attempt that starts now is late.
func late_ms() -> float:
	return _SEARCH_LATE_MS + 200 * _random.randf() if is_searching() else _FIRST_LATE_MS * (1 + _failures)


## Returns how long its socket may take to open, if that is less than the time for the whole handshake.
func open_ms() -> float:
	return _SEARCH_OPEN_MS if is_searching() else INF


## Returns the delay of the next attempt.
func delay(outcome: int) -> float:
	if outcome == TIMED_OUT and is_searching():
		return 0
	if outcome == BROKEN and _loop.now() - _restart_began < _RESTART_MS:
		return _RESTART_DELAY_MS * (1 + _random.randf())
	var ms := 0.0 if outcome == LOST and _failures == 0 else backoff(0, _failures)
	_failures += 1
	return fmod(ms, _SEARCH_DELAY_MS) if is_searching() else ms


## Returns the delay that the gateway has asked for with jitter, or else an exponential backoff.
func backoff(retry_ms: int, failures: int) -> float:
	if retry_ms > 0:
		return retry_ms + _random.randf() * _BACKOFF_MS
	return _random.randf() * minf(_MAX_BACKOFF_MS, _BACKOFF_MS * pow(2, mini(failures, 30)))


func _recent_races() -> float:
	return maxf(0, _races - (_loop.now() - _raced_at) / _FORGET_RACE_MS)

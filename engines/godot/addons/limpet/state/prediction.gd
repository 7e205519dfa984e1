extends RefCounted
## Predicts a row by applying the inputs that the room's state does not include yet.

const Form := preload("form.gd")
const Track := preload("track.gd")

const _MAX_INPUTS := 1024
const _CORRECTION_MS := 150.0

var row: LimpetStruct

var _find: Callable
var _step: Callable
var _inputs: Dictionary[int, Variant] = {} # by number, in the order of sending
var _predicted: LimpetStruct
var _track: Track
var _sent_at := -INF
var _interval := 50.0 # milliseconds between steps


func _init(find: Callable, step: Callable) -> void:
	_find = find
	_step = step


func is_valid() -> bool:
	return _find.is_valid() and _step.is_valid()


## Discards all steps, because input numbers restart in another room.
func restart() -> void:
	_inputs.clear()
	row = null


func sent(n: int, input: Variant, now: float) -> void:
	_inputs[n] = input
	if _inputs.size() > _MAX_INPUTS:
		_inputs.erase(_inputs.keys()[0])
	if now - _sent_at < 4 * _interval:
		_interval = maxf(1, lerpf(_interval, now - _sent_at, 0.1))
	_sent_at = now
	if row and is_valid():
		_step.call(_predicted, input)
		if _track.read(_predicted):
			_track.turn(now, now + _interval)


## Replays the inputs that a new state does not include. Those after [param durable] may be undone by a rewind.
func reconcile(durable: int, now: float) -> void:
	var previous := row
	row = _find.call()
	var marked: Array = row._form.fields.filter(func(f: Form) -> bool: return f.marks & Form.APPLIED != 0) if row and row._form else []
	if marked.is_empty():
		if row and row._form:
			push_error("limpet: a predicted row needs a field of the type rooms.Applied")
		row = null
		return
	var applied: int = row._has[marked[0].slot]
	_predicted = row._copy_to(_predicted if row == previous else null)
	for n: int in _inputs.keys():
		if n > applied:
			_step.call(_predicted, _inputs[n])
		elif n <= durable:
			_inputs.erase(n)
	if row != previous:
		_track = Track.new(_predicted, now)
	elif _track.read(_predicted):
		_track.turn(now, now + _CORRECTION_MS)


func view(now: float, options: Dictionary) -> LimpetStruct:
	_track.options = options
	return _track.show(_predicted, now)

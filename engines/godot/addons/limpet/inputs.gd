extends RefCounted
## The inputs of one membership, numbered from 1 and buffered until they are durable.

const Frames := preload("frames.gd")

const _MAX_AGES := 512 # inputs in an ages frame
const _MAX_HISTORY := 120 # inputs in a buffer that still keeps replaced ones
const _MAX_HISTORY_BYTES := 32 << 10


## An input, a request or a leave.
class Entry:
	signal settled(response: LimpetMessage)

	var type: int
	var n: int
	var view: int
	var payload := PackedByteArray()
	var latest: String
	var gives_up: bool # of a leave
	var at: float # when the game sent it, on the client's clock

	func _init(p_type: int, p_at: float = 0.0) -> void:
		type = p_type
		at = p_at


var applied: int
var durable: int
## The highest number that was dropped because the buffer was full.
var given_up: int
## Whether the room keeps the times of inputs.
var keeps_times := false
## Whether such a room has ticks.
var ticks := false

var _max_count: int
var _max_bytes: int
var _kept: Array[Entry] = []
var _unanswered: Array[Entry] = []
var _ask_again: Array[Entry] = [] # applied requests whose answers are missing
var _next := 1
var _cursor := 1
var _sent: int
var _bytes: int


func _init(max_count: int, max_bytes: int) -> void:
	_max_count = max_count
	_max_bytes = max_bytes


## Returns whether an ack or an answer is outstanding.
func waits() -> bool:
	return _cursor > applied + 1 or not _unanswered.is_empty()


func has_unsent() -> bool:
	return _cursor < _next


## Buffers an input and numbers it. It replaces the previous one with the same key in latest, unless an input without a
## key came between them, which must see the earlier value.
func add(input: Entry, offline: bool = false) -> void:
	var i := _kept.size() - 1 if input.latest else -1
	while i >= 0 and _kept[i].latest != input.latest:
		i = i - 1 if _kept[i].latest else -1
	if i >= 0 and _keeps_replaced(_kept[i].n, offline):
		i = -1
	_bytes += input.payload.size()
	if i >= 0 and _kept[i].n > _sent:
		_bytes -= _kept[i].payload.size()
		input.n = _kept[i].n
		_kept[i] = input
		return
	if i >= 0:
		_remove(i)
	input.n = _next
	_next += 1
	_kept.append(input)
	if input.type == Frames.Type.REQUEST:
		_unanswered.append(input)
	while _kept.size() > 1 and (_kept.size() > _max_count or _bytes > _max_bytes):
		given_up = _kept[0].n
		_remove(0)


## Returns the frame that says how old the inputs are that the room has not applied.
func ages(handle: int, now: float) -> PackedByteArray:
	var list := StreamPeerBuffer.new()
	list.big_endian = true
	var listed := 0
	for input in _kept:
		if input.n > applied and listed < _MAX_AGES:
			list.put_u64(input.n)
			list.put_u32(clampi(int(now - input.at), 0, 0xffffffff))
			listed += 1
	return Frames.encode(Frames.Type.AGES, {handle = handle, list = list.data_array})


func acknowledge(p_applied: int, p_durable: int) -> void:
	applied = maxi(applied, p_applied)
	durable = maxi(durable, p_durable)
	while _kept and _kept[0].n <= durable and _kept[0].type != Frames.Type.LEAVE:
		_remove(0)


## Adopts the counters of the room's host, which are lower after a rewind.
func attach(p_applied: int, p_durable: int) -> void:
	applied = p_applied
	durable = p_durable
	acknowledge(p_applied, p_durable)
	rewind(applied + 1)


## Resends from number n, and asks again for the answers to earlier requests.
func rewind(n: int) -> void:
	if n < 1 or n > _next:
		return
	_cursor = n
	_ask_again.clear()
	for request in _unanswered:
		if request.n < n:
			_ask_again.append(request)


## Removes and returns the unanswered requests in a range of numbers.
func take_requests(from: int = 1, to: int = 1 << 53) -> Array[Entry]:
	var found: Array[Entry] = _unanswered.filter(func(request: Entry) -> bool: return request.n >= from and request.n <= to)
	for request in found:
		_unanswered.erase(request)
	return found


## Returns the next frame, which then counts as sent, or no bytes.
func take(handle: int) -> PackedByteArray:
	if _ask_again:
		var again: Entry = _ask_again.pop_front()
		return _encode(handle, again)
	if _cursor >= _next:
		return PackedByteArray()
	var i := maxi(0, _kept.size() - (_next - _cursor)) # exact, unless inputs after the cursor were replaced
	while i < _kept.size() and _kept[i].n < _cursor:
		i += 1
	var from := _cursor
	_cursor = _kept[i].n if i < _kept.size() else _next
	if from < _cursor:
		return Frames.encode(Frames.Type.SKIP, {handle = handle, from = from, to = _cursor - 1})
	_sent = maxi(_sent, _cursor)
	_cursor += 1
	return _encode(handle, _kept[i])


## Returns whether input n stays although a newer one has its key, because ticks have acted on it or would have. One that
## only waits for the rate limit is always replaced.
func _keeps_replaced(n: int, offline: bool) -> bool:
	var has_space := _kept.size() < mini(_MAX_HISTORY, _max_count >> 1) and _bytes < mini(_MAX_HISTORY_BYTES, _max_bytes >> 1)
	return ticks and has_space and (n <= _sent or offline)


func _encode(handle: int, input: Entry) -> PackedByteArray:
	var answered := mini(input.n, _unanswered[0].n if _unanswered else input.n) - 1
	var frame := Frames.encode(input.type, {
		handle = handle, n = input.n, answered = answered, payload = input.payload, gives_up = int(input.gives_up),
	})
	return Frames.encode(Frames.Type.TIMED, {view = input.view, input = frame}) if input.view > 0 else frame


func _remove(i: int) -> void:
	_bytes -= _kept[i].payload.size()
	_kept.remove_at(i)

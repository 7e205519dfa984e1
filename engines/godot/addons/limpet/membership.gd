extends RefCounted
## The protocol's rules for one membership: joins, resumes, transfers, and the order of states and messages.

const Frames := preload("frames.gd")
const Inputs := preload("inputs.gd")
const Payload := preload("payload.gd")

enum How { JOINED, RESUMED, GAP, REWOUND }

const _MAX_JOIN_DATA := 4096
const _MAX_SETTINGS := 64 << 10
const _SETTINGS_PART := 16_000
const _MAX_STATE := 4 << 20
const _MAX_HELD := 12 << 20 # bytes, with _HELD_COST for each message
const _HELD_COST := 64
const _ACK_MS := 5_000.0
const _RESYNC_MS := 10_000.0
const _THROTTLED_MS := 10_000.0
const _TRANSFERRED := "the member was transferred before the room responded"

var inputs: Inputs
## The ref of the join or resume in flight, or 0.
var ref: int
## The room's handle on the current connection, or 0.
var handle: int
var ended: LimpetError

var _client: LimpetClient
var _room: LimpetRoom # null once the membership has ended, which breaks the cycle of references
var _kind: String
var _name: String
var _mode: int
var _data: PackedByteArray
var _filter: PackedByteArray
var _settings: Payload # null unless the game has called create
var _creation: PackedByteArray # the ID that makes it safe to repeat that
var _join_id := Crypto.new().generate_random_bytes(16) # by which a gateway recognizes a repeated join
var _join_flags: int
var _timeout_ms: float
var _token: PackedByteArray # empty until the first joined
var _member: int
var _epoch: int
var _incarnation: int
var _position_epoch: int
var _delivered: int # the number of the last reliable message that the game got
var _received: int
var _count: int
var _fragments := PackedByteArray()
var _state_began_at: float # when the first fragment of the last state arrived
var _held: Array[Dictionary] = [] # messages and answers that wait for their state
var _held_bytes: int
var _expected: int
var _expected_at: float
var _failures: int
var _waited: float
var _unacked: float
var _retry_at: float
var _paused_until: float
var _resynced_at := -INF
var _throttled_at := -INF
var _owed := false
var _acked := false # while state is owed
var _dropped := false
var _reconnecting := false # until the next joined
var _room_paused := false
var _leaving := false
var _gives_up := false # the leave also ends a seat that belongs to the user
var _resyncing := false
var _in_transit := false # the game still sees the previous room


func _init(client: LimpetClient, room: LimpetRoom, options: Dictionary, settings: Payload) -> void:
	var data := Payload.new(options.get("data"))
	var filter := Payload.new(options.get("filter"))
	_client = client
	_kind = room.kind
	_name = room.name
	_mode = options.get("mode", LimpetClient.Mode.JOIN_OR_CREATE if _name else LimpetClient.Mode.ANY)
	_data = data.bytes
	_filter = filter.bytes
	_join_flags = Frames.RECLAIM if options.get("reclaim", true) else 0
	_timeout_ms = 1_000.0 * options.get("timeout", 20)
	inputs = Inputs.new(client.max_inputs, client.max_input_bytes)
	if settings:
		_settings = settings
		_creation = Crypto.new().generate_random_bytes(16)
		_mode = options.get("mode", LimpetClient.Mode.CREATE)
		ended = settings.error
		if settings.bytes.size() > _MAX_SETTINGS:
			ended = LimpetError.new(LimpetError.Code.TOO_BIG, "settings of %d bytes: want at most %d" % [settings.bytes.size(), _MAX_SETTINGS])
	var problem := _check(options)
	for why: LimpetError in [client.error, data.error, filter.error, LimpetError.new(LimpetError.Code.BAD_REQUEST, problem) if problem else null]:
		ended = ended if ended else why
	_room = null if ended else room


## Returns whether the join has succeeded, so that further requests are resumes.
func has_seat() -> bool:
	return not _token.is_empty()


func awaits_state() -> bool:
	return ref != 0 or _owed or not _fragments.is_empty()


func status() -> LimpetRoom.Status:
	if ended:
		return LimpetRoom.Status.LEFT
	if _reconnecting:
		return LimpetRoom.Status.RECONNECTING
	if _client._connector.doubted:
		return LimpetRoom.Status.UNSTABLE
	return LimpetRoom.Status.PAUSED if _room_paused else LimpetRoom.Status.LIVE


func update_status() -> void:
	if _room:
		_room._update_status()


## Sends an input or a request, and returns an error or null. During a transfer, an input gets no number.
func send(input: Inputs.Entry) -> LimpetError:
	if ended or _leaving:
		return LimpetError.new(LimpetError.Code.LEFT, "the membership has ended")
	if _mode == LimpetClient.Mode.SPECTATE:
		return LimpetError.new(LimpetError.Code.UNAUTHORIZED, "spectators cannot send")
	var is_request := input.type == Frames.Type.REQUEST
	var limit := _client._input_limit - (8 if is_request else 0) - (9 if input.view > 0 else 0)
	if input.payload.size() > limit:
		return LimpetError.new(LimpetError.Code.TOO_BIG, "input of %d bytes: want at most %d" % [input.payload.size(), limit])
	if _in_transit:
		return LimpetError.new(LimpetError.Code.ANSWER_LOST, _TRANSFERRED) if is_request else null
	input.at = _client._clock.call()
	inputs.add(input, handle == 0)
	_client._flush()
	var held_back := handle != 0 and inputs.has_unsent() and _client._connector.current.is_throttled()
	if held_back and not input.latest and _client._clock.call() - _throttled_at >= _THROTTLED_MS:
		_throttled_at = _client._clock.call()
		_room._on_throttled()
	return null


func leave(gives_up := false) -> void:
	if not _leaving and not ended:
		_leaving = true
		_gives_up = gives_up
		_add_leave()
		_client._flush()


func next_input() -> PackedByteArray:
	return inputs.take(handle) if handle and _client._clock.call() >= _paused_until else PackedByteArray()


func tick(running: float) -> void:
	if ended:
		return
	_waited += running
	if not _token and not _leaving and _waited > _timeout_ms:
		_room._end_join(_client._timeout())
		leave() # in case the join still succeeds
	if _leaving and not _token and ref == 0:
		end(LimpetError.new(LimpetError.Code.LEFT))
		return
	_unacked = _unacked + running if handle and inputs.waits() else 0.0
	if _unacked > _ACK_MS:
		_resend(inputs.applied + 1)
	_room._tick()


## Sends the join or the resume, if it is due.
func request() -> void:
	if ended or handle or ref or _client._clock.call() < _retry_at or _is_blocked():
		return
	if _client._connector.current:
		ref = _client._next_ref()
		for frame in _requests():
			_client._connector.current.send(frame)


## Handles the loss of the connection.
func drop(why: LimpetError) -> void:
	if ref:
		_join_flags |= Frames.REPEATED
	_reconnecting = true
	update_status()
	if handle and not _dropped:
		_dropped = true
		_room._post(&"dropped", [why])
	ref = 0
	handle = 0
	_received = _delivered
	_discard()


func end(why: LimpetError) -> void:
	if ended:
		return
	_release()
	ended = why
	ref = 0
	handle = 0
	_fail(inputs.take_requests(), why)
	_room._on_left(why)
	_room = null


## Resumes without a position, which makes the room send its initial messages again.
func resync(why: String) -> void:
	_resyncing = true
	_position_epoch = 0
	_delivered = 0
	_client._connector.reconnect(why)


func receive(frame: Dictionary) -> void:
	match frame.type:
		Frames.Type.STATE:
			_take_state(frame)
		Frames.Type.ACK:
			_acknowledge(frame)
		Frames.Type.MESSAGE when frame.seq > _received:
			_received = frame.seq
			_count += 1
			_deliver_or_hold(frame)
		Frames.Type.LATEST, Frames.Type.EPHEMERAL, Frames.Type.ANSWER:
			_deliver_or_hold(frame)
		Frames.Type.JOINED, Frames.Type.ATTACHED:
			_attach(frame)
		Frames.Type.OWED:
			_owe()
		Frames.Type.EXPECT:
			_expect(frame.next)
		Frames.Type.LED:
			_transfer(frame)
		Frames.Type.LEFT:
			end(Frames.error_in(frame))
		Frames.Type.PROBE:
			_client._connector.current.send(Frames.encode(Frames.Type.ECHO, frame))
		Frames.Type.WAITING:
			_room_paused = _room_paused or frame.code != LimpetError.Code.BUSY
			update_status()
			_room._post(&"waiting", [frame.code, frame.for_ms])
		Frames.Type.FAILED:
			_room._post(&"input_failed", [frame.n, Frames.error_in(frame)])
		Frames.Type.STORE:
			_room._on_store(frame.running != 0)
		Frames.Type.NOTICE:
			_room._post(&"notice", [frame.text])
		Frames.Type.TIMING:
			inputs.keeps_times = true
			inputs.ticks = frame.ticks != 0
			if frame.asks != 0:
				_report_ages()
		Frames.Type.PAUSED:
			_room_paused = frame.paused != 0
			update_status()
		Frames.Type.SKIPPED when frame.from <= inputs.given_up: # replaced inputs are no loss
			var why := LimpetError.new(LimpetError.Code.ANSWER_LOST, "the input buffer overflowed and the request was dropped")
			_fail(inputs.take_requests(frame.from, frame.to), why)
			_room._post(&"skipped", [frame.from, mini(frame.to, inputs.given_up)])
		Frames.Type.ERROR when frame.ref:
			_rejected(Frames.error_in(frame))
		Frames.Type.ERROR when Frames.error_in(frame).is_retryable(): # an input was rejected
			_paused_until = _client._clock.call() + maxi(frame.retry_ms, 20)
			_resend(inputs.applied + 1)
		Frames.Type.ERROR:
			_room._warn(Frames.error_in(frame))


func _check(options: Dictionary) -> String:
	for option: String in options:
		if not option in ["data", "mode", "filter", "timeout", "reclaim"]:
			return "unknown option %s: want data, mode, filter, timeout or reclaim" % option
	if _settings and _mode != LimpetClient.Mode.CREATE:
		return "create takes no mode"
	if not _settings and (_mode == LimpetClient.Mode.ANY) != _name.is_empty():
		return "the mode ANY takes no room name, and the others need one"
	if _filter and _mode != LimpetClient.Mode.ANY:
		return "a filter requires the mode ANY"
	if _data.size() > _MAX_JOIN_DATA:
		return "join data of %d bytes: want at most %d" % [_data.size(), _MAX_JOIN_DATA]
	return "" if PackedByteArray() not in _requests() else "the kind, the name or the filter is too long"


## Returns the frames of a join or a resume.
func _requests() -> Array[PackedByteArray]:
	var frames: Array[PackedByteArray] = []
	if _settings and not _token:
		for at in range(0, maxi(1, _settings.bytes.size()), _SETTINGS_PART):
			var part := _settings.bytes.slice(at, at + _SETTINGS_PART)
			frames.append(Frames.encode(Frames.Type.SETTINGS, {ref = ref, id = _creation, name = _name, part = part}))
	var type := Frames.Type.RESUME if _token else Frames.Type.FIND if _filter else Frames.Type.JOIN
	var fields := {
		ref = ref, mode = _mode, kind = _kind, name = "" if _settings else _name, filter = _filter, data = _data,
		token = _token, epoch = _position_epoch, seq = _delivered, id = _join_id, flags = _join_flags,
	}
	frames.append(Frames.encode(type, fields))
	return frames


# A connection can be in a room only once, so a join waits while what may be the same room is being left.
func _is_blocked() -> bool:
	for other in _client._memberships:
		var may_be_same: bool = other._kind == _kind and (_name == "" or other._name in ["", _name])
		if not _token and other._leaving and not other.ended and may_be_same:
			return true
	return false


func _rejected(why: LimpetError) -> void:
	ref = 0
	if not (why.is_retryable() if _token else why.code == LimpetError.Code.FULL):
		end(why)
		return
	var delay := _client._connector.schedule.backoff(why.retry_ms, _failures)
	_failures += 1
	_retry_at = _client._clock.call() + delay
	_waited = -delay
	if _token:
		_room._post(&"waiting", [why.code, 0])
	else:
		_client._events.append(_client.full.emit.bind(why.text))


func _attach(frame: Dictionary) -> void:
	if frame.epoch < _epoch or _incarnation and frame.incarnation != _incarnation:
		_client._connector.reconnect("an earlier host or another room responded")
		return
	var first := _incarnation == 0
	var how := mini(frame.how, How.REWOUND)
	if _resyncing and how == How.REWOUND and frame.epoch == _epoch: # a room responds to a resync as if it had been restored
		how = How.GAP
	if frame.token:
		_token = frame.token
	# A new owner cannot know of a rewind if the store has lost writes that it had confirmed.
	var undone: bool = frame.epoch > _epoch and frame.applied < inputs.applied
	if undone and how == How.GAP:
		how = How.REWOUND
	if undone and how == How.RESUMED:
		resync("the room has lost applied inputs")
		return
	if frame.type == Frames.Type.JOINED:
		ref = 0
		handle = frame.handle
		_kind = frame.kind
		_name = frame.name
		_member = frame.member
	if how != How.RESUMED:
		_discard()
	if _held.is_empty():
		_delivered = frame.seq
	_epoch = frame.epoch
	_position_epoch = frame.epoch
	_incarnation = frame.incarnation
	_received = frame.seq
	_count = frame.count
	_resyncing = false
	_failures = 0
	_expected = 0
	_unacked = 0
	_paused_until = 0
	_reconnecting = false
	_room_paused = false
	inputs.attach(frame.applied, frame.durable)
	if inputs.keeps_times:
		_report_ages()
	_announce(frame, how, first)


func _add_leave() -> void:
	var now: float = _client._clock.call()
	var entry := Inputs.Entry.new(Frames.Type.LEAVE, now)
	entry.gives_up = _gives_up
	inputs.add(entry)


func _report_ages() -> void:
	var now: float = _client._clock.call()
	_client._connector.current.send(inputs.ages(handle, now))


## Tells the game about a joined or attached frame.
func _announce(frame: Dictionary, how: int, first: bool) -> void:
	_room._on_attached(_client._connector.current.sent_after)
	if _dropped:
		_dropped = false
		_room._post(&"resumed")
	_room._on_store(true)
	if not frame.shares:
		_enter()
		_room._on_no_state()
	if frame.from > 0 if how == How.JOINED else not first and how != How.RESUMED:
		_room._on_break(&"rewound" if how == How.REWOUND else &"gap", frame.from, frame.to)
	if frame.shares:
		_owe()
	else:
		_release()


func _transfer(frame: Dictionary) -> void:
	_release()
	_fail(inputs.take_requests(), LimpetError.new(LimpetError.Code.ANSWER_LOST, _TRANSFERRED))
	inputs = Inputs.new(_client.max_inputs, _client.max_input_bytes)
	if _leaving:
		_add_leave()
	_token = frame.token
	_kind = frame.kind
	_name = frame.name
	_in_transit = true
	ref = 0
	handle = 0
	_epoch = 0
	_incarnation = 0
	_position_epoch = 0
	_delivered = 0
	_received = 0
	_retry_at = 0


## Shows the game the room that the member is in.
func _enter() -> void:
	_room._on_entered(_kind, _name, _member, _in_transit)
	_in_transit = false


func _owe() -> void:
	_owed = true
	_fragments.clear()


func _take_state(frame: Dictionary) -> void:
	if _owed and not frame.flags & Frames.CATCHES_UP:
		return
	if _fragments.is_empty():
		_state_began_at = _client._clock.call()
	_fragments.append_array(frame.body)
	if frame.flags & Frames.MORE and _fragments.size() <= _MAX_STATE:
		return
	if _owed:
		_enter()
	if _fragments.size() > _MAX_STATE or not _room._on_state(_fragments, frame.version, _state_began_at, _owed):
		_room._warn(LimpetError.new(LimpetError.Code.BAD_FRAME, "the room's state cannot be decoded"))
		_client._connector.reconnect("the room's state cannot be decoded")
		return
	_release()


func _deliver_or_hold(frame: Dictionary) -> void:
	if not _owed:
		_deliver(frame)
	if not _owed or frame.type == Frames.Type.EPHEMERAL:
		return
	for i in range(_held.size() - 1 if frame.type == Frames.Type.LATEST else -1, -1, -1):
		if _held[i].get(&"key") == frame.key:
			_held_bytes -= _held.pop_at(i).payload.size() + _HELD_COST
	_held.append(frame)
	_held_bytes += frame.payload.size() + _HELD_COST
	if _held_bytes > _MAX_HELD:
		resync("too many messages arrived before their state")


func _deliver(frame: Dictionary) -> void:
	var message := LimpetMessage.new()
	message.bytes = frame.payload
	if frame.type != Frames.Type.ANSWER:
		_delivered = frame.get(&"seq", _delivered)
		message.delivery = frame.type - Frames.Type.MESSAGE
		message.key = frame.get(&"key", 0)
		_room._on_message(message)
	elif frame.code:
		_fail(inputs.take_requests(frame.n, frame.n), LimpetError.new(frame.code, message.text))
	else:
		_settle(inputs.take_requests(frame.n, frame.n), message)


func _fail(requests: Array[Inputs.Entry], why: LimpetError) -> void:
	var response := LimpetMessage.new()
	response.error = why
	_settle(requests, response)


func _settle(requests: Array[Inputs.Entry], response: LimpetMessage) -> void:
	for request in requests:
		_client._events.append(func() -> void: request.settled.emit(response))


## Delivers what has waited for a state.
func _release() -> void:
	for frame in _held:
		_deliver(frame)
	if _acked:
		_room._post(&"acked")
	_discard()
	_owed = false
	if not _resyncing:
		_delivered = maxi(_delivered, _received)


func _discard() -> void:
	_held.clear()
	_fragments.clear()
	_held_bytes = 0
	_acked = false


func _acknowledge(frame: Dictionary) -> void:
	if frame.applied > inputs.applied:
		_unacked = 0
	inputs.acknowledge(frame.applied, frame.durable)
	_acked = _owed
	if not _owed:
		_room._post(&"acked")
	if frame.count <= _count:
		return
	_count = frame.count
	if _client._clock.call() - _resynced_at < _RESYNC_MS:
		_room._on_break(&"gap", 0, 0)
	else:
		_resynced_at = _client._clock.call()
		resync("messages are missing")


# The room reports the same number for every input after a lost one, so inputs are resent only once.
func _expect(n: int) -> void:
	if n != _expected or _client._clock.call() - _expected_at >= maxf(100, 2 * _client.rtt):
		_expected = n
		_expected_at = _client._clock.call()
		_resend(n)


func _resend(from: int) -> void:
	_unacked = 0
	inputs.rewind(from)

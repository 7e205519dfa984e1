class_name LimpetRoom
extends RefCounted
## A membership in a room, from [method LimpetClient.join].
##
## It outlives connections, and follows the member's transfers to other rooms.

## A message has arrived. Messages wait for the first connection to this signal, so none is missed after a join.
signal message(received: LimpetMessage)
## The shared state has changed. It follows the signals of the state's maps and lists.
signal changed
## [member status] has changed.
signal status_changed(current: LimpetRoom.Status)
## The connection was lost. The client resumes the membership by itself, and buffers inputs until then.
signal dropped(why: LimpetError)
signal resumed
## A range of messages, which is 0 to 0 if unknown, is lost. The room sends its initial messages again.
signal gap(from: int, to: int)
## The room was restored from a checkpoint, which undoes a range of messages. It sends its initial messages again.
signal rewound(from: int, to: int)
## The member is now in another room, which this object represents.
signal transferred(previous_id: String)
## The room has been unavailable for some milliseconds, or the client reads too slowly (BUSY).
signal waiting(code: int, ms: int)
## [member applied] or [member durable] may have advanced.
signal acked
## The room has rejected the input with a number. It is 0 if the client has rejected the input.
signal input_failed(n: int, why: LimpetError)
## The room has continued without a range of inputs, because the buffer had overflowed.
signal skipped(from: int, to: int)
## The game sends faster than the gateway allows, so its inputs fall behind. It is emitted at most every 10 seconds.
## Without a connection to this signal, it is a [signal warning] with RATE_LIMITED.
signal throttled
signal store_changed(running: bool)
## An operator has sent a text to this room's players, or to all.
signal notice(text: String)
## The state no longer fits the generated types: see [member mismatched_fields]. Without a connection to this signal, it
## is a [signal warning] with OLD_CLIENT.
signal mismatch(fields: PackedStringArray)
## Something is wrong, such as a value that cannot be shared, but the membership continues.
signal warning(why: LimpetError)
## The membership has ended. It is the last signal.
signal left(why: LimpetError)
signal _joined

enum Status {
	LIVE, ## The game is running.
	UNSTABLE, ## The connection has gone silent, and the client is trying a second one beside it.
	RECONNECTING, ## The connection is lost or has just been replaced, and the membership has not resumed yet.
	PAUSED, ## The server has had an outage, and the room waits for other players.
	LEFT, ## The join has failed, or the membership has ended.
}

const Decoder := preload("state/decoder.gd")
const Frames := preload("frames.gd")
const Inputs := preload("inputs.gd")
const Membership := preload("membership.gd")
const Payload := preload("payload.gd")
const Prediction := preload("state/prediction.gd")
const Smoother := preload("state/smoother.gd")
const _RoomClock := preload("room_clock.gd")

const _MAX_UNHEARD := 1024
const _MAX_UNHEARD_BYTES := 1 << 20

var kind: String
var name: String
## The fields, such as players.gold, that the state lacks or has with another type. Their values are meaningless.
var mismatched_fields: PackedStringArray:
	get:
		return _decoder.mismatched if _decoder else PackedStringArray()
## KIND/NAME.
var id: String:
	get:
		return kind + "/" + name
## The player's member ID, by which shared state usually refers to it.
var member: int
## The shared state. It changes in place, and is replaced only by a transfer to a kind with another type of state.
var state: LimpetStruct
## Whether the game is running, or why it is not. Inputs are accepted until it is LEFT.
var status := LimpetRoom.Status.LIVE
## Why the join has failed or the membership has ended, or null.
var error: LimpetError
## The number of the last input that the room has applied.
var applied: int:
	get:
		return _membership.inputs.applied
## The number of the last input that survives a crash of the room's host.
var durable: int:
	get:
		return _membership.inputs.durable
## False during a store outage, while [member durable] does not advance.
var store_running := true

var _client: LimpetClient
var _types: LimpetTypes
var _membership: Membership
var _decoder: Decoder
var _smoother := Smoother.new()
var _clock := _RoomClock.new()
var _predictions: Array[Prediction] = []
var _unheard: Array[LimpetMessage] = [] # until the signal message has a connection
var _unheard_bytes: int
var _unheard_lost := false
var _joining := true
var _shares := false
var _last_time: float


func _init(client: LimpetClient, p_kind: String, p_name: String, options: Dictionary, settings: Payload = null) -> void:
	_client = client
	_types = client.types
	kind = p_kind
	name = p_name
	state = _types.new_state(kind)
	_decoder = Decoder.new(state)
	_membership = Membership.new(client, self, options, settings)
	error = _membership.ended
	if error:
		status = LimpetRoom.Status.LEFT


## Returns whether the membership is bound to a connection at the moment.
func is_open() -> bool:
	return _membership.handle != 0


## Sends an input, which the room applies exactly once, and returns its number. It is an instance of a generated class,
## a dictionary for JSON, a string or bytes.[br]
## [param latest] is a key for inputs of which only the newest matters, such as steering. [param view] is usually
## [method view_time], if the room compensates for lag.[br]
## The result is 0 if the input is invalid, which [signal input_failed] reports, and during a transfer, because the input
## is meant for the previous room.
func send(input: Variant, latest: String = "", view: int = 0) -> int:
	var entry := Inputs.Entry.new(Frames.Type.INPUT)
	entry.latest = latest
	var why := _submit(entry, input, view)
	if why and input_failed.has_connections():
		input_failed.emit(0, why)
	elif why and why.code != LimpetError.Code.LEFT:
		push_error("limpet: %s: %s" % [id, why])
	for prediction in _predictions:
		if entry.n:
			prediction.sent(entry.n, input, _time())
	return entry.n


## Sends a request, and returns the room's response, which has a [member LimpetMessage.value] or an
## [member LimpetMessage.error].
func request(input: Variant, view: int = 0) -> LimpetMessage:
	var entry := Inputs.Entry.new(Frames.Type.REQUEST)
	var response := LimpetMessage.new()
	response.error = _submit(entry, input, view)
	if not response.error:
		response = await entry.settled
	if not response.error and input is Object and input.has_method(&"read_response"):
		response._read = func(json: Variant) -> Variant: return input.read_response(json)
	return response


## Ends the membership after all earlier inputs, and returns when it has ended, for any reason.
func leave() -> void:
	if not error:
		_membership.leave(true)
		await left


## Like [method leave], except that in a kind with UserSeats the user keeps her seat.
func step_away() -> void:
	if not error:
		_membership.leave()
		await left


## Returns the room's clock in milliseconds, the unit of times in the shared state. A late state does not set it back.
func now() -> float:
	return _clock.at(_time())


## Returns the room's time of what the player sees, for lag compensation.
func view_time() -> int:
	return _smoother.view_time(_time())


## Returns a row as it should be drawn now, with the fields that are tagged smooth interpolated or predicted. The result
## is a copy, which the next call for the same row reuses. The options are:[br]
## [code]angles[/code]: the fields that are angles, with their full turn, as in [code]{"heading": TAU}[/code].[br]
## [code]teleport[/code]: if another field changes by more than this at once, the row jumps instead of gliding.
func smooth(row: LimpetStruct, options: Dictionary = {}) -> LimpetStruct:
	if not row or not row._form:
		return row
	for prediction in _predictions:
		if prediction.row == row:
			return prediction.view(_time(), options)
	return _smoother.view(row, _time(), options)


## Makes [method smooth] predict a row that has a field of the type rooms.Applied. [param find] returns the row, or null.
## [param step] gets a copy of the row and an input, and applies the input as the room will. Do not change an input after
## sending it. The result stops the prediction when it is called.
func predict(find: Callable, step: Callable) -> Callable:
	var prediction := Prediction.new(find, step)
	prediction.reconcile(durable, _time())
	_predictions.append(prediction)
	return func() -> void: _predictions.erase(prediction)


func _time() -> float:
	if is_instance_valid(_client):
		_last_time = _client._clock.call()
	return _last_time


func _submit(entry: Inputs.Entry, input: Variant, view: int) -> LimpetError:
	var payload := Payload.new(input)
	entry.payload = payload.bytes
	entry.view = view
	return payload.error if payload.error else _membership.send(entry)


# Membership calls the functions below while it handles a frame. They defer all signals.


func _post(event: StringName, arguments: Array = []) -> void:
	_client._events.append(func() -> void:
		if event == &"input_failed" and not input_failed.has_connections():
			push_warning("limpet: %s: input %d: %s" % ([id] + arguments))
		emit_signal.callv([event] + arguments))


func _warn(why: LimpetError) -> void:
	if not warning.has_connections():
		push_warning("limpet: %s: %s" % [id, why])
	_post(&"warning", [why])


func _end_join(why: LimpetError = null) -> void:
	if _joining:
		_joining = false
		error = why
		_post(&"_joined")
	_update_status()


func _update_status() -> void:
	var current := LimpetRoom.Status.LEFT if error else _membership.status()
	if not _joining and current != status:
		status = current
		_post(&"status_changed", [current])


func _on_attached(sent_after: float) -> void:
	_clock.attached(sent_after)
	_update_status()


func _on_entered(p_kind: String, p_name: String, p_member: int, after_transfer: bool) -> void:
	var previous := id
	kind = p_kind
	name = p_name
	member = p_member
	if not after_transfer:
		return
	_smoother = Smoother.new()
	_clock = _RoomClock.new()
	_decoder.diverged = true
	for prediction in _predictions:
		prediction.restart()
	var next := _types.new_state(kind)
	if next.get_script() != state.get_script():
		_decoder.clear()
		_client._events.append(_announce.bind(_decoder))
		state = next
		_decoder = Decoder.new(state)
	_post(&"transferred", [previous])


func _on_state(bytes: PackedByteArray, version: int, began_at: float, late: bool) -> bool:
	var before := _decoder.mismatched
	if not _decoder.apply(bytes):
		return false
	_shares = true
	_clock.observe(version, began_at)
	_smoother.take(version, _time(), late)
	_publish()
	var fields := _decoder.mismatched
	if fields and fields != before:
		_client._events.append(func() -> void: _emit_mismatch(fields))
	return true


func _emit_mismatch(fields: PackedStringArray) -> void:
	if mismatch.has_connections():
		mismatch.emit(fields)
	else:
		_warn(LimpetError.new(LimpetError.Code.OLD_CLIENT, "the state does not fit the generated types: " + ", ".join(fields)))


func _on_no_state() -> void:
	if _shares:
		_shares = false
		_decoder.clear()
		_publish()
	_end_join()


func _publish() -> void:
	for prediction: Prediction in _predictions.duplicate():
		if prediction.is_valid():
			prediction.reconcile(durable, _time())
		else: # its node was freed
			_predictions.erase(prediction)
	_end_join()
	_client._events.append(_announce.bind(_decoder))
	_post(&"changed")


func _announce(decoder: Decoder) -> void:
	decoder.announce()


func _on_message(received: LimpetMessage) -> void:
	var types := _types
	var from := kind
	received._read = func(json: Variant) -> Variant: return types.read_message(from, json)
	_client._events.append(func() -> void: _hear(received))


func _hear(received: LimpetMessage) -> void:
	if _unheard_lost:
		return
	if message.has_connections() and _unheard.is_empty():
		message.emit(received)
	elif received.delivery != LimpetMessage.Delivery.EPHEMERAL:
		_unheard.append(received)
		_unheard_bytes += received.bytes.size()
		if _unheard.size() > _MAX_UNHEARD or _unheard_bytes > _MAX_UNHEARD_BYTES:
			_forget_unheard()
			_unheard_lost = true


func _forget_unheard() -> void:
	_unheard = []
	_unheard_bytes = 0
	_unheard_lost = false


func _emit_unheard() -> void:
	var all := _unheard
	_forget_unheard()
	for received in all:
		_hear(received)


func _tick() -> void:
	if (_unheard or _unheard_lost) and message.has_connections():
		if _unheard_lost:
			_membership.resync("too many messages arrived before the signal was connected")
		_client._events.append(func() -> void: _emit_unheard())


func _on_break(event: StringName, from: int, to: int) -> void:
	if event == &"rewound":
		_decoder.diverged = true
	_client._events.append(func() -> void: _forget_unheard())
	_post(event, [from, to])


func _on_throttled() -> void:
	if throttled.has_connections():
		_post(&"throttled")
	else:
		_warn(LimpetError.new(LimpetError.Code.RATE_LIMITED, "inputs exceed the gateway's rate limit, and fall behind"))


func _on_store(running: bool) -> void:
	if running != store_running:
		store_running = running
		_post(&"store_changed", [running])


func _on_left(why: LimpetError) -> void:
	_end_join(why)
	error = error if error else why
	_predictions.clear()
	_client._events.append(func() -> void: _emit_unheard())
	_post(&"left", [why])

extends RefCounted
## A WebSocket to a gateway. It never continues after omitting a message. Godot discards the last ones before a close.

const Fallback := preload("fallback.gd")

const MAX_MESSAGES := 16_384
const _MAX_MESSAGE := 66_560

var opened := false
## Why the socket has ended, or null.
var ended: LimpetError
## Browsers deliver messages while a background tab does not poll, and Godot discards those that do not fit.
var drops_when_full := OS.has_feature("web")

var _peer := WebSocketPeer.new()
var _url: String
var _attempt: int


func _init(url: String, tls: TLSOptions, max_messages: int = MAX_MESSAGES, attempt: int = 0) -> void:
	_attempt = attempt
	_url = url
	_peer.supported_protocols = ["limpet.v1"]
	_peer.inbound_buffer_size = (4 << 20) - 1
	_peer.outbound_buffer_size = (1 << 20) - 1
	_peer.max_queued_packets = max_messages
	var status: Error = Fallback.during(attempt, _peer.connect_to_url.bind(url, tls))
	if status != OK:
		ended = LimpetError.new(LimpetError.Code.CONNECTION_LOST, "%s: %s" % [url, error_string(status)])


## Returns the messages that have arrived, and updates [member opened] and [member ended].
func receive() -> Array[PackedByteArray]:
	var messages: Array[PackedByteArray] = []
	if ended:
		return messages
	if opened:
		_peer.poll()
	else:
		Fallback.during(_attempt, _peer.poll)
	opened = opened or _peer.get_ready_state() == WebSocketPeer.STATE_OPEN
	var size := 0
	while _peer.get_available_packet_count() > 0:
		messages.append(_peer.get_packet())
		size += messages[-1].size()
		if drops_when_full and (size + _MAX_MESSAGE >= _peer.inbound_buffer_size or messages.size() + 1 >= _peer.max_queued_packets):
			ended = LimpetError.new(LimpetError.Code.SLOW, "the game was paused for too long")
			return messages
	if _peer.get_ready_state() != WebSocketPeer.STATE_CLOSED:
		return messages
	if _peer.get_close_code() >= 1000 and _peer.get_close_code() != LimpetError.Code.CONNECTION_LOST:
		ended = LimpetError.new(_peer.get_close_code(), _peer.get_close_reason())
	else:
		var why := "no gateway answers, its certificate is not trusted, or it does not allow this origin (--origins)"
		ended = LimpetError.new(LimpetError.Code.CONNECTION_LOST, "" if opened else "%s: %s" % [_url, why])
	return messages


func send(message: PackedByteArray) -> void:
	if not ended and _peer.get_ready_state() == WebSocketPeer.STATE_OPEN and _peer.send(message) != OK:
		ended = LimpetError.new(LimpetError.Code.CONNECTION_LOST, "the socket has rejected a message")


## Returns the number of bytes that wait to be sent.
func buffered() -> int:
	return _peer.get_current_outbound_buffered_amount() if _peer.get_ready_state() == WebSocketPeer.STATE_OPEN else 0


func close() -> void:
	_peer.close()
	_peer.poll()

extends RefCounted
## An HTTP request to the client's gateway. It waits for a connection, which tells the guest and a gateway that works.
## If that connection breaks, a request that is safe to repeat is sent again beside the first, which may still succeed.

signal settled

const _HttpAttempt := preload("http_attempt.gd")
const Payload := preload("payload.gd")

const _TIMEOUT_MS := 30_000.0
const _MIN_GRACE_MS := 5_000.0
const _MAX_ATTEMPTS := 5
const _CODES := { # of the statuses of the gateway's own routes
	400: LimpetError.Code.BAD_REQUEST, 401: LimpetError.Code.UNAUTHORIZED, 403: LimpetError.Code.UNAUTHORIZED,
	404: LimpetError.Code.BAD_REQUEST, 405: LimpetError.Code.BAD_REQUEST, 410: LimpetError.Code.BAD_TOKEN,
	422: LimpetError.Code.REFUSED, 429: LimpetError.Code.RATE_LIMITED,
}

static var _valid_path := RegEx.create_from_string(r"^/[!-~]*\z")

var response := LimpetMessage.new()
## It receives the authentication token.
var token := []
var is_repeatable: bool

var _client: LimpetClient
var _method: HTTPClient.Method
var _path: String
var _headers := PackedStringArray()
var _body: PackedByteArray
var _attempts: Array[_HttpAttempt] = [] # those in flight
var _started: int
var _breaks: int # the connector's, at the last attempt
var _waited: float
var _end_at := _TIMEOUT_MS


func _init(client: LimpetClient, method: HTTPClient.Method, path: String, body: Variant) -> void:
	var payload := Payload.new(body)
	_client = client
	_method = method
	is_repeatable = method in [HTTPClient.METHOD_GET, HTTPClient.METHOD_HEAD]
	_path = path
	_body = payload.bytes
	if body is PackedByteArray:
		_headers.append("Content-Type: application/octet-stream")
	elif body != null:
		_headers.append("Content-Type: " + ("text/plain; charset=utf-8" if body is String else "application/json"))
	response.error = client.error if client.error else payload.error
	if not _valid_path.search(path):
		response.error = LimpetError.new(LimpetError.Code.BAD_REQUEST, "%s: want a URI-encoded path on the gateway, such as /api/scores" % path)


## Returns the response of one of the gateway's own routes, with an error unless it has a text in a field.
func checked(field: String) -> LimpetMessage:
	if response.error:
		return response
	if response.status != HTTPClient.RESPONSE_OK or LimpetTypes.field(response.value, field) is not String:
		response.error = LimpetError.new(_CODES.get(response.status, LimpetError.Code.UNAVAILABLE), response.text.strip_edges())
	return response


func tick(running: float) -> void:
	_waited += running
	if _waited > _end_at:
		_fail(_client._timeout())
		return
	if token and (token[0] is not String or "\n" in token[0]):
		_fail(LimpetError.new(LimpetError.Code.CONNECTION_LOST, "%s: the token is no line of text" % _path))
		return
	if _is_attempt_due():
		_start_attempt()
	for attempt in _attempts:
		attempt.poll()
		if attempt.has_ended:
			_attempts.erase(attempt)
			_judge(attempt.response)
			return


func end(why: LimpetError) -> void:
	response.error = why
	_attempts.clear()
	_client._calls.erase(self)
	_client._events.append(func() -> void: settled.emit())


func _is_attempt_due() -> bool:
	if token.is_empty() or not _client.is_open() or response.status != 0:
		return false
	return _started == 0 or (is_repeatable and _started < _MAX_ATTEMPTS and _breaks != _client._connector.breaks)


func _start_attempt() -> void:
	if _started == 0: # every attempt speaks for the same player, whoever the client has become meanwhile
		if token[0]:
			_headers.append("Authorization: Bearer " + token[0])
		if _client.guest_token:
			_headers.append("Limpet-Guest: " + _client.guest_token)
	_started += 1
	_breaks = _client._connector.breaks
	_attempts.append(_HttpAttempt.new(_client, _method, _path, _headers, _body))
	_client._connector.current.watch_path()


func _judge(result: LimpetMessage) -> void:
	if not result.error and result.status < HTTPClient.RESPONSE_BAD_REQUEST:
		response = result
		end(null)
		return
	if not result.error and response.status == 0:
		# Another attempt may have spent the code or the proof, so its response gets time to arrive.
		response = result
		_end_at = minf(_end_at, _waited + maxf(_MIN_GRACE_MS, _waited))
	if _attempts.is_empty():
		_fail(result.error)


## Ends with an error, unless an attempt has got a response.
func _fail(why: LimpetError) -> void:
	end(why if response.status == 0 else null)

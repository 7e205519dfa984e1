extends RefCounted
## Sends a call's request once, to the gateway to which the client is connected when it is created.

const _Fallback := preload("fallback.gd")

const _MAX_RESPONSE := 16 << 20

static var _url_parts := RegEx.create_from_string(r"://(?|\[(.*?)\]|([^:/?]*))(?::(\d+))?([^?#]*)")
static var _parent := RegEx.create_from_string(r"(?i)^[^?]*[/\\](\.|%2e){2}([/\\?#]|\z)")

## It has a status or an error once the attempt has ended.
var response := LimpetMessage.new()
var has_ended := false

var _client: LimpetClient
var _method: HTTPClient.Method
var _path: String
var _headers: PackedStringArray
var _body: PackedByteArray
var _http: HTTPClient
var _gateway: RegExMatch # its host, port and path
var _asking := false # whether the request is the one for the prefix
var _requested := false
var _length := -1 # of the response's body, if it is known


func _init(client: LimpetClient, method: HTTPClient.Method, path: String, headers: PackedStringArray, body: PackedByteArray) -> void:
	_client = client
	_method = method
	_path = path
	_headers = headers
	_body = body
	_gateway = _url_parts.search(_client._connector.url)
	if _gateway.get_string(3) in ["", "/", "/ws"]: # by convention, /ws names only the WebSocket
		_send_below("")
	elif _gateway.subject in _client._prefixes:
		_send_below(_client._prefixes[_gateway.subject])
	else: # a gateway accepts WebSockets on any path, so only the gateway can tell how much of its URL is a proxy's prefix
		_asking = true
		_dial()


func poll() -> void:
	if has_ended:
		return
	if _requested:
		_receive()
	else:
		_request()


func _fail(why: String) -> void:
	response.error = LimpetError.new(LimpetError.Code.CONNECTION_LOST, "%s: %s" % [_path, why])
	has_ended = true


func _learn_prefix() -> void:
	var answer := response
	response = LimpetMessage.new()
	_asking = false
	_requested = false
	if answer.status >= HTTPClient.RESPONSE_TOO_MANY_REQUESTS:
		_fail("%s responds with status %d" % [_gateway.subject, answer.status])
		return
	var depth: Variant = LimpetTypes.field(answer.value, "depth") if answer.text.begins_with("{") else null
	var prefix := "" # for a proxy that passes only the WebSocket here
	if depth is int or depth is float:
		var segments := _gateway.get_string(3).split("/", false)
		for i: int in segments.size() - int(depth):
			prefix += "/" + segments[i]
		_client._prefixes[_gateway.subject] = prefix
	_send_below(prefix)


func _send_below(prefix: String) -> void:
	if prefix and _parent.search(_path):
		_fail("the path leaves the gateway's prefix")
		return
	if not _path.begins_with(prefix + "/"):
		_path = prefix + _path
	_dial()


func _dial() -> void:
	var tls: TLSOptions
	if _gateway.subject.begins_with("wss"):
		tls = _client.tls_options if _client.tls_options else TLSOptions.client()
	var port := _gateway.get_string(2).to_int() if _gateway.get_string(2) else -1
	_http = HTTPClient.new()
	_Fallback.during(_client._connector.timeouts, _http.connect_to_host.bind(_gateway.get_string(1), port, tls)) # its status tells a failure


func _request() -> void:
	_Fallback.during(_client._connector.timeouts, _http.poll)
	if _http.get_status() in [HTTPClient.STATUS_RESOLVING, HTTPClient.STATUS_CONNECTING]:
		return
	_requested = _http.get_status() == HTTPClient.STATUS_CONNECTED and _write() == OK
	if not _requested:
		_fail("no gateway answers")


func _write() -> Error:
	if _asking:
		return _http.request(HTTPClient.METHOD_GET, _gateway.get_string(3).rstrip("/") + "/?limpet-origin=", [])
	return _http.request_raw(_method, _path, _headers, _body)


func _receive() -> void:
	_http.poll()
	if _http.get_status() == HTTPClient.STATUS_REQUESTING:
		return
	if response.status == 0:
		response.status = _http.get_response_code()
		_length = _http.get_response_body_length()
	while _http.get_status() == HTTPClient.STATUS_BODY and response.bytes.size() <= _MAX_RESPONSE:
		var chunk := _http.read_response_body_chunk()
		response.bytes.append_array(chunk)
		if chunk.is_empty() and _http.get_status() == HTTPClient.STATUS_BODY:
			return
	var intact := _http.get_status() in [HTTPClient.STATUS_CONNECTED, HTTPClient.STATUS_DISCONNECTED]
	if response.bytes.size() > _MAX_RESPONSE:
		_fail("the response is too large")
	elif not intact or response.status == 0 or response.bytes.size() < _length:
		_fail("the connection was lost before the response arrived")
	elif _asking:
		_learn_prefix()
	else:
		has_ended = true

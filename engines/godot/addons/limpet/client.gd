class_name LimpetClient
extends Node
## A connection to a Limpet cluster, which reconnects and resumes its rooms by itself.
##
## Add it to the scene tree, usually in an autoload. It connects when it is first used, and also runs while the tree is
## paused. Freeing it closes the connection without further signals.

## A gateway has accepted the client, for the first time or after [signal disconnected].
signal connected
## The connection has ended, or an attempt has failed while there was none. The client will try again.
signal disconnected(error: LimpetError)
## A join waits for a place in a full cluster. The text is for the player.
signal full(text: String)
## An operator has sent a text to all players.
signal notice(text: String)
## The game has a newer version than [member game_version]. Below its minimum, the client closes with OUTDATED.
signal update_available(version: String)
## The client has stopped for good, for example because its token was rejected.
signal closed(error: LimpetError)

enum Mode {
	JOIN, ## The room must exist.
	CREATE, ## The room must not exist.
	JOIN_OR_CREATE,
	ANY, ## Any open room of the kind, or a new one. In a per-user kind it is the user's own room.
	SPECTATE, ## Watch a room without being a member.
}

## The protocol's states of a connection. The prefix keeps it apart from a game's global classes.
enum LimpetConnectionState {
	CONNECTING, ## There is no connection, and an attempt is running.
	WAITING, ## There is no connection, and the next attempt is not due yet.
	OPEN, ## There is a connection, whose welcome may still be on its way.
	IN_DOUBT, ## The connection is silent, so the client tries another beside it.
	MOVING, ## The gateway is shutting down, so the client tries another beside it.
	CLOSED, ## The client has stopped for good.
}

const Frames := preload("frames.gd")
const Guest := preload("guest.gd")
const HttpCall := preload("http_call.gd")
const Membership := preload("membership.gd")
const Payload := preload("payload.gd")
const Socket := preload("socket.gd")
const _Connector := preload("connector.gd")

const _MINOR := 6 # of the protocol
const _MIN_MINOR := 5 # that a gateway must speak
const _AGENT := "limpet-godot/0.15.0"

## Gateways of one cluster, such as wss://play.example. The default is the server of the page in a web export, and
## otherwise that of [code]limpet dev[/code].
@export var urls := PackedStringArray()
## Makes the player a guest with a lasting identity, whose secret is kept in [member guest_directory]. Turn it off for bots.
@export var guest := true
@export var guest_directory := "user://limpet"
## The limits of the inputs that a room buffers until they are durable. Beyond them the oldest are dropped.
@export var max_inputs := 4096
@export var max_input_bytes := 1 << 20

## The authentication token, or a ticket.
var token := ""
## Returns a fresh token for each attempt to connect, instead of [member token]. It may await. Any result but a string
## fails the attempt.
var get_token: Callable
## Trusts a private certificate, for example. Browsers ignore it.
var tls_options: TLSOptions
## The game's generated types: [code]LimpetKinds.new()[/code].
var types := LimpetTypes.new()
## The game's version, such as 1.4.0. The default is that of [member types].
var game_version: String:
	get:
		return game_version if game_version else LimpetTypes.to_text(types.get(&"VERSION"))
## The player's user name or guest ID, once connected.
var user := ""
## The guest's token, once connected. It is as secret as a password.
var guest_token: String:
	get:
		return _guest.token if _guest else ""
## Whether the guest outlasts this client. If it cannot be stored, the client also pushes a warning.
var guest_stored: bool:
	get:
		return _guest != null and _guest.stored
## Why the client has stopped for good, or null.
var error: LimpetError
## The state of the connection, for logs and debug displays. [member LimpetRoom.status] has what to tell a player.
var connection_state: LimpetConnectionState:
	get:
		return _connector.state()
## The round-trip time to the gateway in milliseconds, including up to one frame of the game.
var rtt: float:
	get:
		return _connector.current.rtt if _connector.current else 0.0

# Tests replace these two.
var _clock := func() -> float: return Time.get_ticks_usec() / 1_000.0
var _open_socket := func(url: String) -> RefCounted: return Socket.new(url, tls_options, Socket.MAX_MESSAGES, _connector.timeouts)

var _instance := Crypto.new().generate_random_bytes(16)
var _memberships: Array[Membership] = []
var _lists: Array[LimpetRoomList] = []
var _calls: Array[HttpCall] = []
var _prefixes := {} # that gateways have told, by their URLs
var _events: Array[Callable] = [] # deferred until a frame is handled, so that the game may call the client
var _connector := _Connector.new(self)
var _guest: Guest
var _gateways := PackedStringArray() # empty until the client is used
var _last_failure := ""
var _update := "" # the last version that a gateway has announced
var _turn: int
var _last_ref: int
var _input_limit := 16_371
var _polling := false


func _notification(what: int) -> void:
	match what:
		NOTIFICATION_APPLICATION_PAUSED, NOTIFICATION_APPLICATION_FOCUS_OUT:
			_connector.in_background = true
		NOTIFICATION_APPLICATION_RESUMED, NOTIFICATION_APPLICATION_FOCUS_IN:
			_connector.in_background = false
			_connector.wake()
		NOTIFICATION_PREDELETE:
			_close(LimpetError.new(LimpetError.Code.LEFT, "the client was freed"))
			_events.clear()


## Starts connecting. [method join], [method list] and [method watch] do so too.
func open() -> void:
	if _gateways or error:
		return
	if Engine.get_main_loop() is SceneTree: # this signal precedes _process, and depends on no node being in the tree or running
		Engine.get_main_loop().process_frame.connect(poll)
	if game_version.length() > 64 or game_version.to_lower().lstrip("abcdefghijklmnopqrstuvwxyz0123456789._+-/"):
		var why := "version %s: want up to 64 letters, digits and characters of ._+-/" % game_version
		_close(LimpetError.new(LimpetError.Code.BAD_REQUEST, why))
		return
	var page: Variant = JavaScriptBridge.eval("location.origin") if urls.is_empty() and OS.has_feature("web") else null
	for url in urls if urls else PackedStringArray([page if page else "ws://127.0.0.1:8080"]):
		url = "ws" + url.trim_prefix("http") if url.begins_with("http") else url
		if not url.get_slice("://", 0) in ["ws", "wss"] or url.get_slice("/", 2).is_empty():
			_close(LimpetError.new(LimpetError.Code.BAD_REQUEST, "%s: want ws://HOST:PORT or wss://HOST:PORT" % url))
			return
		if not url in _gateways:
			_gateways.append(url)
	_guest = Guest.new(guest_directory, _gateways) if guest else null
	_connector.start(_clock)


## Joins the room with a name, or any room of the kind, and returns when its first shared state has arrived. If the join
## fails, the room has an [member LimpetRoom.error]. The options are:[br]
## [code]data[/code]: what the room's Join receives, encoded like an input.[br]
## [code]mode[/code]: a [enum Mode]; the default is JOIN_OR_CREATE with a name, and ANY without one.[br]
## [code]filter[/code]: a dictionary with any of pool, labels, seats and build, for matchmaking with the mode ANY.[br]
## [code]reclaim[/code]: false asks for a new seat, even if a room still holds one for this user, as after a restart of the game.[br]
## [code]timeout[/code]: seconds to wait for a response, by default 20. Waiting for a place in a full cluster does not count.
func join(kind: String, room_name: String = "", options: Dictionary = {}) -> LimpetRoom:
	var room := _enter(kind, room_name, options, null)
	if not room.error:
		await room._joined
	return room


## Creates a room with settings of up to 64 KiB, which are encoded like an input and which the game checks, and joins it.
## Without a name, the cluster picks one. The options are [code]data[/code] and [code]timeout[/code], as for [method join].
func create(kind: String, settings: Variant, room_name: String = "", options: Dictionary = {}) -> LimpetRoom:
	var room := _enter(kind, room_name, options, Payload.new(settings))
	if not room.error:
		await room._joined
	return room


## Returns a page of the open rooms of a kind. The options are [code]filter[/code], as for [method join],
## [code]most[/code] (default 50) and [code]after[/code], the name after which the page starts.
func list(kind: String, options: Dictionary = {}) -> LimpetRoomList:
	var page := _browse(kind, options, false)
	if not page.error:
		await page.updated
	return page


## Like [method list], but returns at once, and keeps the page up to date until [method LimpetRoomList.stop].
func watch(kind: String, options: Dictionary = {}) -> LimpetRoomList:
	return _browse(kind, options, true)


## Requests one of the game's HTTP routes as this player, once the client is connected. The body is encoded like an input.
## The result has a [member LimpetMessage.status], or an error if no response arrives within 30 seconds. Only web exports
## follow redirects. If the network changes meanwhile, GET and HEAD are sent again.
func fetch(path: String, method: HTTPClient.Method = HTTPClient.METHOD_GET, body: Variant = null) -> LimpetMessage:
	open()
	var request := HttpCall.new(self, method, path, body)
	_fetch_token(request.token)
	if _start(request):
		await request.settled
	return request.response


## Returns a short-lived code with which another device becomes this guest. The result has an error, or a value with
## [code]code[/code] and its lifetime in [code]seconds[/code].
func create_guest_code() -> LimpetMessage:
	var request := _guest_call("/limpet/guest/code", null)
	request.is_repeatable = false # a second request would end the code of the first
	if _start(request):
		await request.settled
	return request.checked("code")


## Becomes the guest who has created a code. That ends all memberships, and [member user] is empty until the client has
## reconnected. The result has an error, or a value in which [code]stored[/code] tells whether the guest outlasts this client.
func redeem_guest_code(code: String) -> LimpetMessage:
	var request := _guest_call("/limpet/guest/redeem", code)
	if _start(request):
		await request.settled
	var response := request.checked("guest")
	if not response.error:
		response.value = {stored = _become(response.value.guest)}
	return response


## Signs the guest in through a route of the game that calls accounts.SignIn. The result has an error, or a value in which
## [code]done[/code] is false if the login has another user and [param switch_user] is false. Otherwise, unless the player
## was signed in as that user already, the client continues as after [method redeem_guest_code].
func sign_in_with(path: String, proof: String, switch_user: bool = false) -> LimpetMessage:
	if switch_user:
		path += "&switch" if "?" in path else "?switch"
	var request := _guest_call(path, proof)
	if _start(request):
		await request.settled
	var response := request.checked("guest")
	if response.error:
		return response
	if response.value.guest:
		_become(response.value.guest)
	response.value = {done = "switch" not in response.value}
	return response


## Ends this device's session, or all of the player's, and continues as the player whom a switch has set aside, or as a new
## guest. A guest is gone for good, unless she trades places with one who is set aside. The result may have an error.
func sign_out(everywhere: bool = false) -> LimpetMessage:
	return await sign_in_with("/auth/sign-out?everywhere" if everywhere else "/auth/sign-out?end-guest", "")


## Removes the player's login at a provider, so that another player can take it. She stays on her devices. The result may
## have an error.
func remove_login(provider: String) -> LimpetMessage:
	return await sign_in_with("/auth/remove-login?provider=" + provider.uri_encode(), "")


## Gives the player's login at a provider to the player who was set aside last, and continues as her. The result may have an
## error. A refusal changes nothing.
func move_login(provider: String) -> LimpetMessage:
	return await sign_in_with("/auth/move-login?provider=" + provider.uri_encode(), "")


func is_open() -> bool:
	return _connector.current != null and _connector.current.welcomed


## Tells the client that the network may have changed. The next frame checks the connection, or connects without further
## delay. A client in the scene tree does so by itself when the game resumes or gets the focus.
func wake() -> void:
	_connector.wake()


## Breaks the connection as a network failure would, for tests and demos.
func drop() -> void:
	_connector.reconnect("dropped on purpose")


## Stops the client for good. Members keep their seats for the grace period unless they have left.
func close() -> void:
	_close(LimpetError.new(LimpetError.Code.LEFT, "the client was closed"))
	poll()


## Handles what has arrived and what is due, and emits all signals. The client calls it by itself in every frame.
func poll() -> void:
	if _polling or _gateways.is_empty() and not error:
		return
	_polling = true
	var running := 0.0
	if not error:
		_connector.poll()
		running = _connector.loop.running
	for i in range(_memberships.size() - 1, -1, -1):
		if _memberships[i].ended:
			_memberships.remove_at(i)
	for membership in _memberships:
		membership.tick(running)
	for membership in _memberships: # resumes go first, so that no join reclaims their seats
		if membership.has_seat():
			membership.request()
	for membership in _memberships:
		if not membership.has_seat():
			membership.request()
	for page: LimpetRoomList in _lists.duplicate():
		page._tick(running)
	for request: HttpCall in _calls.duplicate():
		request.tick(running)
	_flush()
	_run_events()
	_polling = false


func _run_events() -> void:
	while _events:
		var batch := _events
		_events = []
		for event in batch:
			event.call()


# The public functions do the waiting themselves, because Godot leaks nested awaits when the client is freed.
func _enter(kind: String, room_name: String, options: Dictionary, settings: Payload) -> LimpetRoom:
	open()
	var room := LimpetRoom.new(self, kind, room_name, options, settings)
	if not room.error:
		_memberships.append(room._membership)
	return room


## Reconnects with another guest token, and returns whether it is stored.
func _become(signed: String) -> bool:
	var why := LimpetError.new(LimpetError.Code.LEFT, "the player has become another guest")
	for membership in _memberships:
		membership.end(why)
	_connector.reconnect(why.text)
	user = ""
	return _guest.replace(signed)


func _guest_call(path: String, body: Variant) -> HttpCall:
	open()
	var request := HttpCall.new(self, HTTPClient.METHOD_POST, path, body)
	request.token = [""]
	request.is_repeatable = true
	if not _guest and not error:
		request.response.error = LimpetError.new(LimpetError.Code.BAD_REQUEST, "guest codes and accounts need the property guest")
	return request


## Starts a request, unless it has already failed.
func _start(request: HttpCall) -> bool:
	if not request.response.error:
		_calls.append(request)
	return not request.response.error


func _browse(kind: String, options: Dictionary, watches: bool) -> LimpetRoomList:
	open()
	var page := LimpetRoomList.new(self, kind, options, watches)
	if not page.error:
		_lists.append(page)
	return page


func _next_ref() -> int:
	_last_ref = _last_ref % 0xffff_ffff + 1
	return _last_ref


func _timeout() -> LimpetError:
	var why := "connected, but no response" if is_open() else _last_failure
	return LimpetError.new(LimpetError.Code.TIMEOUT, why if why else "no response from " + _connector.url)


## Sends the rooms' inputs in turn, as far as the rate limit allows.
func _flush() -> void:
	var idle := 0
	while idle < _memberships.size() and is_open() and _connector.current.is_ready():
		_turn = (_turn + 1) % _memberships.size()
		var frame := _memberships[_turn].next_input()
		idle = 0 if frame else idle + 1
		if frame:
			_connector.current.send(frame)


func _fetch_token(result: Array) -> void:
	result.append(await get_token.call() if get_token else token)


## Returns the hello for a result of get_token, or a string that says why there is none.
func _encode_hello(given: Variant) -> Variant:
	var problem := "get_token has not returned a string" if given is not String else _guest.read() if _guest else ""
	if problem:
		return problem
	var as_guest := "" if not _guest else _guest.token if _guest.token or given else _guest.secret
	var fields := {minor = _MINOR, instance = _instance, token = given.to_utf8_buffer(), agent = _AGENT, guest = as_guest}
	if game_version:
		fields.agent += " game-version/" + game_version
	var hello := Frames.encode(Frames.Type.HELLO, fields)
	if not hello:
		return "the token or guest token is too long"
	return hello


func _handle(frame: Dictionary) -> void:
	var ref: int = frame.get(&"ref", 0)
	var handle: int = frame.get(&"handle", 0) if ref == 0 or frame.type == Frames.Type.LED else 0
	if ref or handle:
		for membership in _memberships:
			if ref and membership.ref == ref or handle and membership.handle == handle:
				membership.receive(frame)
				return
		for page in _lists:
			if ref and page._ref == ref:
				page._receive(frame)
				return
		return
	match frame.type:
		Frames.Type.WELCOME:
			_welcome(frame)
		Frames.Type.GO_AWAY:
			_connector.go_away(frame.after_ms, frame.spread_ms)
		Frames.Type.ERROR when frame.code == LimpetError.Code.RATE_LIMITED and is_open():
			_connector.current.rest()
		Frames.Type.ERROR:
			_connector.current.last_error = Frames.error_in(frame)
		Frames.Type.UPDATE:
			if frame.current and frame.current != _update:
				_events.append(update_available.emit.bind(frame.current))
			_update = frame.current
		Frames.Type.NOTICE:
			_events.append(notice.emit.bind(frame.text))
			for membership in _memberships:
				if membership.handle:
					membership.receive(frame)


func _welcome(frame: Dictionary) -> void:
	if frame.minor < _MIN_MINOR:
		var why := "the gateway at %s is too old for this client: upgrade it" % _connector.url
		_close(LimpetError.new(LimpetError.Code.BAD_VERSION, why))
		return
	user = frame.user
	_input_limit = frame.input_limit
	_connector.welcomed()
	if _guest and frame.guest:
		_guest.keep(frame.guest)
	_events.append(connected.emit)


## Tells the game and the rooms that there is no connection.
func _disconnect(why: LimpetError) -> void:
	_last_failure = str(why)
	_events.append(disconnected.emit.bind(why))
	for membership in _memberships:
		membership.drop(why)
	for page in _lists:
		page._ref = 0


func _close(why: LimpetError) -> void:
	if error:
		return
	error = why
	_connector.close()
	for membership in _memberships:
		membership.end(why)
	for page: LimpetRoomList in _lists.duplicate():
		page._fail(why)
	for request: HttpCall in _calls.duplicate():
		request.end(why)
	_events.append(closed.emit.bind(why))

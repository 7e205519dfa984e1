extends SceneTree
## Drives the addon for the conformance suite, as test/conformance/README.md describes.

const FakeSocket := preload("fake_socket.gd")
const MODES := ["join", "create", "joinOrCreate", "any", "spectate"]

var outputs := []
var now := 0.0
var client: LimpetClient
var sockets: Array[FakeSocket] = []
var newest: FakeSocket
var socket: FakeSocket # the one that was opened last
var rooms := {}
var watched: LimpetRoomList
var temporary := DirAccess.create_temp("limpet")
var starts := 0
var send_error := 0
var added := []
var shown := []


class Seat extends LimpetStruct:
	var cards: int

	func _layout() -> Dictionary:
		return {"cards": [&"cards", TYPE_INT]}


class Table extends LimpetStruct:
	var turn: int
	var hand := LimpetRows.new()
	var seats := LimpetRows.new()

	func _layout() -> Dictionary:
		return {"turn": [&"turn", TYPE_INT], "hand": [&"hand", [LimpetRows, null, TYPE_STRING]], "seats": [&"seats", [LimpetRows, TYPE_INT, Seat]]}


class Types extends LimpetTypes:
	func new_state(_kind: String) -> LimpetStruct:
		return Table.new()


func _initialize() -> void:
	while true:
		var line := OS.read_string_from_stdin(1 << 20)
		if line.is_empty():
			break
		execute(JSON.parse_string(line))
		client.poll()
		print(JSON.stringify(outputs, "", false, true))
		outputs.clear()
	if client:
		client.free()
	quit()


func report(output: Dictionary) -> void:
	outputs.append(output)


func settle(c: Dictionary, error: LimpetError, fields: Dictionary = {}) -> void:
	report({result = c.id, code = error.code} if error else fields.merged({result = c.id}))


func only(c: Dictionary, names: Array) -> Dictionary:
	var options := {}
	for name: String in names:
		if c.has(name):
			options[name] = c[name]
	return options


func execute(c: Dictionary) -> void:
	var room: LimpetRoom = rooms.get(c.get("room"))
	var data: String = c.get("data", "")
	match c.do:
		"start":
			start(c)
		"open":
			var attempts := sockets.filter(func(s: FakeSocket) -> bool: return not s.opened and not s.closed)
			socket = attempts[0] if c.oldest else newest
			socket.opened = true
		"fail":
			newest.ended = LimpetError.new(LimpetError.Code.CONNECTION_LOST)
		"wake":
			client.wake()
		"now":
			report({returned = true, seconds = roundi(room.now() / 1_000)})
		"receive":
			socket.inbox.append(c.hex.hex_decode())
		"close":
			socket.ended = LimpetError.new(c.code)
		"wait", "stall":
			now += c.ms
		"join":
			if c.has("settings"):
				room = await client.create(c.kind, c.settings, c.name, only(c, ["data"]))
			else:
				room = await client.join(c.kind, c.name, only(c, ["data", "filter", "reclaim"]).merged({mode = MODES.find(c.mode)}))
			if not room.error:
				listen(room, c.room)
			settle(c, room.error, {id = room.id, member = room.member})
		"send":
			send_error = 0
			report({returned = true, n = room.send(data, c.get("latest", ""), c.get("view", 0)), code = send_error})
		"request":
			var response := await room.request(data, c.get("view", 0))
			settle(c, response.error, {data = response.text})
		"stepAway":
			await room.step_away()
			settle(c, null)
		"leave":
			await room.leave()
			settle(c, null)
		"list":
			var page := await client.list(c.kind, only(c, ["filter", "most", "after"]))
			settle(c, page.error, {rooms = members(page), next = page.next})
		"watch":
			watched = client.watch(c.kind, only(c, ["filter", "most", "after"]))
			watched.updated.connect(func() -> void:
				report({result = c.id, code = watched.error.code} if watched.error else {event = "page", rooms = members(watched)}))
		"each":
			shown.clear()
			room.state.get("log").each(func(_index: int, row: Variant) -> void: added.append(row))
			room.state.get("log").track(func(row: Variant) -> Callable:
				shown.append(row)
				return func() -> void: shown.erase(row))
		"rows":
			var texts := shown.map(text_of)
			texts.sort()
			report({returned = true, added = "".join(added.map(text_of)), shown = "".join(texts)})
			added.clear()
		"unwatch":
			watched.stop()
		"look":
			var state: String = LimpetClient.LimpetConnectionState.find_key(client.connection_state)
			report({returned = true, user = client.user, state = state.to_lower().replace("_", " "), id = room.id if room else ""})


func start(c: Dictionary) -> void:
	if client:
		client.free()
	outputs.clear()
	rooms.clear()
	sockets.clear()
	starts += 0 if c.has("again") else 1
	client = LimpetClient.new()
	client.token = c.get("token", "")
	client.game_version = c.get("version", "")
	if c.has("types"):
		client.types = Types.new()
	client.guest = c.has("guest")
	client.guest_directory = temporary.get_current_dir().path_join(str(starts))
	client.max_inputs = c.get("maxInputs", client.max_inputs)
	client._clock = func() -> float: return now
	client._open_socket = func(_url: String) -> RefCounted:
		newest = FakeSocket.new(report)
		sockets.append(newest)
		return newest
	client.closed.connect(func(why: LimpetError) -> void: report({result = "start", code = why.code}))
	client.full.connect(func(_text: String) -> void: report({event = "full"}))
	client.update_available.connect(func(version: String) -> void: report({event = "update", version = version}))
	client.open()


func listen(room: LimpetRoom, label: String) -> void:
	rooms[label] = room
	var tell := func(event: String, fields: Dictionary) -> void: report(fields.merged({event = event, room = label}))
	room.message.connect(func(m: LimpetMessage) -> void: tell.call(["message", "latest", "ephemeral"][m.delivery], {data = m.text, key = m.key}))
	room.changed.connect(func() -> void: tell.call("state", {value = exact(rooms[label].state)}))
	for event: String in ["gap", "rewound", "skipped"]:
		room.connect(event, func(from: int, to: int) -> void: tell.call(event, {from = from, to = to}))
	room.mismatch.connect(func(fields: PackedStringArray) -> void: tell.call("mismatch", {fields = fields}))
	room.status_changed.connect(func(status: int) -> void: tell.call("status", {status = LimpetRoom.Status.find_key(status).to_lower()}))
	room.dropped.connect(func(_why: LimpetError) -> void: tell.call("dropped", {}))
	room.throttled.connect(func() -> void: tell.call("throttled", {}))
	room.resumed.connect(func() -> void: tell.call("resumed", {}))
	room.transferred.connect(func(_from: String) -> void: tell.call("transferred", {to = rooms[label].id}))
	room.waiting.connect(func(code: int, _ms: int) -> void: tell.call("waiting", {code = code}))
	room.acked.connect(func() -> void: tell.call("ack", {applied = rooms[label].applied, durable = rooms[label].durable}))
	room.store_changed.connect(func(running: bool) -> void: tell.call("store", {running = running}))
	room.notice.connect(func(text: String) -> void: tell.call("notice", {text = text}))
	room.warning.connect(func(why: LimpetError) -> void: tell.call("error", {code = why.code}))
	room.left.connect(func(why: LimpetError) -> void: tell.call("left", {code = why.code, text = why.text}))
	room.input_failed.connect(func(n: int, why: LimpetError) -> void:
		if n == 0:
			send_error = why.code
		else:
			tell.call("failed", {n = n, code = why.code, text = why.text}))


func text_of(row: Variant) -> String:
	return row if row is String else row.text


func members(page: LimpetRoomList) -> Dictionary:
	var all := {}
	for room in page.rooms:
		all[room.room] = room.members
	return all


func exact(x: Variant) -> Variant:
	if x is PackedByteArray:
		return {bytes = x.hex_encode()}
	if x is float and not is_finite(x):
		return {number = "NaN" if is_nan(x) else "Infinity"}
	if x is LimpetRows and not x._is_map:
		return x.values().map(exact)
	if x is not Object:
		return x
	var all := {}
	for key: Variant in x.keys() if x is LimpetRows else x.extra_fields.keys():
		all[str(key)] = exact(x.at(key) if x is LimpetRows else x.extra_fields[key])
	return all

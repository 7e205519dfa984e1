class_name LimpetTests
extends SceneTree
## Tests what the conformance suite cannot: generated types, signals of rows, smoothing, and pauses.
##
## Run it in the repository's top directory. It is also the main loop of this project's export.

const Decoder := preload("res://addons/limpet/state/decoder.gd")
const FakeSocket := preload("fake_socket.gd")
const Frames := preload("res://addons/limpet/frames.gd")

const WELCOME := "81 05 00002710 00003ff3 0167 00000000 00000000 00 00 05"

var states: Dictionary = read_json("engines/testdata/board.json")
var failures := 0
var seen := []
var sent: Array[PackedByteArray] = []
var client: LimpetClient
var socket: FakeSocket
var room: LimpetRoom
var board: LimpetKinds.NetBoard
var now := 0.0
var version := 1_000_000


func _initialize() -> void:
	await process_frame
	for method in get_method_list():
		if method.name.begins_with("test_"):
			await call(method.name)
			if is_instance_valid(client):
				client.free()
			seen.clear()
			socket = null
			room = null
	print("FAIL" if failures else "ok")
	quit(failures)


func test_rows_report_each_change_once() -> void:
	join()
	var a := board.queue.at(0)
	board.players.each(func(id: int, _p: LimpetStruct) -> void: seen.append("+%d" % id),
		func(id: int, _p: LimpetStruct) -> void: seen.append("-%d:%s" % [id, board.queue.at(0).id]))
	board.players.changed.connect(func(id: int, p: LimpetKinds.NetPlayer) -> void: seen.append("~%d:%d" % [id, p.x]))
	board.grid.at(0).removed.connect(func(i: int, n: int) -> void: seen.append("-[%d]%d" % [i, n]))
	state("move")
	state("churn")
	equal(seen, ["+1", "~1:10", "+2", "-1:b", "-[0]1", "-[1]2", "-[2]3"])
	equal(board.queue.at(1), a)


func test_rows_of_the_first_state_reach_a_game_that_keeps_no_reference() -> void:
	connect_client()
	var play := func() -> void:
		var local := await client.join("board", "a")
		local.state.players.added.connect(func(id: int, _p: LimpetStruct) -> void: seen.append("added %d" % id))
		local.state.players.each(func(id: int, _p: LimpetStruct) -> void: seen.append("each %d" % id))
		local.left.connect(func(why: LimpetError) -> void: seen.append(str(why)))
	play.call()
	joined()
	state("first")
	receive("8d 00000007 012d 0000")
	equal(seen, ["added 1", "each 1", "kicked"])


func test_a_resume_keeps_objects_and_reports_only_differences() -> void:
	join()
	var before := [board.players, board.players.at(1), board.queue.at(0)]
	for event: Signal in [board.players.changed, board.players.removed, board.queue.changed, board.queue.added]:
		event.connect(func(key: int, _row: LimpetStruct) -> void: seen.append("%s %d" % [event.get_name(), key]))
	for name: String in ["move", "first", "first"]:
		state(name)
	equal(seen, ["changed 1", "changed 1"])
	equal([board.players, board.players.at(1), board.queue.at(0)], before)


func test_a_cell_that_changes_is_new_only_without_a_connection_to_changed() -> void:
	join()
	var cells: LimpetRows = board.grid.at(0)
	var note := func(i: int, n: int, what: String) -> void: seen.append("%s[%d]%d" % [what, i, n])
	cells.added.connect(note.bind("+"))
	cells.removed.connect(note.bind("-"))
	state("cell")
	cells.changed.connect(note.bind("~"))
	state("first")
	state("scroll")
	equal(seen, ["-[1]2", "+[1]7", "~[1]2", "-[0]1", "+[2]4", "~[0]2", "~[1]3"])


func test_nodes_by_index_and_by_row_both_follow_a_list() -> void:
	var top := LimpetStruct.new()
	var decoder := Decoder.new(top)
	var deal := func(hand: String) -> void:
		var bytes := ("0108010468616e64000905%02x" % hand.length()).hex_decode()
		for card in hand.to_ascii_buffer():
			bytes.append_array([1, card])
		seen.clear()
		equal(decoder.apply(bytes), true)
		decoder.announce()
	deal.call("")
	var cards: LimpetRows = top.get("hand")
	var by_index: Dictionary[int, String] = {}
	cards.added.connect(func(i: int, card: String) -> void:
		equal(by_index.has(i), false)
		by_index[i] = card
		seen.append("+" + card))
	cards.changed.connect(func(i: int, card: String) -> void:
		equal(by_index.has(i), true)
		by_index[i] = card)
	cards.removed.connect(func(i: int, card: String) -> void:
		equal(by_index.erase(i), true)
		seen.append("-" + card))
	var signals := {abcd = "+a+b+c+d", acd = "-b", cde = "-a+e", fgcde = "+f+g", hfgcd = "-e+h"}
	for hand: String in signals:
		deal.call(hand)
		equal("".join(seen), signals[hand])
	seed(1)
	for i in 2_000:
		var hand := "".join(range(randi() % 7).map(func(_i: int) -> String: return "abc"[randi() % 3]))
		deal.call(hand)
		equal("".join(range(by_index.size()).map(func(index: int) -> String: return by_index.get(index, "?"))), hand)


func test_a_move_has_the_signals_of_a_scroll() -> void:
	for watched: bool in [false, true]:
		var top := LimpetStruct.new()
		var decoder := Decoder.new(top)
		equal(decoder.apply("0108010468616e64000905040161016201620163".hex_decode()), true)
		decoder.announce()
		var cards: LimpetRows = top.get("hand")
		(cards.added if watched else cards.changed).connect(func(i: int, card: String) -> void: seen.append("%d%s" % [i, card]))
		seen.clear()
		equal(decoder.apply("0001000103010011016400".hex_decode()), true)
		decoder.announce()
		equal("".join(seen), "3d" if watched else "0b2c3d")


func test_values_keep_their_meaning_in_go() -> void:
	join()
	var text := r'{"type":"Claim","ID":18446744073709551615,"Seeds":{"a":[76561198000000001,9223372036854775808]},"Debt":-9007199254740993,"Gold":0,"Any":"\" 76561198000000001"}'
	var claim: LimpetKinds.NetClaim = LimpetMessage.ExactJson.parse(text, LimpetKinds.NetClaim.from_json)
	room.send(claim)
	equal(payload(13), text) # without the unset time
	equal([claim.left, claim.seeds.a[0]], [0, 76561198000000001])
	claim = LimpetMessage.ExactJson.parse('{"Gold":10000000000000000000,"Any":10000000000000000000}', LimpetKinds.NetClaim.from_json)
	equal([claim.gold, claim.any], [1e19, 1e19])
	var constants: Dictionary = LimpetKinds.CONSTANTS.board
	equal([constants.whole / 20, constants.pace.Run[0] / 2, constants.exact - (1 << 60)], [12.5, 1.5, 1])
	equal(str(board.queue), '[{ "id": "a", "count": 1 }, { "id": "b", "count": 2 }]')


func test_types_may_differ_from_the_rooms() -> void:
	join()
	equal([board.players.at(1).get("mana"), board.players.at(1).max_hp, board.boss, board.limit, board.board.class_], [7, 0, null, null, ""])
	board.players.removed.connect(func(id: int, _p: LimpetStruct) -> void: seen.append(id))
	state("omitted")
	equal([board.players.size(), board.queue.size(), board.grid.size()], [0, 0, 0])
	state("first")
	board.players.at(1).x = 99 # it does not corrupt deltas
	state("move")
	equal(board.players.at(1).x, 10.0)
	state("churn")
	equal(seen, [1, 1])


func test_a_number_may_replace_a_collection() -> void:
	join()
	state("01 08 01 04" + hex("grid") + "00 02 01 02")
	state("00 01 02")
	equal([board.grid.size(), board._has[board._form.fields[0].slot]], [0, 2])


func test_damaged_states_cause_no_script_errors() -> void:
	seed(1)
	for i in 300:
		var top := LimpetStruct.new()
		var decoder := Decoder.new(top)
		decoder.apply(unhex(states.first))
		top.get("grid").track(func(_row: Variant) -> void: pass)
		for name: String in ["first", "move", "scroll", "cell", "churn", "first", "omitted", "first"]:
			var bytes := unhex(states[name])
			if randi() % 2:
				bytes[randi() % bytes.size()] = randi() % 12
			decoder.apply(bytes)
		equal(decoder.apply(unhex(states.first)), true)


func test_generated_classes_encode_and_decode() -> void:
	join()
	room.send(LimpetKinds.NetMove.new(-1.5, 2))
	equal(payload(13), '{"type":"Move","dx":-1.5,"steps":2}')
	room.send({steps = 2.0, dx = 0.1234567890123})
	equal(payload(13), '{"steps":2,"dx":0.1234567890123}')
	var order := LimpetKinds.NetOrder.new([LimpetKinds.NetItem.new("é\"\u000b")], {a = [1]}, 0)
	order.next = LimpetKinds.NetOrder.new()
	order.in_ = [[null, true]]
	(func() -> void: seen.append((await room.request(order)).value[0].item)).call()
	var text := payload(21)
	equal(text, '{"type":"Order","items":[{"Item":"é\\"\\u000b","JSON":false}],"table":{"a":[1]},"tip":0,' +
		'"next":{"type":"Order","items":[],"table":{},"extra":null,"in":[]},"extra":null,"in":[[null,true]]}')
	room.send(LimpetKinds.NetOrder.from_json(JSON.parse_string(text)))
	equal(payload(13), text)
	receive("95 00000007 %016x 0000" % 3 + hex('[{"Item": "oar"}]'))
	room.message.connect(func(m: LimpetMessage) -> void: seen.append(m.value.text if m.value is LimpetKinds.NetMessage else m.value))
	receive("83 00000007 %016x" % 1 + hex('{"type":"Message","Text":"hi"}'))
	receive("83 00000007 %016x" % 2 + hex("[-0.25]"))
	room.input_failed.connect(func(n: int, why: LimpetError) -> void: seen.append([n, why.code]))
	room.send({to = Vector2.ONE})
	equal(seen, ["oar", "hi", [-0.25], [0, LimpetError.Code.BAD_REQUEST]])
	equal([LimpetKinds.CONSTANTS.board.round, LimpetKinds.CONSTANTS.board.steps[1], LimpetKinds.NetSay.new().text], [60_000, 2.5, ""])


func test_smooth_interpolates_behind_the_room() -> void:
	join()
	var p := board.players.at(1)
	equal(room.smooth(p).x, 0.0)
	state("move")
	equal(room.smooth(p).x, 0.0)
	now += 75
	var view: LimpetKinds.NetPlayer = room.smooth(p, {angles = {heading = 360}})
	equal([view.x, view.heading, view.aim.at(0), p.x, p.aim.at(0)].map(roundi), [5, 360, 5, 10, 10])
	equal(version - room.view_time(), 25)
	equal(room.smooth(p, {teleport = 9}).x, 10.0)


func test_prediction_replays_what_the_state_lacks() -> void:
	join()
	var p := board.players.at(1)
	var stop := room.predict(board.players.at.bind(1), func(copy: LimpetKinds.NetPlayer, move: LimpetKinds.NetMove) -> void: copy.x += move.dx)
	var settled := func() -> float:
		now += 200
		return room.smooth(p).x
	room.send(LimpetKinds.NetMove.new(5))
	room.send(LimpetKinds.NetMove.new(1))
	equal([settled.call(), p.x], [6.0, 0.0])
	state("applied") # the room has moved by 3 instead of 5
	equal([room.smooth(p).x, settled.call()], [6.0, 4.0])
	state("first") # a rewind
	equal(settled.call(), 6.0)
	stop.call()
	equal(settled.call(), 0.0)


func test_messages_wait_for_a_connection() -> void:
	join()
	receive("83 00000007 %016x" % 1 + hex("a"))
	receive("85 00000007" + hex("lost"))
	room.message.connect(func(m: LimpetMessage) -> void: seen.append(m.text))
	receive("83 00000007 %016x" % 2 + hex("b"))
	equal(seen, ["a", "b"])


func test_a_paused_game_keeps_a_live_connection_and_replaces_a_dead_one() -> void:
	join()
	room.dropped.connect(func(_why: LimpetError) -> void: seen.append("dropped"))
	var first := socket
	advance(3_600_000, 3_600_000)
	advance(1_000)
	socket = first # the client has made another attempt meanwhile
	receive("ff")
	advance(10_000)
	equal(seen, [])
	advance(3_600_000, 3_600_000)
	advance(3_200)
	equal(seen, ["dropped"])


func test_long_frames_raise_no_doubt() -> void:
	join_and_watch()
	var first := socket
	for ms: float in [300, 900, 2_000, 8_000, 60_000]:
		room.send("a")
		advance(550) # a ping is on its way
		advance(2 * ms, ms)
		advance(150)
		pong()
	equal([seen, socket], [[], first])
	room.send("a")
	advance(1_200) # nor have they passed for round trips
	equal(seen, ["UNSTABLE"])


func test_old_messages_prove_nothing_after_a_suspension() -> void:
	join_and_watch()
	advance(8_000, 8_000)
	receive("ff")
	advance(600)
	client.close()
	equal(seen, ["UNSTABLE", "LEFT"])


func test_the_background_gets_only_heartbeats_and_a_check_when_it_ends() -> void:
	join_and_watch()
	client.notification(Node.NOTIFICATION_APPLICATION_PAUSED)
	sent.clear()
	advance(1_800)
	equal(sent.size(), 0)
	client.notification(Node.NOTIFICATION_APPLICATION_RESUMED)
	advance(400)
	equal(seen, ["UNSTABLE"])


func test_waking_respects_the_gateways_delay() -> void:
	join_and_watch()
	var first := socket
	socket.ended = LimpetError.new(LimpetError.Code.OVERLOAD)
	receive("8e 00000000 00000000 0fa3 %08x 0000" % 3_000)
	client.wake()
	advance(2_900)
	equal(socket, first)


func test_a_new_guest_joins_behind_hello_and_stays_the_same_user() -> void:
	var directory := DirAccess.create_temp("limpet")
	start(directory.get_current_dir())
	(func() -> void: await client.join("board", "a")).call()
	sent.clear()
	for i in 2:
		socket.opened = true
		client.poll()
		client.drop()
		advance(500)
	client.close()
	equal(sent.map(func(frame: PackedByteArray) -> int: return frame[0]), [1, 2, 1, 2])
	equal([sent[0].slice(-32).get_string_from_utf8().is_valid_hex_number(), sent[2]], [true, sent[0]])


func test_a_transfer_sets_the_clock_back() -> void:
	join()
	receive("96 00000000 00000007 05" + hex("board") + "0162 000175")
	joined()
	version -= 400
	state("first")
	equal(roundi(room.now()), version)


func test_a_client_outside_a_paused_tree_still_receives() -> void:
	join()
	paused = true
	socket.inbox.append(unhex("93 00000007 00 %016x" % version + states.move))
	await process_frame
	await process_frame
	paused = false
	equal(board.players.at(1).x, 10.0)


func test_a_freed_client_leaks_nothing() -> void:
	join()
	room.smooth(board.players.at(1))
	room.predict(board.players.at.bind(1), func(_p: LimpetStruct, _input: Variant) -> void: pass)
	room.send("not durable")
	room.leave()
	var objects := [room, board, room._membership, room._membership.inputs._kept[0]].map(weakref)
	client.free()
	equal(room.send("late"), 0)
	room = null
	board = null
	equal(objects.map(func(object: WeakRef) -> Variant: return object.get_ref()), [null, null, null, null])


func test_joins_always_end() -> void:
	var attempt := func(options: Dictionary) -> void: seen.append(str((await client.join("board", "a", options)).error))
	start()
	attempt.call({})
	advance(20_100)
	client.free()
	connect_client()
	attempt.call({})
	joined()
	receive("8d 00000007 012d 0000")
	attempt.call({tiemout = 1})
	attempt.call({timeout = 1})
	advance(1_100)
	joined()
	equal(sent[-1][0], Frames.Type.LEAVE) # it has succeeded too late
	attempt.call({})
	client.poll()
	equal(sent[-1][0], Frames.Type.LEAVE)
	receive("8d 00000007 012c 0000")
	equal(sent[-1][0], Frames.Type.JOIN)
	client.close()
	equal(seen, ["timeout: connection_lost: no gateway answers", "kicked", "bad_request: unknown option tiemout: want data, mode, filter, timeout or reclaim",
		"timeout: connected, but no response", "left: the client was closed"])


func test_a_join_waits_for_an_abandoned_one_without_a_name() -> void:
	var attempt := func(room_name: String) -> void: await client.join("board", room_name, {timeout = 1})
	connect_client()
	attempt.call("")
	advance(1_100)
	attempt.call("a")
	client.poll()
	joined()
	equal(sent[-1][0], Frames.Type.LEAVE)
	receive("8d 00000007 012c 0000")
	equal(sent[-1][0], Frames.Type.JOIN)
	client.close()


func test_a_transfer_may_lead_to_another_type_of_state() -> void:
	join()
	board.players.removed.connect(func(id: int, _p: LimpetStruct) -> void: seen.append(id))
	room.transferred.connect(func(from: String) -> void: seen.append(from + " to " + room.id))
	receive("96 00000000 00000007 06" + hex("2-chat") + "0161 000175")
	joined("2-chat")
	state("first")
	equal(seen, [1, "board/a to 2-chat/a"])
	equal([board.players.size(), room.state.get("players").at(1).mana], [0, 7])


func test_an_older_gateway_is_named() -> void:
	start()
	socket.opened = true
	receive("81 04 00002710 00003ff3 0167 00000000 00000000 00 00")
	equal([client.error.code, "too old" in client.error.text], [LimpetError.Code.BAD_VERSION, true])


func test_each_connection_gets_a_fresh_token() -> void:
	connect_client()
	client.get_token = func() -> String:
		await process_frame
		return "fresh"
	client.drop()
	advance(300)
	await process_frame
	await process_frame
	client.poll()
	socket.opened = true
	client.poll()
	equal(sent[-1].slice(20, 25).get_string_from_utf8(), "fresh")


func test_a_guest_goes_only_to_its_cluster() -> void:
	var directory := DirAccess.create_temp("limpet")
	LimpetClient.Guest.new(directory.get_current_dir(), ["wss://a.example/x"]).keep("secret")
	for urls: Array in [["wss://b.example"], ["wss://c.example", "wss://A.example"]]:
		var guest := LimpetClient.Guest.new(directory.get_current_dir(), urls)
		seen.append(guest.read() + guest.token)
	equal(seen, ["", "secret"])


func test_a_guest_knows_whether_it_is_stored() -> void:
	var directory := DirAccess.create_temp("limpet")
	for token: String in ["first", "second"]: # the file of the first is not overwritten
		var guest := LimpetClient.Guest.new(directory.get_current_dir(), ["wss://a.example"])
		guest.keep(token)
		seen.append(guest.stored)
	equal(seen, [true, false])


func test_frames_match_vectors() -> void:
	for v: Dictionary in read_json("wire/testdata/frames.json"):
		var layout: Dictionary = Frames._layouts.get(int(v.type), {})
		var fields := {}
		for name: StringName in layout:
			var value: Variant = v.value[name]
			fields[name] = value.hex_decode() if layout[name] in [Frames.REST, Frames.BYTES16] else int(value) if value is float else value
		if v.frame in ["join", "find"] and v.value.id != "0".repeat(32):
			fields.merge({id = v.value.id.hex_decode(), flags = int(v.value.flags)})
		if layout and v.from == "gateway":
			equal(Frames.decode(v.hex.hex_decode()), fields.merged({type = int(v.type)}))
		elif layout and not v.value.get("state_epoch"): # which is reserved
			var ends_early: bool = (v.frame == "hello" and not fields.guest) or (v.frame == "leave" and not fields.gives_up)
			equal(Frames.encode(v.type, fields).hex_encode(), v.hex + ("00" if ends_early else ""))


func test_generated_types_give_the_version_and_find_mismatches() -> void:
	join()
	equal(sent[0].hex_encode().contains(hex(" game-version/1.4.0")), true)
	equal(Array(room.mismatched_fields), ["blob", "board", "boss", "ends", "hand", "limit", "players.maxHp", "ranks"])


func test_changes_of_a_thousand_rows() -> void:
	join()
	var rows := range(64, 1064).map(func(id: int) -> String: return "07 %02x%02x" % [2 * id & 0x7f | 0x80, 2 * id >> 7] + states.row)
	state(states.form + "".join(rows) + "00 00000000 00")
	var same := "00 01 05 03 10 8002" + "06 10 8002".repeat(999) + "00"
	var mixed := "00 01" + "05 03 10 8002 05 01 10".repeat(500) + "00"
	var times := [time_of(same), time_of(mixed)]
	board.players.changed.connect(func(_id: int, _p: LimpetStruct) -> void: pass)
	times.append(time_of(same))
	equal([board.players.at(1062).x, board.players.at(1062).heading - board.players.at(1063).heading], [303.0, 101 * 16.0])
	print("changes of 1,000 rows: %.1f ms; %.1f ms if no two neighbors change the same fields; %.1f ms with a handler (medians)" % times)


## Returns the median time of applying a state, in milliseconds.
func time_of(delta: String) -> float:
	var frame := unhex("93 00000007 00 %016x" % version + delta)
	var times := []
	for i in 101:
		socket.inbox.append(frame)
		var began := Time.get_ticks_usec()
		client.poll()
		times.append((Time.get_ticks_usec() - began) / 1e3)
	times.sort()
	return times[50]


func equal(got: Variant, want: Variant) -> void:
	if typeof(got) != typeof(want) or got != want:
		failures += 1
		push_error("got %s, want %s" % [got, want])


static func read_json(path: String) -> Variant:
	return JSON.parse_string(FileAccess.get_file_as_string(OS.get_environment("PWD").path_join(path)))


func hex(text: String) -> String:
	return text.to_utf8_buffer().hex_encode()


func unhex(digits: String) -> PackedByteArray:
	return digits.replace(" ", "").hex_decode()


func payload(offset: int) -> String:
	return sent[-1].slice(offset).get_string_from_utf8()


func start(guest_directory: String = "") -> void:
	client = LimpetClient.new()
	client.guest = guest_directory != ""
	client.guest_directory = guest_directory
	client.types = LimpetKinds.new()
	client._clock = func() -> float: return now
	client._open_socket = func(_url: String) -> RefCounted:
		socket = FakeSocket.new(func(output: Dictionary) -> void:
			if output.has("sent"):
				sent.append(output.sent.hex_decode()))
		return socket
	client.open()
	client.poll()


func connect_client() -> void:
	start()
	socket.opened = true
	client.poll()
	receive(WELCOME)


func joined(kind: String = "board") -> void:
	client.poll()
	var ref: String = sent.filter(func(f: PackedByteArray) -> bool: return f[0] in [2, 3])[-1].slice(1, 5).hex_encode()
	receive("82 %s 00000007 %02x%s 0161 %016x 00 0168 %016x%016x%096x 000174 01" % [ref, kind.length(), hex(kind), 1, 9, 9, 0])


func join() -> void:
	connect_client()
	var enter := func() -> void:
		room = await client.join("board", "a")
		room.mismatch.connect(func(_fields: PackedStringArray) -> void: pass) # the states have only some of the fields
	enter.call()
	joined()
	state("first")
	board = room.state


## Joins, and records the room's status.
func join_and_watch() -> void:
	join()
	pong()
	room.status_changed.connect(func(status: int) -> void: seen.append(LimpetRoom.Status.find_key(status)))


func pong() -> void:
	receive("8f" + sent.filter(func(frame: PackedByteArray) -> bool: return frame[0] == Frames.Type.PING)[-1].slice(1).hex_encode())


func state(name: String) -> void:
	now += 50
	version += 50
	receive("93 00000007 04 %016x" % version + states.get(name, name))


func receive(frame: String) -> void:
	socket.inbox.append(unhex(frame))
	client.poll()


func advance(ms: float, step: float = 50) -> void:
	for i in ceili(ms / step):
		now += step
		client.poll()

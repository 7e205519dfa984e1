extends RefCounted
## Encodes and decodes frames, as docs/reference/protocol.md specifies. A frame is a dictionary of its fields.

enum Type {
	HELLO = 0x01, JOIN, RESUME, INPUT, SKIP, LEAVE, PING, LIST, FIND, BROWSE, QUIT, REQUEST, TIMED, ECHO, SETTINGS, AGES,
	WELCOME = 0x81, JOINED, MESSAGE, LATEST, EPHEMERAL, ACK, EXPECT, ATTACHED, WAITING, FAILED, SKIPPED, STORE, LEFT, ERROR,
	PONG, GO_AWAY, ROOMS, PAGE, STATE, OWED, ANSWER, LED, NOTICE, PROBE, UPDATE, PAUSED, TIMING,
}

# A field's size in bytes, or that of its length, is its type modulo 16.
enum { REST = 0, U8 = 1, U16 = 2, U32 = 4, U64 = 8, STR8 = 17, STR16 = 18, BYTES16 = 34 }

const MORE := 1 # flags of a state
const CATCHES_UP := 4
const REPEATED := 1 # flags of a join
const RECLAIM := 2

const _ATTACH := {
	how = U8, host = STR8, epoch = U64, incarnation = U64, seq = U64, count = U64, applied = U64, durable = U64, from = U64,
	to = U64, token = BYTES16, shares = U8,
}
const _OPTIONAL: Array[StringName] = [&"frame_rate", &"byte_rate", &"user", &"guest", &"shares"] # may be absent at the end

static var _layouts := {
	Type.HELLO: {minor = U8, instance = REST, token = BYTES16, agent = STR8, guest = STR8},
	Type.JOIN: {ref = U32, mode = U8, kind = STR8, name = STR8, data = BYTES16},
	Type.RESUME: {ref = U32, token = BYTES16, epoch = U64, seq = U64, data = BYTES16},
	Type.INPUT: {handle = U32, n = U64, payload = REST},
	Type.SKIP: {handle = U32, from = U64, to = U64},
	Type.LEAVE: {handle = U32, n = U64, gives_up = U8},
	Type.PING: {echo = U64},
	Type.FIND: {ref = U32, kind = STR8, filter = BYTES16, data = BYTES16},
	Type.BROWSE: {ref = U32, watch = U8, most = U16, kind = STR8, after = STR8, filter = BYTES16},
	Type.QUIT: {ref = U32},
	Type.REQUEST: {handle = U32, n = U64, answered = U64, payload = REST},
	Type.TIMED: {view = U64, input = REST},
	Type.ECHO: {handle = U32, nonce = U32},
	Type.SETTINGS: {ref = U32, id = REST, name = STR8, part = REST},
	Type.AGES: {handle = U32, list = REST},
	Type.WELCOME: {
		minor = U8, heartbeat = U32, input_limit = U32, gateway = STR8, frame_rate = U32, byte_rate = U32, user = STR8, guest = STR8,
	},
	Type.JOINED: {ref = U32, handle = U32, kind = STR8, name = STR8, member = U64}.merged(_ATTACH),
	Type.MESSAGE: {handle = U32, seq = U64, payload = REST},
	Type.LATEST: {handle = U32, key = U32, payload = REST},
	Type.EPHEMERAL: {handle = U32, payload = REST},
	Type.ACK: {handle = U32, applied = U64, durable = U64, count = U64},
	Type.EXPECT: {handle = U32, next = U64},
	Type.ATTACHED: {handle = U32}.merged(_ATTACH),
	Type.WAITING: {handle = U32, code = U16, for_ms = U32},
	Type.FAILED: {handle = U32, n = U64, code = U16, text = STR16},
	Type.SKIPPED: {handle = U32, from = U64, to = U64},
	Type.STORE: {handle = U32, running = U8},
	Type.LEFT: {handle = U32, code = U16, text = STR16},
	Type.ERROR: {ref = U32, handle = U32, code = U16, retry_ms = U32, text = STR16},
	Type.PONG: {echo = U64},
	Type.GO_AWAY: {after_ms = U32, spread_ms = U32},
	Type.PAGE: {ref = U32, update = U8, asked = U16, answered = U16, covered = U16, next = STR8, json = REST},
	Type.STATE: {handle = U32, flags = U8, version = U64, body = REST},
	Type.OWED: {handle = U32},
	Type.ANSWER: {handle = U32, n = U64, code = U16, payload = REST},
	Type.LED: {ref = U32, handle = U32, kind = STR8, name = STR8, token = BYTES16},
	Type.NOTICE: {handle = U32, text = STR16},
	Type.PROBE: {handle = U32, nonce = U32},
	Type.UPDATE: {current = STR8, page = STR8},
	Type.PAUSED: {handle = U32, paused = U8},
	Type.TIMING: {handle = U32, ticks = U8, asks = U8},
}


static func is_known(type: int) -> bool:
	return type in _layouts


## Returns a frame, or no bytes if a field is too large. A join or a find may have the further fields id and flags.
static func encode(type: int, fields: Dictionary) -> PackedByteArray:
	var bytes := PackedByteArray([type])
	var layout: Dictionary = _layouts[type]
	for name: StringName in layout:
		var field: int = layout[name]
		var size := field % 16
		var data := PackedByteArray()
		if field == REST or field > U64:
			data = fields[name] if field == REST or field == BYTES16 else str(fields[name]).to_utf8_buffer()
		var number: int = data.size() if field == REST or field > U64 else fields[name]
		if number < 0 or size in [1, 2, 4] and number >> 8 * size != 0:
			return PackedByteArray()
		for i in size:
			bytes.append(number >> 8 * (size - 1 - i) & 0xff)
		bytes.append_array(data)
	if (type == Type.JOIN or type == Type.FIND) and fields.has(&"id"):
		bytes.append_array(fields.id)
		bytes.append(fields.flags)
	return bytes


## Returns a frame's fields and its type, or an empty dictionary if it is truncated.
static func decode(bytes: PackedByteArray) -> Dictionary:
	if bytes.is_empty():
		return {}
	var frame := {type = bytes[0]}
	var layout: Dictionary = _layouts.get(bytes[0], {})
	var at := 1
	for name: StringName in layout:
		var field: int = layout[name]
		var size := field % 16
		if at == bytes.size() and name in _OPTIONAL or name == &"version" and frame.flags & MORE:
			size = 0
		if at + size > bytes.size():
			return {}
		var number := bytes.size() - at if field == REST else 0
		for i in size:
			number = number << 8 | bytes[at + i]
		at += size
		if field != REST and field <= U64:
			frame[name] = number
			continue
		if at + number > bytes.size():
			return {}
		frame[name] = bytes.slice(at, at + number)
		if field == STR8 or field == STR16:
			frame[name] = frame[name].get_string_from_utf8()
		at += number
	return frame


static func error_in(frame: Dictionary) -> LimpetError:
	return LimpetError.new(frame.code, frame.get(&"text", ""), frame.get(&"retry_ms", 0))

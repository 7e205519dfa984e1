extends RefCounted
## Encodes what a game sends. Godot's own JSON has 1.0 for a whole number, which no integer in Go accepts, and turns
## vectors and objects into strings.

const _MAX_DEPTH := 100

static var _control := RegEx.create_from_string("[\\x01-\\x1f]")

var bytes := PackedByteArray()
var error: LimpetError


## Encodes bytes unchanged, a string as UTF-8, null as nothing, and anything else as JSON.
func _init(value: Variant) -> void:
	if value is PackedByteArray:
		bytes = value.duplicate()
	elif value is String or value is StringName:
		bytes = str(value).to_utf8_buffer()
	elif value != null:
		bytes = _json(value, 0).to_utf8_buffer()


## [param unsigned] tells that the integers in the value stand for uint64s, and [param unsigned_fields] in which fields.
func _json(value: Variant, depth: int, unsigned: bool = false, unsigned_fields: Array = []) -> String:
	var parts := PackedStringArray()
	match typeof(value) if depth < _MAX_DEPTH and not error else TYPE_MAX:
		TYPE_NIL:
			return "null"
		TYPE_INT when unsigned:
			return String.num_uint64(value)
		TYPE_BOOL, TYPE_INT:
			return str(value)
		TYPE_FLOAT when is_finite(value):
			return str(int(value)) if value == floorf(value) and absf(value) < 1e18 else JSON.stringify(value, "", false, true)
		TYPE_STRING, TYPE_STRING_NAME:
			return _quote(value)
		TYPE_PACKED_BYTE_ARRAY:
			return _quote(Marshalls.raw_to_base64(value) if value else "")
		TYPE_OBJECT when is_instance_valid(value) and value.has_method(&"to_json"):
			return _json(value.to_json(), depth + 1, false, value._UNSIGNED if &"_UNSIGNED" in value else [])
		TYPE_DICTIONARY:
			for key: Variant in value:
				parts.append(_quote(str(key)) + ":" + _json(value[key], depth + 1, unsigned or key in unsigned_fields))
			return "{" + ",".join(parts) + "}"
		TYPE_ARRAY, TYPE_PACKED_INT32_ARRAY, TYPE_PACKED_INT64_ARRAY, TYPE_PACKED_FLOAT32_ARRAY, TYPE_PACKED_FLOAT64_ARRAY, \
		TYPE_PACKED_STRING_ARRAY:
			for item: Variant in value:
				parts.append(_json(item, depth + 1, unsigned))
			return "[" + ",".join(parts) + "]"
	if not error:
		var want := "want a generated class, a dictionary, an array, a string or a finite number"
		error = LimpetError.new(LimpetError.Code.BAD_REQUEST, "this %s cannot be sent: %s" % [type_string(typeof(value)), want])
	return ""


static func _quote(text: String) -> String:
	text = text.replace("\\", "\\\\").replace('"', '\\"')
	if _control.search(text):
		for c in range(1, 32):
			text = text.replace(char(c), "\\u%04x" % c)
	return '"' + text + '"'

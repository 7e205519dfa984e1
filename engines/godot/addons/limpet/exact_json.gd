extends RefCounted
## Parses JSON without rounding integers beyond 2^53, such as Steam IDs. Godot's parser reads all numbers as floats.

const _MARK := "limpet:digits"
const _FLOAT_DIGITS := 17

static var _long_digits := RegEx.create_from_string(r"(?<![\d.])\d{16}")
static var _long_integers := RegEx.create_from_string(r'"(?:[^"\\]++|\\.)*+"(*SKIP)(*FAIL)|(?<![\d.eE+-])-?\d{16,20}(?![\d.eE])\t?')


## A number from 2^63 to 2^64, until a generated class has said whether it is a uint64 or a float.
class Unsigned:
	var bits: int
	var rounded: float
	var is_integer: bool # otherwise it may be a float


## Parses a text, and passes the result through [param read] if that is set.
static func parse(text: String, read: Callable) -> Variant:
	var has_long := _long_digits.search(text) != null
	var value: Variant
	if has_long:
		value = _restored(JSON.parse_string(_long_integers.sub(text, '{"%s":"$0"}' % _MARK, true)))
	else:
		value = JSON.parse_string(text)
	if read:
		value = read.call(value)
	return _untyped(value) if has_long else value


static func _restored(x: Variant) -> Variant:
	if x is Dictionary and x.size() == 1 and x.get(_MARK) is String:
		return _number(x[_MARK])
	for key: Variant in _keys(x):
		x[key] = _restored(x[key])
	return x


## Returns the lowest 64 bits of a decimal integer.
static func bits_of(text: String) -> int:
	var bits := 0
	for digit in text.trim_prefix("-"):
		bits = 10 * bits + digit.to_int() # it wraps around
	return -bits if text.begins_with("-") else bits


static func _number(literal: String) -> Variant:
	var text := literal.trim_suffix("\t") # with which a room marks a wide integer
	var bits := bits_of(text)
	if str(bits) == text:
		return bits
	if String.num_uint64(bits) != text:
		return text.to_float()
	var number := Unsigned.new()
	number.bits = bits
	number.rounded = text.to_float()
	number.is_integer = text != literal or text.rstrip("0").length() > _FLOAT_DIGITS
	return number


static func _untyped(x: Variant) -> Variant:
	if x is Unsigned:
		if x.is_integer:
			return String.num_uint64(x.bits) # as in the shared state
		return x.rounded
	for key: Variant in _keys(x):
		x[key] = _untyped(x[key])
	return x


static func _keys(x: Variant) -> Array:
	if x is Array:
		return range(x.size())
	if x is Dictionary:
		return x.keys()
	var variables := []
	if x is Object and x.has_method(&"to_json"):
		for property: Dictionary in x.get_property_list():
			if property.usage & PROPERTY_USAGE_SCRIPT_VARIABLE:
				variables.append(property.name)
	return variables

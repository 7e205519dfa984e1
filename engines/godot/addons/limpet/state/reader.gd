extends RefCounted
## Reads the primitives of docs/reference/state-format.md. After an error, all reads return zero.

var failed := false

var _bytes: PackedByteArray # with two bytes after the end that end no number, so that looking ahead needs no check
var _at: int
var _end: int


func start(bytes: PackedByteArray) -> void:
	_bytes = bytes + PackedByteArray([0x80, 0x80])
	_at = 0
	_end = bytes.size()
	failed = false


func fail() -> int:
	failed = true
	_at = _end
	return 0


func byte() -> int:
	if _at >= _end:
		return fail()
	_at += 1
	return _bytes[_at - 1]


func unsigned() -> int:
	var n := 0
	if _bytes[_at] < 0x80:
		_at += 1
		return _bytes[_at - 1]
	for shift in range(0, 63, 7):
		var b := byte()
		n |= (b & 0x7f) << shift
		if b < 0x80:
			return n
	return fail()


func signed() -> int:
	var n := unsigned()
	return -(n >> 1) - 1 if n & 1 else n >> 1


func count(maximum: int) -> int:
	var n := unsigned()
	return n if n <= maximum else fail()


func take(size: int) -> PackedByteArray:
	if size > _end - _at:
		size = fail()
	_at += size
	return _bytes.slice(_at - size, _at)


func text() -> String:
	return take(unsigned()).get_string_from_utf8()


## Reads a big-endian floating-point number of 4 or 8 bytes.
func real(size: int) -> float:
	var data := take(size)
	data.reverse()
	return 0.0 if failed else data.decode_double(0) if size == 8 else data.decode_float(0)

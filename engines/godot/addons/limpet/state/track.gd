extends RefCounted
## The path of one row: the values of its smooth fields at several times.

const Form := preload("form.gd")

var options := {}
var drawn_at: float

var _form: Form
var _paths := [] # to the smooth fields: arrays of places, which end with an index in a vector
var _names := PackedStringArray()
var _times: Array[float] = []
var _points: Array[PackedFloat64Array] = []
var _numbers: PackedFloat64Array # that were read last
var _view: LimpetStruct


func _init(row: LimpetStruct, time: float) -> void:
	read(row)
	jump(time)


## Reads a row's numbers, and returns whether they differ from the end of the path.
func read(row: LimpetStruct) -> bool:
	var names := _names
	if row._form != _form:
		_form = row._form
		_paths = []
		_names = PackedStringArray()
		_collect(_form, [], "")
	_numbers = PackedFloat64Array()
	for path: Array in _paths:
		var owner: Variant = _owner(row, path)
		var value: Variant = null if owner == null else owner.at(path[-1]) if path[-1] is int else owner._read(path[-1])
		_numbers.append(value if value is float or value is int else NAN)
	if _times and names != _names: # a new build of the room has other fields
		jump(_times[-1])
	return _points.is_empty() or _numbers.to_byte_array() != _points[-1].to_byte_array()


## Makes the numbers that were read the whole path.
func jump(time: float) -> void:
	_times = [time]
	_points = [_numbers]


## Extends the path to the numbers that were read. Until [param from], the row rests.
func extend(from: float, to: float) -> void:
	if from > _times[-1]:
		_times.append(from)
		_points.append(_points[-1])
	_times.append(to)
	_points.append(_numbers)


## Replaces the path with one from where the row is at [param from], to the numbers that were read.
func turn(from: float, to: float) -> void:
	_points = [_numbers_at(from), _numbers]
	_times = [from, to]


## Drops the points that are not needed from a time on.
func forget(time: float) -> void:
	while _times.size() > 1 and _times[1] <= time:
		_times.remove_at(0)
		_points.remove_at(0)


## Returns a copy of a row with the numbers at a time.
func show(row: LimpetStruct, time: float) -> LimpetStruct:
	var numbers := _numbers_at(time)
	_view = row._copy_to(_view)
	for i in _paths.size():
		var owner: Variant = _owner(_view, _paths[i])
		var last: Variant = _paths[i][-1]
		if owner == null or is_nan(numbers[i]):
			continue
		if last is not int:
			owner._write(last, numbers[i])
		elif owner.has(last):
			owner.set_component(last, numbers[i])
	return _view


func _numbers_at(time: float) -> PackedFloat64Array:
	forget(time)
	if _times.size() == 1 or time <= _times[0]:
		return _points[0]
	var part := (time - _times[0]) / (_times[1] - _times[0])
	var angles: Dictionary = options.get("angles", {})
	var numbers := _points[1].duplicate()
	for i in numbers.size():
		var distance := _points[1][i] - _points[0][i]
		if angles.has(_names[i]):
			distance -= angles[_names[i]] * roundf(distance / angles[_names[i]])
		elif absf(distance) > options.get("teleport", INF):
			return _points[1]
		if is_finite(distance):
			numbers[i] = _points[0][i] + part * distance
	return numbers


func _collect(form: Form, path: Array, prefix: String) -> void:
	for field in form.fields:
		if field.inner().kind == Form.STRUCT:
			_collect(field.inner(), path + [field.place], prefix + field.place.property + ".")
		elif field.marks & Form.VECTOR:
			for i in 4:
				_paths.append(path + [field.place, i])
				_names.append("%s%s.%d" % [prefix, field.place.property, i])
		elif field.marks & Form.SMOOTH:
			_paths.append(path + [field.place])
			_names.append(prefix + field.place.property)


## Returns the struct or vector that holds the number at a path, or null.
static func _owner(row: LimpetStruct, path: Array) -> Variant:
	var owner: Variant = row
	for i in path.size() - 1:
		owner = owner._read(path[i]) if owner is LimpetStruct else null
	return owner

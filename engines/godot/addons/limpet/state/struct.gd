class_name LimpetStruct
extends RefCounted
## A struct in the shared state. It keeps its identity while it exists.
##
## Generated subclasses have a variable for each field. Other fields are properties with their names in JavaScript, whose
## values are null, a bool, an int, a float, a String, a PackedByteArray, a LimpetStruct or [LimpetRows]. Read one that
## may be null with [method Object.get]. Assigning to a field is meant for prediction: nothing is sent to the room.

const Form := preload("form.gd")

## The fields that the class does not declare, by name.
var extra_fields := {}

var _has := [] # the decoder's copy of each field, by slot
var _form: Form # null until the struct has been received


## Returns the declared fields: for each name in the state, the variable and the shape that form.gd describes.
func _layout() -> Dictionary:
	return {}


func _get(property: StringName) -> Variant:
	return extra_fields.get(property)


func _set(property: StringName, value: Variant) -> bool:
	if not extra_fields.has(property):
		return false
	extra_fields[property] = value
	return true


func _to_string() -> String:
	var fields := {}
	for declared: Array in _layout().values():
		fields[str(declared[0])] = get(declared[0])
	for name: String in extra_fields:
		fields[name] = extra_fields[name]
	return str(fields)


func _put(field: Form, value: Variant) -> void:
	_has[field.slot] = value
	_write(field.place, field.shown(value))


func _read(place: Form.Place) -> Variant:
	return get(place.property) if place.declared else extra_fields.get(place.property)


func _write(place: Form.Place, value: Variant) -> void:
	if not place.declared:
		extra_fields[place.property] = value
	elif value != null or place.initial is not Object: # a collection or struct that is not optional stays, empty
		set(place.property, place.initial if value == null else value)


## Copies this struct into an earlier copy, or a new one. Collections other than vectors are shared.
func _copy_to(earlier: Variant) -> LimpetStruct:
	var copy: LimpetStruct = earlier if earlier is LimpetStruct and earlier != self else get_script().new()
	copy._form = _form
	for place: Form.Place in _form.place.fields.values() if _form else []:
		var value: Variant = _read(place)
		if value is LimpetStruct or value is LimpetRows and value._is_vector:
			value = value._copy_to(copy._read(place))
		copy._write(place, value)
	return copy

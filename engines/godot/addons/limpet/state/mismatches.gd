extends RefCounted
## Compares the form of a state with the generated classes, as docs/reference/state-format.md specifies.

const Form := preload("form.gd")


## Returns the paths of the fields that a state lacks or has with another type, sorted.
static func find(root: Form.Place, parts: Array[Form]) -> PackedStringArray:
	var fields: Array[Form] = []
	for part: Form in parts:
		if part:
			fields.append_array(part.fields)
	var found := PackedStringArray()
	var blank := fields.all(func(f: Form) -> bool: return f.kind == Form.OPTIONAL and f.of.kind == Form.BOOL)
	if not blank:
		_in_fields(root, fields, "", found)
	found.sort()
	return found


static func _in_fields(place: Form.Place, fields: Array[Form], prefix: String, found: PackedStringArray) -> void:
	var by_slot: Dictionary[int, Form] = {}
	for field: Form in fields:
		by_slot[field.slot] = field
	for name: String in place.fields:
		if place.fields[name].declared:
			_in_value(by_slot.get(place.fields[name].slot), prefix + name, found)


static func _in_value(form: Form, path: String, found: PackedStringArray) -> void:
	if not form or not _fits(form):
		found.append(path)
	elif form.of:
		_in_value(form.of, path, found)
	elif form.kind == Form.STRUCT:
		_in_fields(form.place, form.fields, path + ".", found)


## Compares a value without its rows and fields.
static func _fits(form: Form) -> bool:
	var shape: Variant = form.place.shape
	if shape == null or form.kind == Form.OPTIONAL:
		return true
	if shape is Script:
		return form.kind == Form.STRUCT
	if shape is Array:
		return form.kind in [Form.LIST, Form.KEYED] if shape[1] == null else (form.kind == Form.MAP and _fits(form.key))
	match form.kind:
		Form.BOOL:
			return shape == TYPE_BOOL
		Form.NUMBER when form.per == 1:
			return shape in [TYPE_INT, TYPE_FLOAT]
		Form.NUMBER, Form.FLOAT, Form.SINGLE:
			return shape == TYPE_FLOAT
		Form.TEXT:
			return shape in [TYPE_INT, TYPE_FLOAT] if form.marks & Form.WIDE_TEXTS else shape == TYPE_STRING
	return form.kind == Form.BYTES and shape == TYPE_PACKED_BYTE_ARRAY

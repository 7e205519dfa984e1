extends RefCounted
## How a value of the shared state is encoded.

const Form := preload("form.gd")
const Reader := preload("reader.gd")

enum { BOOL = 1, NUMBER, FLOAT, SINGLE, TEXT, BYTES, OPTIONAL, STRUCT, LIST, KEYED, MAP }
enum { SMOOTH = 1, APPLIED = 2, KEY = 4, VECTOR = 8, WIDE_INNER_KEYS = 32, WIDE_KEYS = 64, WIDE_TEXTS = 128 } # marks

const _MAX_DEPTH := 100
const _MAX_SELECTIONS := 256


## A path in the shared state. It gives each field a slot by its name, so that objects outlive changes of their form, and
## a game works with rooms that have more or fewer fields than its generated classes.
class Place:
	## What the game expects: a Variant.Type, a subclass of LimpetStruct, an array of a subclass of LimpetRows and the
	## shapes of its keys and rows, or null.
	var shape: Variant
	var fields: Dictionary[String, Place] = {}
	var key: Place
	var row: Place
	# Of a field.
	var slot: int
	var property: StringName
	var declared := false
	var initial: Variant

	func _init(p_shape: Variant) -> void:
		shape = p_shape
		if shape is Array:
			key = Place.new(shape[1])
			row = Place.new(shape[2])
		elif shape is Script:
			var sample: RefCounted = shape.new()
			var layout: Dictionary = sample._layout()
			for name: String in layout:
				var place := _add(name, layout[name][0], layout[name][1])
				place.declared = true
				place.initial = sample.get(place.property)

	func field(name: String) -> Place:
		return fields[name] if fields.has(name) else _add(name, name, null)

	func _add(name: String, p_property: StringName, p_shape: Variant) -> Place:
		var place := Place.new(p_shape)
		place.slot = fields.size()
		place.property = p_property
		fields[name] = place
		return place


## The fields of a struct that have changed.
class Selection:
	var fields: Array[Form] = []
	var numbers: PackedInt32Array # their slots, if all are numbers that can be assigned directly


var kind: int
var place: Place
var marks: int # of the enclosing field
var per := 1 # steps per unit
var wide := false # a text that holds an integer
var of: Form
var key: Form # of a map, or the field that is the key of a list's rows
var fields: Array[Form] = []
var slot: int # of a field
var selections := {} # by bitmap
# Of the fields in Selection.numbers, by slot.
var properties: Array[StringName] = []
var divisors := [] # per as a float, or the integer 1


func _init(reader: Reader, p_place: Place, p_marks: int = 0, depth: int = 0) -> void:
	kind = reader.byte()
	place = p_place
	marks = p_marks
	slot = place.slot
	if kind < BOOL or kind > MAP or depth > _MAX_DEPTH:
		reader.fail()
		return
	if kind >= LIST and not place.row:
		place.key = Place.new(null)
		place.row = Place.new(null)
	_read_details(reader, depth + 1)


## Returns the form without an optional around it.
func inner() -> Form:
	return of if kind == OPTIONAL else self


## Returns what the game sees of the decoder's copy of a value.
func shown(x: Variant) -> Variant:
	var f := inner()
	if x != null and f.kind == NUMBER and f.per != 1:
		return x / float(f.per)
	return x.duplicate() if x is PackedByteArray else x


## Returns the fields that a bitmap selects.
func select(bitmap: PackedByteArray, reader: Reader) -> Selection:
	var selection := Selection.new()
	if reader.failed or fields.size() % 8 and bitmap[-1] >> fields.size() % 8:
		reader.fail()
		return selection
	for i in fields.size():
		if bitmap[i >> 3] >> (i & 7) & 1:
			selection.fields.append(fields[i])
	properties.resize(place.fields.size())
	divisors.resize(place.fields.size())
	for field in selection.fields:
		if field.kind != NUMBER or place.shape is Script and not field.place.shape in [TYPE_INT, TYPE_FLOAT]:
			selection.numbers.clear()
			break
		selection.numbers.append(field.slot)
		properties[field.slot] = field.place.property
		divisors[field.slot] = 1 as Variant if field.per == 1 else float(field.per)
	if selections.size() < _MAX_SELECTIONS:
		selections[bitmap] = selection
	return selection


func _read_details(reader: Reader, depth: int) -> void:
	match kind:
		NUMBER:
			per = reader.unsigned()
			if per == 0:
				reader.fail()
		TEXT:
			wide = marks & WIDE_TEXTS or place.shape is int and place.shape == TYPE_INT
		OPTIONAL:
			of = Form.new(reader, place, marks, depth)
		MAP:
			key = Form.new(reader, place.key, WIDE_TEXTS if marks & WIDE_KEYS else 0, depth)
			of = Form.new(reader, place.row, marks & WIDE_TEXTS | (WIDE_KEYS if marks & WIDE_INNER_KEYS else 0), depth)
		LIST, KEYED:
			of = Form.new(reader, place.row, marks & ~VECTOR, depth)
			for field in of.inner().fields:
				key = field if field.marks & KEY and not key else key
			if kind == KEYED and (not key or of.kind != STRUCT):
				reader.fail()
		STRUCT:
			for i in reader.count(0xffff):
				if not reader.failed:
					fields.append(Form.new(reader, place.field(reader.text()), reader.byte(), depth))

extends "reader.gd"
## Applies states to a game's objects, in place. The functions that read a value take and return the decoder's copy of
## it, which for a number is in steps, and which the game cannot change.

const Form := preload("form.gd")
const Row := LimpetRows.Row

enum { GONE, CHANGED, AGAIN, NEW } # what has happened to a row

const _MAX_ROWS := 1 << 20

var _root: LimpetStruct
var _place: Form.Place
var _parts: Array[Form] = [null, null] # public and private
var _events := [] # three items for each: the collection, what has happened, and the row
var _changes: int # counts values that differ from before
var _budget: int # of rows, so that a small state cannot exhaust the memory


func _init(root: LimpetStruct) -> void:
	_root = root
	_place = Form.Place.new(root.get_script())


## Returns false if the state is invalid. Only a whole one is accepted then.
func apply(state: PackedByteArray) -> bool:
	var broken := failed
	var has_private := false
	_bytes = state
	_at = 0
	_end = state.size()
	_budget = _MAX_ROWS + _end
	failed = false
	while _at < _end:
		var flags := byte()
		var part := flags >> 1
		if flags > 3 or flags & 1 == 0 and (broken or not _parts[part]):
			fail()
		elif flags & 1 == 0:
			_fields(_root, _bitmap(_parts[part]))
		else:
			var form := Form.new(self, _place)
			if failed or form.kind != Form.STRUCT:
				fail()
				break
			_parts[part] = form
			if part == 0 and not has_private:
				_parts[1] = null
			has_private = part == 1
			broken = false
			_struct(form, _root, _parts[1 - part])
	failed = failed or broken
	return not failed


## Empties the state.
func clear() -> void:
	apply(PackedByteArray([1, Form.STRUCT, 0]))


## Emits the signals of the maps and lists that have changed.
func announce() -> void:
	var events := _events
	_events = []
	for i in range(0, events.size(), 3):
		var rows: LimpetRows = events[i]
		var row: Row = events[i + 2]
		var key: Variant = row.key if rows._is_map else row.index
		if events[i + 1] == CHANGED:
			rows.changed.emit(key, row.value)
		elif events[i + 1] == NEW:
			row.announced = true
			rows.added.emit(key, row.value)
		else:
			rows.removed.emit(key, row.value)


func _report(rows: LimpetRows, what: int, row: Row) -> void:
	_changes += 1
	_events.append_array([rows, what, row])


## Returns what the game sees of a value.
static func _shown(f: Form, x: Variant) -> Variant:
	f = f.inner()
	if x != null and f.kind == Form.NUMBER and f.per != 1:
		return x / float(f.per)
	return x.duplicate() if x is PackedByteArray else x


## Reads a value, and reuses the objects of the previous one.
func _whole(f: Form, had: Variant) -> Variant:
	var x: Variant
	match f.kind:
		Form.BOOL:
			x = byte() == 1
		Form.NUMBER:
			x = signed()
		Form.FLOAT, Form.SINGLE:
			x = real(8 if f.kind == Form.FLOAT else 4)
		Form.TEXT:
			x = text()
			if f.wide and str(_integer(x)) == x: # beyond 2^63 it stays a text
				x = _integer(x)
		Form.BYTES:
			x = take(unsigned())
		Form.OPTIONAL:
			return _optional(f, had)
		Form.STRUCT:
			x = had if had is LimpetStruct else f.place.shape.new() if f.place.shape is Script else LimpetStruct.new()
			_struct(f, x, null)
		_:
			var fits: bool = had is LimpetRows and (had._kind == 0 or had._is_map == (f.kind == Form.MAP))
			x = had if fits else f.place.shape[0].new() if f.place.shape is Array else LimpetRows.new()
			_whole_rows(f, x)
	if not (is_same(x, had) or x is PackedByteArray and had is PackedByteArray and x == had):
		_changes += 1
		_vacate(had)
	return x


static func _integer(digits: String) -> int:
	var fits := digits.trim_prefix("-").length() < 19 or digits.trim_prefix("-").length() == 19 and digits.trim_prefix("-") <= "9223372036854775807"
	return digits.to_int() if fits else 0


func _delta(f: Form, x: Variant) -> Variant:
	match f.kind:
		Form.NUMBER:
			return x + signed()
		Form.BYTES:
			return _runs(x)
		Form.STRUCT:
			_fields(x, _bitmap(f))
		Form.LIST, Form.KEYED, Form.MAP:
			var from := count(x._items.size() + 1) if f.kind == Form.LIST else 0
			if from > 0:
				_splice(f, x, from - 1, count(x._items.size() - from + 1))
			_rows(f, x, [])
		_:
			return _whole(f, x)
	return x


func _optional(f: Form, x: Variant) -> Variant:
	match byte():
		0:
			_vacate(x)
			return null
		1:
			return _whole(f.of, x)
		2 when x != null:
			return _delta(f.of, x)
	fail()
	return x


## Empties the objects of a value that is removed, because the game may hold them.
func _vacate(x: Variant) -> void:
	if x is LimpetRows:
		for row: Row in x._all():
			_report(x, GONE, row)
		for part: Variant in [x._items, x._by_key, x._by_number, x._order]:
			part.clear()
	elif x is LimpetStruct:
		for inner: Variant in x._has:
			_vacate(inner)
	elif x != null:
		_changes += 1


## [param other] is the form of the struct's other part, whose fields stay.
func _struct(f: Form, x: LimpetStruct, other: Form) -> void:
	x._has.resize(f.place.fields.size())
	x._form = f
	for field in f.fields:
		_put(x, field, _whole(field, _had(x, field)))
	if f.fields.size() == f.place.fields.size():
		return
	var kept: Array = (f.fields + other.fields if other else f.fields).map(func(field: Form) -> int: return field.slot)
	for place: Form.Place in f.place.fields.values():
		if not place.slot in kept:
			_vacate(x._has[place.slot])
			x._has[place.slot] = null
			x._write(place, null)
			x.extra_fields.erase(place.property)


## Returns a field's previous value, or else the empty object that the generated class has there.
static func _had(x: LimpetStruct, field: Form) -> Variant:
	var had: Variant = x._has[field.slot]
	return x.get(field.place.property) if had is not Object and field.place.initial is Object else had


static func _put(x: LimpetStruct, field: Form, value: Variant) -> void:
	x._has[field.slot] = value
	x._write(field.place, _shown(field, value))


## Reads which fields of a struct have changed.
func _bitmap(f: Form) -> Array[Form]:
	var changed: Array[Form] = []
	for first in range(0, f.fields.size(), 8):
		var bits := byte()
		var i := first
		while bits:
			if i >= f.fields.size():
				fail()
				return []
			if bits & 1:
				changed.append(f.fields[i])
			bits >>= 1
			i += 1
	return changed


func _fields(x: LimpetStruct, changed: Array[Form]) -> void:
	for field in changed:
		if field.kind == Form.NUMBER:
			_put(x, field, x._has[field.slot] + signed())
		else:
			_put(x, field, _delta(field, _had(x, field)))


## Reads the rows after number i for as long as they have the same changed fields, if those are all numbers, and returns
## the last row's number. Most of a large state is such rows, so this loop avoids calls and lookups.
func _run_of_rows(rows: LimpetRows, numbered: Array[Row], i: int, changed: Array[Form]) -> int:
	var slots := PackedInt32Array()
	var pers := PackedFloat64Array()
	var properties: Array[StringName] = []
	for field in changed:
		if field.kind != Form.NUMBER:
			return i
		slots.append(field.slot)
		pers.append(field.per)
		properties.append(field.place.property)
	var declared := changed.all(func(field: Form) -> bool: return field.place.declared)
	if not declared and changed.any(func(field: Form) -> bool: return field.place.declared):
		return i
	var listens := rows.changed.has_connections()
	var bytes := _bytes
	var at := _at
	var fields := slots.size()
	var size := numbered.size()
	var last := _end - 9 * fields - 1 # from here on, a row of the longest numbers would be truncated
	while at < last:
		var head := bytes[at]
		if head & 0x83 != AGAIN or head < 4 or i + (head >> 2) >= size:
			break
		var row := numbered[i + (head >> 2)]
		if row == null:
			break
		i += head >> 2
		at += 1
		var x: Object = row.has
		var has: Array = x._has
		for j in fields:
			var n := bytes[at]
			at += 1
			if n >= 0x80:
				if bytes[at] < 0x80:
					n = n - 0x80 | bytes[at] << 7
					at += 1
				else:
					_at = at - 1
					n = unsigned()
					at = _at
					if failed:
						return i
			var steps: int = has[slots[j]]
			steps += n >> 1 ^ -(n & 1)
			has[slots[j]] = steps
			var per := pers[j]
			if not declared:
				x.extra_fields[properties[j]] = steps as Variant if per == 1.0 else steps / per
			elif per == 1.0:
				x.set(properties[j], steps)
			else:
				x.set(properties[j], steps / per)
		if listens:
			_report(rows, CHANGED, row)
	_at = at
	return i


func _runs(was: PackedByteArray) -> PackedByteArray:
	var data := was.duplicate()
	data.resize(count(was.size() + _end))
	var to := 0
	while not failed:
		to += count(data.size() - to)
		var run := take(count(data.size() - to))
		if run.is_empty():
			break
		for b in run:
			data[to] = b
			to += 1
	return data


func _whole_rows(f: Form, rows: LimpetRows) -> void:
	if rows._kind != f.kind: # a list is plain while its keys repeat, and its rows outlive that
		rows._by_key.clear()
		for row: Row in rows._items if f.kind == Form.KEYED else []:
			row.key = _key_in(f, row)
			if rows._by_key.get_or_add(row.key, row) != row:
				_report(rows, GONE, row)
	rows._kind = f.kind
	rows._is_map = f.kind == Form.MAP
	rows._is_vector = f.kind == Form.LIST and f.marks & Form.VECTOR
	rows._by_number.clear()
	rows._order.clear()
	if f.kind == Form.LIST:
		_splice(f, rows, 0, rows._items.size())
		return
	var loose := rows._by_key.values()
	for row: Row in loose:
		row.number = -1
	_rows(f, rows, loose)


## Returns the key of a list's row, or null if the row is null.
static func _key_in(f: Form, row: Row) -> Variant:
	return row.has._has[f.key.slot] if row.has is LimpetStruct and f.key.slot < row.has._has.size() else null


## Replaces rows of a plain list. A new row reuses the removed one with its key or, without keys, its index.
func _splice(f: Form, rows: LimpetRows, from: int, size: int) -> void:
	var gone := rows._items.slice(from, from + size)
	var come: Array[Row] = []
	var by_key := {}
	var reports := []
	for row: Row in gone:
		row.number = -1
		if f.key:
			by_key.get_or_add(_key_in(f, row), []).append(row)
	for i in count(_MAX_ROWS):
		if failed:
			break
		var start := _at
		var old: Row = gone[i] if not f.key and i < size else null
		var row := old if old else _new_row(f)
		if f.key:
			old = by_key.get(_key_in(f, row), []).pop_front()
		if not old:
			reports.append([NEW, row])
		elif _reread(f, old, start):
			reports.append([CHANGED, old])
		come.append(old if old else row)
		come[-1].number = 0
	for row: Row in gone:
		if row.number < 0:
			_report(rows, GONE, row)
	for report: Array in reports:
		_report(rows, report[0], report[1])
	_arrange(rows, rows._items.slice(0, from) + come + rows._items.slice(from + size))


func _arrange(rows: LimpetRows, items: Array) -> void:
	if items != rows._items:
		_changes += 1
	rows._items.assign(items)
	for i in items.size():
		rows._items[i].index = i


## Reads a value into a new row, which may only serve to learn its key.
func _new_row(f: Form) -> Row:
	var row := Row.new()
	var before := _changes
	_budget -= 1
	if _budget < 0:
		fail()
	_reread(f, row, _at)
	_changes = before
	return row


## Reads the value at an offset into a row, and returns whether that has changed it.
func _reread(f: Form, row: Row, start: int) -> bool:
	var before := _changes
	if not failed:
		_at = start
	row.has = _whole(f.of, row.has)
	row.value = _shown(f.of, row.has)
	return _changes != before


## Reads a block of rows. Loose rows have lost their number, and are removed unless they get another.
func _rows(f: Form, rows: LimpetRows, loose: Array) -> void:
	var numbered := rows._items if f.kind == Form.LIST else rows._by_number
	var renumbered := not loose.is_empty()
	var of_structs := f.of.kind == Form.STRUCT
	var changed: Array[Form] = []
	var has_bitmap := false
	var i := -1
	while true:
		var head := unsigned()
		if head == 0:
			break
		i += head >> 2
		var what := head & 3
		var row: Row = numbered[i] if head >= 4 and i < numbered.size() else null
		if row and (what == AGAIN and has_bitmap or what == CHANGED):
			if not of_structs:
				row.has = _delta(f.of, row.has)
				row.value = _shown(f.of, row.has)
			else:
				if what == CHANGED:
					changed = _bitmap(f.of)
					has_bitmap = true
				_fields(row.has, changed)
			if rows.changed.has_connections():
				_report(rows, CHANGED, row)
			if of_structs and _at < _end and _bytes[_at] & 3 == AGAIN:
				i = _run_of_rows(rows, numbered, i, changed)
		elif f.kind != Form.LIST and head >= 4 and i < 2 * _MAX_ROWS and (what == NEW or what == GONE and row):
			if row and row.number == i: # otherwise its key has moved to a lower number
				row.number = -1
				loose.append(row)
			numbered.resize(maxi(numbered.size(), i + 1))
			numbered[i] = _insert(f, rows, i) if what == NEW else null
			renumbered = true
		else:
			fail()
	for row: Row in loose:
		if row.number < 0 and rows._by_key.erase(row.key):
			_report(rows, GONE, row)
	if f.kind == Form.KEYED:
		_reorder(rows, renumbered)


func _insert(f: Form, rows: LimpetRows, number: int) -> Row:
	var before := _changes
	var key: Variant = _shown(f.key, _whole(f.key, null)) if f.kind == Form.MAP else null
	_changes = before
	var start := _at
	var fresh := _new_row(f) if f.kind == Form.KEYED else null
	if fresh:
		key = _key_in(f, fresh)
	var row: Row = rows._by_key.get(key)
	if not row:
		row = fresh if fresh else _new_row(f)
		rows._by_key[key] = row
		_report(rows, NEW, row)
	elif _reread(f, row, start):
		_report(rows, CHANGED, row)
	row.key = key
	row.number = number
	return row


func _reorder(rows: LimpetRows, renumbered: bool) -> void:
	var from := count(rows._order.size())
	var gone := count(rows._order.size() - from)
	var inserted: Array[int] = []
	for i in count(mini(_MAX_ROWS, _end - _at)):
		inserted.append(unsigned())
	if failed or gone == 0 and inserted.is_empty() and not renumbered:
		return
	rows._order.assign(rows._order.slice(0, from) + inserted + rows._order.slice(from + gone))
	var items: Array[Row] = []
	for number in rows._order:
		if number >= rows._by_number.size() or not rows._by_number[number]:
			fail()
			return
		items.append(rows._by_number[number])
	_arrange(rows, items)

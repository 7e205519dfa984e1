extends "reader.gd"
## Applies states to a game's objects, in place. The functions that read a value take and return the decoder's copy of
## it, which for a number is in steps, and which the game cannot change.

const _ExactJson := preload("../exact_json.gd")
const Form := preload("form.gd")
const ListMatcher := preload("list_matcher.gd")
const Mismatches := preload("mismatches.gd")
const Row := LimpetRows.Row

enum { GONE, CHANGED, AGAIN, NEW } # what has happened to a row

const _MAX_ROWS := 1 << 20
const _MOVE := 1 # a header that belongs to no row
const _NEXT_AGAIN := 1 << 2 | AGAIN # the next row has the same changed fields

var mismatched := PackedStringArray() # as of the last whole state
var diverged := false # the next state does not continue this one, so a key may name another row there

var _root: LimpetStruct
var _place: Form.Place
var _parts: Array[Form] = [null, null] # public and private
var _events: Array[Array] = [] # each has a collection, one of its signals, and rows
var _changes: int # counts values that differ from before
var _budget: int # of rows, so that a small state cannot exhaust the memory


func _init(root: LimpetStruct) -> void:
	_root = root
	_place = Form.Place.new(root.get_script())


## Returns false if the state is invalid. Only a whole one is accepted then.
func apply(state: PackedByteArray) -> bool:
	var broken := failed
	var has_private := false
	var has_form := false
	start(state)
	_budget = _MAX_ROWS + _end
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
			has_form = true
			broken = false
			_struct(form, _root, _parts[1 - part])
	failed = failed or broken
	diverged = false
	if has_form and not failed:
		mismatched = Mismatches.find(_place, _parts)
	return not failed


## Empties the state.
func clear() -> void:
	apply(PackedByteArray([1, Form.STRUCT, 0]))


## Emits the signals of the maps and lists that have changed.
func announce() -> void:
	var events := _events
	_events = []
	for event in events:
		var rows: LimpetRows = event[0]
		var is_map := rows._is_map
		var what: Signal = event[1]
		var is_new: bool = what == rows.added
		var is_gone: bool = what == rows.removed
		for row: Row in event[2]:
			var key: Variant = row.key if is_map else row.index
			if is_new:
				if row.added_at >= 0:
					key = row.added_at
					row.added_at = -1
				rows._announce(row)
			elif is_gone:
				rows._retire(row)
			what.emit(key, row.value)


## Defers a signal of a collection for some of its rows.
func _report(what: Signal, rows: Array) -> void:
	_changes += rows.size()
	_events.append([what.get_object(), what, rows])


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
			if f.wide:
				x = _integer(x, f.place.shape is int and f.place.shape == TYPE_INT)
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


## Converts a wide text. Beyond 2^63 it stays a text, unless the game expects an int, which then gets the bits of the uint64.
static func _integer(digits: String, expects_int: bool) -> Variant:
	var bits := _ExactJson.bits_of(digits)
	if str(bits) == digits or expects_int and String.num_uint64(bits) == digits:
		return bits
	return digits


func _delta(f: Form, x: Variant) -> Variant:
	match f.kind:
		Form.NUMBER:
			return x + signed()
		Form.BYTES:
			return _runs(x)
		Form.STRUCT:
			_fields(x, _bitmap(f))
		Form.LIST:
			_plain_list(f, x, false)
		Form.KEYED, Form.MAP:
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
		_report(x.removed, x._all().duplicate())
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
		x._put(field, _whole(field, _had(x, field)))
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
	return x.get(field.place.property) if field.inner().kind >= Form.STRUCT and had is not Object and field.place.initial is Object else had


## Reads which fields of a struct have changed.
func _bitmap(f: Form) -> Form.Selection:
	var bitmap := take((f.fields.size() + 7) >> 3)
	var selection: Form.Selection = f.selections.get(bitmap)
	return selection if selection else f.select(bitmap, self)


func _fields(x: LimpetStruct, changed: Form.Selection) -> void:
	for field in changed.fields:
		x._put(field, _delta(field, _had(x, field)))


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
				_report(rows.removed, [row])
	rows._kind = f.kind
	rows._is_map = f.kind == Form.MAP
	rows._is_vector = f.kind == Form.LIST and f.marks & Form.VECTOR
	rows._by_number.clear()
	rows._order.clear()
	if f.kind == Form.LIST:
		_plain_list(f, rows, true)
		return
	var loose := rows._by_key.values()
	for row: Row in loose:
		row.number = -1
	_rows(f, rows, loose)


## Returns the key of a list's row, or null if the row is null.
static func _key_in(f: Form, row: Row) -> Variant:
	return row.has._has[f.key.slot] if row.has is LimpetStruct and f.key.slot < row.has._has.size() else null


## Reads a plain list or its delta, which addresses rows by index. If the game wants to know which rows without keys come
## and go, the bytes are first applied to a preview, which shows where each row moves.
func _plain_list(f: Form, rows: LimpetRows, whole: bool) -> void:
	var by_contents := not rows._is_vector and not f.key and rows._is_watched()
	if whole or not by_contents:
		rows._preview = null
	var sources := _look_ahead(f, rows, whole) if by_contents and not failed else PackedInt32Array()
	if sources:
		_rearrange(f, rows, sources, whole)
	else:
		_by_index(f, rows, whole)


func _by_index(f: Form, rows: LimpetRows, whole: bool) -> void:
	if whole:
		_splice(f, rows, 0, rows._items.size())
		return
	var from := count(rows._items.size() + 1)
	if from > 0:
		_splice(f, rows, from - 1, count(rows._items.size() - from + 1))
	_rows(f, rows, [])


## Updates a list's preview without consuming the bytes, and matches the rows.
func _look_ahead(f: Form, rows: LimpetRows, whole: bool) -> PackedInt32Array:
	var before := {at = _at, changes = _changes, budget = _budget, events = _events.size()}
	if not rows._preview:
		rows._preview = _stand_in(f, rows, [], whole)
	_by_index(f, rows._preview, whole)
	if failed:
		return []
	_at = before.at
	_changes = before.changes
	_budget = before.budget
	_events.resize(before.events)
	return ListMatcher.sources_of(rows._items, rows._preview._items, rows._replaces())


## Returns a list without connections that has the rows which keep their places, and substitutes for the others.
static func _stand_in(f: Form, rows: LimpetRows, sources: PackedInt32Array, whole: bool) -> LimpetRows:
	var list := LimpetRows.new()
	for i in rows._items.size():
		if i < sources.size() and sources[i] == i:
			list._items.append(rows._items[i])
		else:
			list._items.append(Row.new() if whole else ListMatcher.copy_row(f.of, rows._items[i]))
	return list


## Reads a list so that the rows which move or leave keep their values.
func _rearrange(f: Form, rows: LimpetRows, sources: PackedInt32Array, whole: bool) -> void:
	var was := rows._items
	var differs: Array[bool] = []
	for i in sources.size():
		differs.append(i >= was.size() or not ListMatcher.same(was[i].has, rows._preview._items[i].has))
	var next := _stand_in(f, rows, sources, whole)
	var earlier := _events
	_events = []
	_by_index(f, next, whole)
	earlier.append_array(_events.filter(func(event: Array) -> bool: return event[0] != next)) # those within rows
	_events = earlier
	if failed:
		return
	var gone := {}
	for row in was:
		gone[row] = true
	var added: Array[Row] = []
	for i in sources.size():
		if sources[i] >= 0 and sources[i] != i:
			ListMatcher.take_place(was[sources[i]].has, next._items[i].has)
			next._items[i] = was[sources[i]]
		var row := next._items[i]
		if not gone.erase(row):
			row.announced = false
			added.append(row)
			differs[i] = false
	var old_size := was.size()
	_arrange(rows, next._items)
	if rows._counts_places == null:
		rows._counts_places = rows.changed.has_connections()
	if rows._counts_places and rows.changed.has_connections() and rows._trackers.is_empty():
		_assign_places(old_size, gone.keys(), added, differs)
	_report(rows.removed, gone.keys())
	_report(rows.added, added)
	_report(rows.changed, rows._items.filter(func(row: Row) -> bool: return differs[row.index]))


## Chooses the indexes of signals so that a game can keep a node for each index: a row is only added at a free index, and
## afterwards exactly the list's indexes are taken. [param differs] has an entry for each of those.
static func _assign_places(old_size: int, removed: Array, added: Array[Row], differs: Array[bool]) -> void:
	var freed := range(old_size - 1, differs.size() - 1, -1)
	# The last new rows open the indexes by which the list grows. Each of the others takes the place of a removed row.
	for from_end in range(1, added.size() + 1):
		var row := added[-from_end]
		var place := differs.size() - from_end
		if place < old_size:
			freed.append(row.index)
		elif place != row.index:
			row.added_at = place
			differs[row.index] = true
	for i in removed.size():
		removed[i].index = freed[i]


## Returns whether a row of a list has only its key in common with the previous one.
func _takes_key(rows: LimpetRows, old: Row, row: Row) -> bool:
	return diverged and rows._replaces() and ListMatcher.is_another(old.has, row.has)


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
		var offset := _at
		var old: Row = gone[i] if not f.key and i < size else null
		var row := old if old else _new_row(f)
		if f.key:
			old = by_key.get(_key_in(f, row), []).pop_front()
		if old and _takes_key(rows, old, row):
			old = null
		if not old:
			reports.append([rows.added, [row]])
		elif _reread(f, old, offset):
			reports.append([rows.changed, [old]])
		come.append(old if old else row)
		come[-1].number = 0
	_report(rows.removed, gone.filter(func(row: Row) -> bool: return row.number < 0))
	for report: Array in reports:
		_report(report[0], report[1])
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
func _reread(f: Form, row: Row, offset: int) -> bool:
	var before := _changes
	if not failed:
		_at = offset
	row.has = _whole(f.of, row.has)
	row.value = f.of.shown(row.has)
	return _changes != before


## Reads a block of rows. Loose rows have lost their number, and are removed unless they get another.[br]
## Most of a large state is rows in which only numbers change. A call costs as much as reading a number, so they make none.
func _rows(f: Form, rows: LimpetRows, loose: Array) -> void:
	var numbered := rows._items if f.kind == Form.LIST else rows._by_number
	var size := numbered.size()
	var renumbered := not loose.is_empty()
	var listens := rows.changed.has_connections()
	var of := f.of
	var divisors := of.divisors
	var properties := of.properties
	var untyped := of.place.shape is not Script
	var changed: Form.Selection
	var numbers: PackedInt32Array
	var only_numbers := false
	var i := -1
	var head: int
	var n: int
	var row: Row
	var target: Variant
	var has: Array
	while true:
		head = _bytes[_at]
		if head < 0x80:
			_at += 1
		else:
			head = unsigned()
		if head < 4:
			if head == _MOVE and f.kind == Form.LIST:
				_move(f, rows)
				continue
			if head == _MOVE and f.kind == Form.KEYED:
				renumbered = _splice_order(rows) or renumbered
				continue
			if head != 0:
				fail()
			break
		i += head >> 2
		row = numbered[i] if i < size else null
		if head & 3 != AGAIN:
			if head & 3 != CHANGED:
				_renumber(f, rows, i, head & 3, loose)
				size = numbered.size()
				renumbered = true
				continue
			if of.kind == Form.STRUCT:
				changed = _bitmap(of)
				numbers = changed.numbers
				only_numbers = not numbers.is_empty()
		var first := i
		while row and only_numbers:
			target = row.has
			has = target._has
			if untyped:
				target = target.extra_fields
			for slot in numbers:
				n = _bytes[_at]
				_at += 1
				if n >= 0x80:
					if _bytes[_at] < 0x80:
						n += (_bytes[_at] - 1) << 7
						_at += 1
					else:
						_at -= 1
						n = unsigned()
				n = has[slot] + (n >> 1 ^ -(n & 1))
				has[slot] = n
				target[properties[slot]] = n / divisors[slot]
			if _bytes[_at] != _NEXT_AGAIN:
				break
			_at += 1
			i += 1
			row = numbered[i] if i < size else null
		if not row or not changed and head & 3 == AGAIN:
			fail()
			break
		if not changed:
			row.has = _delta(of, row.has)
			row.value = of.shown(row.has)
		elif not only_numbers:
			_fields(row.has, changed)
		if listens:
			_report(rows.changed, numbered.slice(first, i + 1))
	for gone: Row in loose:
		if gone.number < 0 and rows._by_key.erase(gone.key):
			_report(rows.removed, [gone])
	if f.kind == Form.KEYED:
		_reorder(rows, renumbered)


## Reads a move in a list without keys. Its rows stay where they are, and take the values of others.
func _move(f: Form, rows: LimpetRows) -> void:
	var items := rows._items
	var n := count(items.size())
	var from := count(items.size() - n)
	var to := count(items.size() - n)
	var listens := rows.changed.has_connections()
	var changed: Array[Row] = []
	for i: int in range(n - 1, -1, -1) if to > from else range(n):
		var row := items[to + i]
		var source: Variant = items[from + i].has
		if listens and not ListMatcher.same(row.has, source):
			changed.append(row)
		row.has = _assign(f.of.inner(), row.has, source)
		row.value = f.of.shown(row.has)
	_report(rows.changed, changed)


## Returns a copy of a value without lists or maps, which reuses the objects of another.
func _assign(f: Form, had: Variant, source: Variant) -> Variant:
	if source is LimpetRows:
		fail()
		return had
	if source is not LimpetStruct:
		return source
	var x: LimpetStruct = had if had is LimpetStruct else source.get_script().new()
	x._form = f
	x._has.resize(source._has.size())
	for field in f.fields:
		x._put(field, _assign(field.inner(), _had(x, field), source._has[field.slot]))
	return x


## Frees the number i of a map or a keyed list, and reads the row that gets it if that is new.
func _renumber(f: Form, rows: LimpetRows, i: int, what: int, loose: Array) -> void:
	var numbered := rows._by_number
	var row: Row = numbered[i] if i < numbered.size() else null
	if f.kind == Form.LIST or i >= 2 * _MAX_ROWS or what == GONE and not row:
		fail()
		return
	if row and row.number == i: # otherwise its key has moved to a lower number
		row.number = -1
		loose.append(row)
	numbered.resize(maxi(numbered.size(), i + 1))
	numbered[i] = _insert(f, rows, i) if what == NEW else null


func _insert(f: Form, rows: LimpetRows, number: int) -> Row:
	var before := _changes
	var key: Variant = f.key.shown(_whole(f.key, null)) if f.kind == Form.MAP else null
	_changes = before
	var offset := _at
	var fresh := _new_row(f) if f.kind == Form.KEYED else null
	if fresh:
		key = _key_in(f, fresh)
	var row: Row = rows._by_key.get(key)
	if row and fresh and _takes_key(rows, row, fresh):
		row.number = number # it is no longer loose
		_report(rows.removed, [row])
		row = null
	if not row:
		row = fresh if fresh else _new_row(f)
		rows._by_key[key] = row
		_report(rows.added, [row])
	elif _reread(f, row, offset):
		_report(rows.changed, [row])
	row.key = key
	row.number = number
	return row


## Reads a splice of a keyed list's order, and returns whether it has any rows.
func _splice_order(rows: LimpetRows) -> bool:
	var from := count(rows._order.size())
	var gone := count(rows._order.size() - from)
	var inserted: Array[int] = []
	for i in count(mini(_MAX_ROWS, _end - _at)):
		inserted.append(unsigned())
	if failed or gone == 0 and inserted.is_empty():
		return false
	rows._order.assign(rows._order.slice(0, from) + inserted + rows._order.slice(from + gone))
	return true


func _reorder(rows: LimpetRows, renumbered: bool) -> void:
	if not _splice_order(rows) and not renumbered or failed:
		return
	var items: Array[Row] = []
	for number in rows._order:
		if number >= rows._by_number.size() or not rows._by_number[number]:
			fail()
			return
		items.append(rows._by_number[number])
	_arrange(rows, items)

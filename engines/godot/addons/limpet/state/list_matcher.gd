extends RefCounted
## Recognizes the rows of a list without keys by their contents, as docs/reference/state-format.md specifies. Values are
## the decoder's copies.

const Form := preload("form.gd")
const Row := LimpetRows.Row

const _MAX_SCROLL := 256 # rows; bounds the search


## Returns each next row's previous index, which is -1 for a new row, or nothing if all rows keep their places. With
## [param replaces], a row that [method is_another] is new, and not changed.
static func sources_of(was: Array[Row], next: Array[Row], replaces: bool) -> PackedInt32Array:
	var sources := PackedInt32Array()
	var common := mini(was.size(), next.size())
	var prefix := common
	var changed := next.size() - common
	var replaced := {} # by index
	for i in common:
		if same(was[i].has, next[i].has):
			continue
		prefix = mini(prefix, i)
		changed += 1
		if replaces and is_another(was[i].has, next[i].has):
			replaced[i] = true
	if prefix == common:
		return sources
	var scroll := _scroll(was, next, changed)
	var shrunk := was.size() - next.size()
	var suffix := 0
	while shrunk != 0 and prefix + suffix < common and same(was[-1 - suffix].has, next[-1 - suffix].has):
		suffix += 1
	if scroll == 0 and suffix == 0 and replaced.is_empty():
		return sources
	for i in next.size():
		if scroll != 0:
			sources.append(i + scroll if i + scroll >= 0 and i + scroll < was.size() else -1)
		elif i >= next.size() - suffix:
			sources.append(i + shrunk)
		else:
			sources.append(-1 if i >= common - suffix or i in replaced else i)
	return sources


## Returns by how many places all rows have moved toward the start, if fewer rows are new then than have changed.
static func _scroll(was: Array[Row], next: Array[Row], changed: int) -> int:
	for n in range(1, 1 + mini(_MAX_SCROLL, maxi(was.size(), next.size()))):
		for by: int in [n, -n]:
			var i := maxi(0, -by)
			var end := mini(next.size(), was.size() - by)
			if next.size() - (end - i) >= changed:
				continue
			while i < end and same(was[i + by].has, next[i].has):
				i += 1
			if i == end:
				return by
	return 0


## Returns whether a row has another primitive value, or is a struct with another text.
static func is_another(a: Variant, b: Variant) -> bool:
	if a is not Object or b is not Object:
		return not same(a, b)
	if a is LimpetStruct and b is LimpetStruct:
		for i in mini(a._has.size(), b._has.size()):
			if a._has[i] is String and b._has[i] is String and a._has[i] != b._has[i]:
				return true
	return false


static func same(a: Variant, b: Variant) -> bool:
	if a is LimpetRows and b is LimpetRows:
		return _same_rows(a, b)
	if a is not LimpetStruct or b is not LimpetStruct:
		return [a] == [b] # which accepts any two types, and NAN
	if a._has == b._has:
		return true
	if a._has.size() != b._has.size():
		return false
	for i: int in a._has.size():
		if not same(a._has[i], b._has[i]):
			return false
	return true


static func _same_rows(a: LimpetRows, b: LimpetRows) -> bool:
	if a._kind != b._kind or a.size() != b.size():
		return false
	for row: Row in a._all():
		var twin := _twin(row, b)
		if not twin or not same(row.has, twin.has):
			return false
	return true


static func _twin(row: Row, rows: LimpetRows) -> Row:
	return rows._by_key.get(row.key) if rows._is_map else rows._items[row.index]


## Returns a deep copy without connections, to which the same deltas apply.
static func copy_row(f: Form, row: Row) -> Row:
	var copy := Row.new()
	copy.key = row.key
	copy.index = row.index
	copy.announced = true
	copy.has = _copy(f.inner(), row.has)
	copy.value = f.shown(copy.has)
	return copy


static func _copy(f: Form, x: Variant) -> Variant:
	if x is not Object:
		return x
	var copy: Variant = x.get_script().new()
	if x is LimpetStruct:
		copy._form = f
		copy._has.resize(x._has.size())
		for field in f.fields:
			copy._put(field, _copy(field.inner(), x._has[field.slot]))
		return copy
	copy._kind = x._kind
	copy._is_map = x._is_map
	copy._is_vector = x._is_vector
	for key: Variant in x._by_key:
		copy._by_key[key] = copy_row(f.of, x._by_key[key])
	for row: Row in x._items:
		copy._items.append(copy_row(f.of, row) if f.kind == Form.LIST else copy._by_key[row.key])
	_number_like(copy, x)
	return copy


## Makes the deltas for a twin, which is the same value at another index, apply to a value that moves there.
static func take_place(moved: Variant, twin: Variant) -> void:
	if moved is LimpetStruct:
		moved._form = twin._form
		for i: int in moved._has.size():
			take_place(moved._has[i], twin._has[i])
	elif moved is LimpetRows:
		for row: Row in moved._all():
			take_place(row.has, _twin(row, twin).has)
		_number_like(moved, twin)
		moved._preview = null


static func _number_like(rows: LimpetRows, model: LimpetRows) -> void:
	rows._order.assign(model._order)
	rows._by_number.clear()
	for twin in model._by_number:
		var row: Row = rows._by_key.get(twin.key) if twin else null
		rows._by_number.append(row)
		if row:
			row.number = twin.number

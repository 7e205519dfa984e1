package document

import (
	"maps"
	"slices"
)

// Fields returns the values that e changes. A list counts as one value. If there are more than most, it returns objects
// that contain them.
func (e Edit) Fields(most int) ([]Path, error) {
	before, after, err := e.Parse()
	if err != nil {
		return nil, err
	}
	fields := appendFields(nil, nil, before, after)
	for len(fields) > max(most, 1) {
		depth := len(slices.MaxFunc(fields, func(a, b Path) int { return len(a) - len(b) })) - 1
		for i, p := range fields {
			fields[i] = p[:min(len(p), depth)]
		}
		fields = slices.CompactFunc(fields, slices.Equal)
	}
	return fields, nil
}

func appendFields(fields []Path, p Path, before, after any) []Path {
	if Equal(before, after) {
		return fields
	}
	had := len(fields)
	if hasKeys(before) && hasKeys(after) {
		for _, key := range keysOf(before, after) {
			fields = appendFields(fields, append(p, key), at(before, key), at(after, key))
		}
	}
	if len(fields) == had {
		fields = append(fields, slices.Clone(p))
	}
	return fields
}

// Overlaps reports whether one path leads to the other's value, or into it.
func (p Path) Overlaps(q Path) bool {
	n := min(len(p), len(q))
	return slices.Equal(p[:n], q[:n])
}

// Settle returns before without its difference from after at p. A list counts as one value.
func (p Path) Settle(before, after any) any {
	if len(p) == 0 || !hasKeys(before) || !hasKeys(after) {
		return after
	}
	was, is := at(before, p[0]), at(after, p[0])
	if Equal(was, is) {
		return before
	}
	settled := map[string]any{}
	object, _ := before.(map[string]any)
	maps.Copy(settled, object)
	if settled[p[0]] = p[1:].Settle(was, is); settled[p[0]] == (absent{}) {
		delete(settled, p[0])
	}
	if len(settled) == 0 && !isObject(after) {
		return after
	}
	return settled
}

package document

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strconv"
)

// Conflict is a value that an edit has changed, and that somebody else has since changed differently. The values are as
// in [Change].
type Conflict struct {
	Field    string `json:"field"`
	Expected string `json:"expected,omitempty"`
	Found    string `json:"found,omitempty"`
	// Removed means that the edit lies within an object that no longer exists, so it cannot win.
	Removed bool `json:"removed,omitempty"`
}

// Merge applies the changes that lead from before to after to a third document, current. A value that is equal in before
// and after keeps its current value. At a conflict, merged has the value of after. The arguments are not modified, and
// merged shares memory with them.
//
// Objects merge by key. Lists have no keys, so they merge only if both sides have changed different elements.
func Merge(before, after, current any) (merged any, conflicts []Conflict) {
	var m merger
	return m.merge(nil, before, after, current), m.conflicts
}

type merger struct{ conflicts []Conflict }

// merge takes and returns absent{} for a key that does not exist.
func (m *merger) merge(p Path, before, after, current any) any {
	switch {
	case Equal(before, after), Equal(after, current):
		return current
	case Equal(before, current):
		return after
	case isObject(current) && isObjectOrNull(before) && isObjectOrNull(after):
		return m.objects(p, before, after, current.(map[string]any))
	case isObject(before) && isObject(after):
		m.conflicts = append(m.conflicts, Conflict{Field: p.String(), Found: shown(current), Removed: true})
		return current
	}
	b, wasList := asList(before)
	a, becomesList := asList(after)
	c, isList := asList(current)
	if wasList && becomesList && isList {
		if len(b) == len(a) && len(b) == len(c) {
			return m.elements(p, b, a, c)
		}
		if merged, ok := splice(b, a, c); ok {
			return merged
		}
	}
	m.conflicts = append(m.conflicts, Conflict{Field: p.String(), Expected: shown(before), Found: shown(current)})
	return after
}

// objects merges by key. before and after may be nil, which is how a map without keys is often exported.
func (m *merger) objects(p Path, before, after any, current map[string]any) any {
	merged := maps.Clone(current)
	for _, key := range keysOf(before, after) {
		v := m.merge(append(p, key), at(before, key), at(after, key), at(current, key))
		if v == (absent{}) {
			delete(merged, key)
		} else {
			merged[key] = v
		}
	}
	if after == nil && len(merged) == 0 {
		return nil
	}
	return merged
}

// elements merges lists of equal length by index. An element that both sides have changed is a conflict even if they have
// changed different fields of it, because another element may have taken its place.
func (m *merger) elements(p Path, before, after, current []any) []any {
	merged := make([]any, len(current))
	for i := range merged {
		var inner merger
		merged[i] = inner.merge(nil, before[i], after[i], current[i])
		lost := slices.ContainsFunc(inner.conflicts, func(c Conflict) bool { return c.Removed })
		bothChanged := !Equal(before[i], after[i]) && !Equal(before[i], current[i])
		if bothChanged && !Equal(after[i], current[i]) {
			m.conflicts = append(m.conflicts, Conflict{append(p, strconv.Itoa(i)).String(), shown(before[i]), shown(current[i]), lost})
		}
	}
	return merged
}

// hunk replaces the elements of a list from start up to end.
type hunk struct {
	start, end int
	with       []any
}

// hunkOf returns the smallest hunk that turns one list into another.
func hunkOf(from, to []any) hunk {
	h := hunk{0, len(from), to}
	for h.start < h.end && len(h.with) > 0 && Equal(from[h.start], h.with[0]) {
		h.start, h.with = h.start+1, h.with[1:]
	}
	for h.start < h.end && len(h.with) > 0 && Equal(from[h.end-1], h.with[len(h.with)-1]) {
		h.end, h.with = h.end-1, h.with[:len(h.with)-1]
	}
	return h
}

// splice merges two changes of a list if they do not overlap.
func splice(before, after, current []any) (merged []any, ok bool) {
	edit, other := hunkOf(before, after), hunkOf(before, current)
	// If the edit is repeated, the other change includes it. Its elements must not be inserted again.
	inserted := map[string]bool{}
	for _, v := range other.with {
		inserted[string(Encode(v))] = true
	}
	if slices.ContainsFunc(edit.with, func(v any) bool { return inserted[string(Encode(v))] }) {
		return nil, false
	}
	first, second := edit, other
	if first.end > second.start {
		first, second = second, first
	}
	if first.end > second.start {
		return nil, false
	}
	merged = slices.Concat(before[:first.start], first.with, before[first.end:second.start], second.with, before[second.end:])
	return append([]any{}, merged...), true
}

// Equal reports whether two documents have the same value. Numbers may be spelled differently, as 1000 and 1e3.
func Equal(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, Equal)
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, Equal)
	case json.Number:
		b, ok := b.(json.Number)
		return ok && (a == b || equalNumbers(a, b))
	}
	return a == b
}

func equalNumbers(a, b json.Number) bool {
	x, errX := a.Float64()
	y, errY := b.Float64()
	if errX != nil || errY != nil || x != y {
		return false
	}
	i, wholeA := new(big.Int).SetString(string(a), 10) // large integers can round to one float
	j, wholeB := new(big.Int).SetString(string(b), 10)
	return !wholeA || !wholeB || i.Cmp(j) == 0
}

// isObject reports whether v is a struct or a map, and not an object that stands for a single value.
func isObject(v any) bool {
	object, ok := v.(map[string]any)
	return ok && !slices.ContainsFunc([]string{Same, Type, Value, Bytes, CBOR}, func(key string) bool {
		_, has := object[key]
		return has
	})
}

func isObjectOrNull(v any) bool { return v == nil || isObject(v) }

// asList takes null for an empty list.
func asList(v any) (list []any, ok bool) {
	list, ok = v.([]any)
	return list, ok || v == nil
}

// keysOf returns the keys that either of two values has, in order.
func keysOf(a, b any) []string {
	x, _ := a.(map[string]any)
	y, _ := b.(map[string]any)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(x)), maps.Keys(y))
	slices.Sort(keys)
	return slices.Compact(keys)
}

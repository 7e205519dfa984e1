package document

import (
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
)

// Revert takes changes back. Unlike an [Edit], it wins its conflicts. The zero value is ready for use.
type Revert struct {
	// Counters treats numbers as amounts: what was added or subtracted after a change is applied to the value from before
	// it. An amount that has never been negative stops at 0.
	Counters bool
	// Overwritten counts the values whose later changes were lost.
	Overwritten int
}

// Apply returns current without the changes that have led from before to after. It does not modify its arguments.
func (r *Revert) Apply(before, after, current any) any {
	switch {
	case Equal(before, after):
		return current
	case Equal(after, current):
		return before
	case hasKeys(before) && hasKeys(after) && hasKeys(current):
		return r.objects(before, after, current)
	}
	if r.Counters {
		if sum, ok := addSince(before, after, current); ok {
			return sum
		}
	}
	merged, conflicts := Merge(after, before, current)
	if len(conflicts) > 0 {
		r.Overwritten++
		return before
	}
	return merged
}

// hasKeys reports whether v is an object, or can stand for an empty one.
func hasKeys(v any) bool { return v == (absent{}) || isObjectOrNull(v) }

func (r *Revert) objects(before, after, current any) any {
	object, exists := current.(map[string]any)
	if !exists && isObject(after) && !r.Counters { // a part of a struct cannot return alone
		if !Equal(before, current) {
			r.Overwritten++
		}
		return before
	}
	merged := map[string]any{}
	maps.Copy(merged, object)
	for _, key := range keysOf(before, after) {
		merged[key] = r.Apply(at(before, key), at(after, key), at(current, key))
		if merged[key] == (absent{}) {
			delete(merged, key)
		}
	}
	if len(merged) == 0 && !isObject(before) {
		return before
	}
	return merged
}

// addSince returns before + (current - after), if all are numbers or absent.
func addSince(before, after, current any) (sum any, ok bool) {
	var n [3]big.Rat
	signed := false
	for i, v := range []any{before, after, current} {
		if v == (absent{}) {
			continue
		}
		text, _ := v.(json.Number)
		if _, ok := n[i].SetString(string(text)); !ok {
			return nil, false
		}
		signed = signed || n[i].Sign() < 0
	}
	total := n[0].Add(&n[0], n[2].Sub(&n[2], &n[1]))
	if total.Sign() < 0 && !signed {
		total.SetInt64(0)
	}
	switch {
	case total.Sign() == 0 && (before == (absent{}) || current == (absent{})):
		return absent{}, true
	case total.IsInt():
		return json.Number(total.Num().String()), true
	}
	f, _ := total.Float64()
	return json.Number(strconv.FormatFloat(f, 'g', -1, 64)), !math.IsInf(f, 0)
}

// Take returns doc with the value that from has at p, or without one if from has none.
func (p Path) Take(doc, from any) (any, error) { return p.only(doc, from) }

// WithoutLosses returns after, with the values of before wherever something was lost: a number has fallen, a key or a
// list's element has disappeared, or a value has become empty.
func WithoutLosses(before, after any) any {
	if object, _ := after.(map[string]any); isObject(before) && isObject(after) {
		object = maps.Clone(object)
		for key, was := range before.(map[string]any) {
			object[key] = WithoutLosses(was, at(after, key))
		}
		return object
	}
	if isLoss(before, after) {
		return before
	}
	return after
}

func isLoss(before, after any) bool {
	switch after := after.(type) {
	case nil, absent:
		return true
	case bool:
		return !after
	case string:
		return after == ""
	case json.Number:
		was, _ := before.(json.Number)
		x, notX := was.Float64()
		y, notY := after.Float64()
		return notX == nil && notY == nil && y < x
	case []any:
		left := map[string]int{}
		for _, v := range after {
			left[string(Encode(v))]++
		}
		was, _ := before.([]any)
		return slices.ContainsFunc(was, func(v any) bool {
			element := string(Encode(v))
			left[element]--
			return left[element] < 0
		})
	}
	return false
}

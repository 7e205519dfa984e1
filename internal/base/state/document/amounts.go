package document

import (
	"encoding/json"
	"maps"
	"slices"
)

// Rebase adapts the edit that leads from one document to another to a current one, in which numbers may have changed since.
// The result adds to each such number what the edit would have added. It leaves a number alone, and so keeps its conflict,
// if one of the documents in fixed has it, or if it would become negative for the first time.
func Rebase(from, to, current any, fixed []any) (newFrom, newTo any) {
	if isObject(from) && isObject(to) && isObject(current) {
		a, b := maps.Clone(from.(map[string]any)), maps.Clone(to.(map[string]any))
		for key := range a {
			if _, stays := b[key]; stays {
				a[key], b[key] = Rebase(a[key], b[key], at(current, key), below(fixed, key))
			}
		}
		return a, b
	}
	_, isNumber := current.(json.Number)
	if len(fixed) > 0 || !isNumber || Equal(from, to) || Equal(from, current) || Equal(to, current) {
		return from, to
	}
	sum, ok := addSince(to, from, current)
	if !ok {
		return from, to
	}
	if back, _ := addSince(from, to, sum); Equal(sum, json.Number("0")) && !Equal(back, current) { // the sum has stopped at 0
		return from, to
	}
	return current, sum
}

// below returns what documents have at a key. One that is not an object stands for everything below it.
func below(docs []any, key string) (values []any) {
	for _, doc := range docs {
		if isObject(doc) {
			doc = at(doc, key)
		}
		values = append(values, doc)
	}
	return slices.DeleteFunc(values, func(v any) bool { return v == (absent{}) })
}

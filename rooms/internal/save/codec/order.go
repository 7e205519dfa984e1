package codec

import (
	"bytes"
	"reflect"
	"slices"
)

// Changes is like Differences, but ignores the order of slices.
func (f Form) Changes(a, b []byte) []string {
	if bytes.Equal(a, b) {
		return nil
	}
	return f.Differences(sorted(a, f.node, nil), sorted(b, f.node, nil))
}

// Losses is like Differences, for a state and what has become of it in a conversion to the Form older and back. The order of
// a slice counts only if older has a list in its place, since otherwise there is no order to keep.
func (f Form) Losses(own, again []byte, older Form) []string {
	unordered := f.Differences(sorted(own, f.node, older.node), sorted(again, f.node, older.node))
	// Rows that differ may be sorted apart, and then seem to differ in all fields.
	both := slices.DeleteFunc(f.Differences(own, again), func(path string) bool { return !slices.Contains(unordered, path) })
	if len(both) == 0 {
		return unordered
	}
	return both
}

// sorted returns an item of n with the rows of its slices sorted, except where keep has a list too. keep may be nil.
func sorted(item []byte, n, keep *node) []byte {
	for depth := 0; n.class == pointer && depth < maxSteps; depth++ { // a type can point to itself
		n = n.elem
	}
	if keep != nil && keep.class == pointer {
		keep = keep.elem
	}
	d := decoder{b: item}
	kind, length := d.head()
	isList, hasKeys := kind == isArray && n.class == list, kind == isMap && (n.class == table || n.class == record)
	if !isList && !hasKeys {
		return item
	}
	head, rows := item[:d.off], make([][]byte, length)
	for i := range rows {
		var key []byte
		if hasKeys {
			key = d.item()
		}
		inner, innerKeep := n.elem, (*node)(nil)
		if n.class == record {
			at, _ := (&decoder{b: key}).fieldOf(n)
			if at < 0 {
				return item
			}
			inner = n.fields[at].node
			if like := keep.fieldLike(&n.fields[at]); like != nil {
				innerKeep = like.node
			}
		} else if keep != nil {
			innerKeep = keep.elem
		}
		rows[i] = slices.Concat(key, sorted(d.item(), inner, innerKeep))
	}
	if n.t.Kind() == reflect.Slice && (keep == nil || keep.class != list) {
		slices.SortFunc(rows, bytes.Compare)
	}
	return slices.Concat(head, bytes.Join(rows, nil))
}

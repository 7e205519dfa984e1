package codec

import (
	"maps"
	"reflect"
	"slices"
)

// Merge encodes the state that v points to, with some parts of another state added or in place of its own. f.Find must
// not report any of those as Changed, and they must not be InRows.
func (f Form) Merge(v any, parts []Part, from any) ([]byte, Marks, error) {
	e := encoder{names: maps.Clone(f.types)}
	var grafts []graft
	for _, p := range parts {
		maps.Copy(e.names, p.form.types)
		p.each(from, false, func(v reflect.Value) bool {
			grafts = append(grafts, graft{p.steps, v})
			return true
		})
	}
	if len(grafts) == 0 {
		return f.Append(nil, v)
	}
	err := e.merged(reflect.ValueOf(v).Elem(), f.node, grafts)
	return e.b, packMarks(e.marks, len(e.seen), 0), err
}

// graft is a value, and where it belongs in a struct.
type graft struct {
	steps []*field
	value reflect.Value
}

// slot is an entry of a merged struct.
type slot struct {
	value  reflect.Value // invalid if there are only grafts
	node   *node
	grafts []graft
}

// merged encodes a struct with grafts. n is nil if there are only those.
func (e *encoder) merged(v reflect.Value, n *node, grafts []graft) error {
	slots := map[string]*slot{}
	if n != nil {
		e.markEmbedded(v, n)
		for i := range n.fields {
			f := &n.fields[i]
			if value, ok := valueAt(v, f.index); ok {
				slots[string(f.key)] = &slot{value: value, node: f.node}
			}
		}
	}
	for _, g := range grafts {
		key := g.steps[0].key
		if own := n.fieldLike(g.steps[0]); own != nil {
			key = own.key
		}
		if slots[string(key)] == nil {
			slots[string(key)] = new(slot)
		}
		if s := slots[string(key)]; len(g.steps) == 1 {
			s.value, s.node = g.value, g.steps[0].node
		} else {
			s.grafts = append(s.grafts, graft{g.steps[1:], g.value})
		}
	}
	e.head(isMap, uint64(len(slots)))
	for _, key := range slices.Sorted(maps.Keys(slots)) {
		s := slots[key]
		var err error
		e.b = append(e.b, key...)
		if len(s.grafts) > 0 {
			err = e.merged(s.value, s.node, s.grafts)
		} else {
			err = e.value(s.value, s.node)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

package codec

import (
	"reflect"
	"slices"
)

// Part is a saved field of a state, at any depth. A struct is no part itself, but each of its fields is.
type Part struct {
	Path   string // as in Restore
	InRows bool   // it is reached through a list, a map or a pointer, so a state may have any number of its values

	form  Form
	steps []*field
}

// maxPartDepth limits Parts, because types may be recursive.
const maxPartDepth = 8

// Parts lists the parts of f's states.
func (f Form) Parts() (all []Part) {
	var add func(outer Part, n *node)
	add = func(outer Part, n *node) {
		row := n.row()
		if !row.hasNamedFields() || len(outer.steps) == maxPartDepth {
			return
		}
		for i := range row.fields {
			step := &row.fields[i]
			if slices.Contains(outer.steps, step) {
				continue
			}
			p := Part{outer.Path + "." + step.name, outer.InRows || row != n, f, append(slices.Clip(outer.steps), step)}
			if !step.node.hasNamedFields() || len(p.steps) == maxPartDepth {
				all = append(all, p)
			}
			add(p, step.node)
		}
	}
	add(Part{Path: "State"}, f.node)
	return all
}

// row returns what n's lists, maps and pointers lead to.
func (n *node) row() *node {
	for depth := 0; (n.class == pointer || n.class == list || n.class == table) && depth < maxSteps; depth++ { // a type can point to itself
		n = n.elem
	}
	return n
}

func (n *node) hasNamedFields() bool { return n.class == record && !n.array && n.reads != always }

// fieldLike returns the field of n that reads what f has saved, or nil. n may be nil.
func (n *node) fieldLike(f *field) *field {
	if n == nil || !n.hasNamedFields() {
		return nil
	}
	if i, _ := (&decoder{b: f.key}).fieldOf(n); i >= 0 {
		return &n.fields[i]
	}
	return nil
}

// Match says what one type has in the place of another's Part.
type Match uint8

// Values of Match.
const (
	Absent  Match = iota // no field of that name
	Same                 // a field of the same name and type
	Changed              // something of another type
)

// Find returns the part of f that is the Same as p, if there is one.
func (f Form) Find(p Part) (Part, Match) {
	found, n := Part{Path: p.Path, InRows: p.InRows, form: f}, f.node
	for _, step := range p.steps {
		if p.InRows {
			n = n.row()
		}
		like := n.fieldLike(step)
		switch {
		case !n.hasNamedFields():
			return Part{}, Changed
		case like == nil:
			return Part{}, Absent
		}
		found.steps, n = append(found.steps, like), like.node
	}
	if n.t != p.node().t {
		return Part{}, Changed
	}
	return found, Same
}

func (p Part) node() *node { return p.steps[len(p.steps)-1].node }

// each calls visit with p's values in the state that v points to, until it returns false. visit may change them if edits is set.
func (p Part) each(v any, edits bool, visit func(reflect.Value) bool) {
	var walk func(v reflect.Value, n *node, steps []*field) bool
	walk = func(v reflect.Value, n *node, steps []*field) (more bool) {
		switch {
		case len(steps) == 0:
			return visit(v)
		case n.class == record:
			inner, ok := valueAt(v, steps[0].index)
			return !ok || walk(inner, steps[0].node, steps[1:])
		case n.class == pointer:
			return v.IsNil() || walk(v.Elem(), n.elem, steps)
		}
		for key, row := range v.Seq2() {
			if edits && n.class == table {
				row = copyOf(row)
			}
			if !walk(row, n.elem, steps) {
				return false
			}
			if edits && n.class == table {
				v.SetMapIndex(key, row)
			}
		}
		return true
	}
	walk(reflect.ValueOf(v).Elem(), p.form.node, p.steps)
}

func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

// Value summarizes a Part in one state.
type Value struct {
	Exists  bool   // the state has a row with it, or it is not InRows
	HasData bool   // in any row; true if it cannot be encoded
	Encoded string // unless it is InRows

	rows int // of a slice or a map that is not InRows
}

// In returns p's value in the state that v points to.
func (p Part) In(v any) Value { return p.in(v, nil) }

// Beside is like In, for a result that is compared only with another value. It does not encode a long list whose length
// already tells them apart.
func (p Part) Beside(v any, other Value) Value { return p.in(v, &other) }

func (p Part) in(v any, other *Value) (value Value) {
	e, n := encoder{names: p.form.types}, p.node()
	hasData := func(v reflect.Value, n *node) bool {
		e.b, e.marks = e.b[:0], e.marks[:0]
		return e.value(v, n) != nil || (&decoder{b: e.b}).skip()
	}
	p.each(v, false, func(v reflect.Value) bool {
		if !p.InRows && (n.class == table || n.class == list && v.Kind() == reflect.Slice) {
			value.rows = v.Len()
		}
		if value.rows > 0 && other != nil && other.rows != value.rows {
			for _, first := range v.Seq2() {
				value.HasData = hasData(first, n.elem)
				break
			}
		}
		value.Exists, value.HasData = true, value.HasData || hasData(v, n)
		return !value.HasData
	})
	if !p.InRows {
		value.Encoded = string(e.b)
	}
	return value
}

// Only returns a Form that decodes nothing but the given parts of f, which must not be InRows.
func (f Form) Only(parts []Part) Form {
	var paths [][]*field
	for _, p := range parts {
		paths = append(paths, p.steps)
	}
	return Form{f.node.only(paths), f.types}
}

func (n *node) only(paths [][]*field) *node {
	m := &node{t: n.t, id: n.id, class: n.class, layout: layout{byName: map[string]int{}, byNumber: map[int64]int{}}}
	for i := range n.fields {
		f := n.fields[i]
		var inner [][]*field
		for _, steps := range paths {
			if steps[0] == &n.fields[i] {
				inner = append(inner, steps[1:])
			}
		}
		if len(inner) == 0 {
			continue
		}
		if len(inner[0]) > 0 {
			f.node = f.node.only(inner)
		}
		if f.numbered {
			m.byNumber[f.number] = len(m.fields)
		} else {
			m.byName[f.name] = len(m.fields)
		}
		m.fields = append(m.fields, f)
	}
	return m
}

package statesync

import (
	"reflect"
	"slices"
)

// A value may not fit the encoding that its type declares: NaN cannot be
// quantized, and a keyed list cannot hold a nil row. The shadow then adapts its
// own copy of the plan, and sends the full state again. All clients can read
// the adapted forms, and rooms whose values fit pay nothing.

// adaptation is a change to one form of a plan.
type adaptation struct {
	form int // form.id
	to   adapted
}

type adapted uint8

const (
	toText     adapted = iota // an integer is sent as a decimal string
	toFloat                   // a quantized number is sent as a float64
	toPlaces                  // a keyed list is sent by position
	toOptional                // a string, byte slice, list or map can be omitted
)

// want requests an adaptation, after which the state is read again.
func (r *reader) want(f *form, to adapted) {
	r.reports++
	if a := (adaptation{f.id, to}); !slices.Contains(r.wanted, a) {
		r.wanted = append(r.wanted, a)
	}
}

// unfit handles a number whose quantized value is not within ±2^53.
func (r *reader) unfit(f *form) {
	if f.source.integer() {
		r.want(f, toText)
	} else if !f.isKey {
		r.want(f, toFloat)
	} else {
		r.report(f, NotInSteps)
	}
}

// adapt numbers the forms that are sent to clients, and applies adaptations to
// them. It must run before the layout is computed.
func (p *Plan) adapt(all []adaptation) {
	id := 0
	var visit func(f, parent *form)
	visit = func(f, parent *form) {
		id++
		f.id, f.isKey = id, f.marks&markKey != 0 || parent != nil && parent.key == f
		f.omissible = parent != nil && parent.kind == kindOptional && parent.source != fromSight
		for _, x := range f.fields {
			visit(x, f)
			x.markWide()
		}
		if f.kind == kindMap {
			visit(f.key, f)
		}
		if f.of != nil {
			visit(f.of, f)
		}
		for to := toText; to <= toOptional; to++ {
			if slices.Contains(all, adaptation{f.id, to}) {
				f.adapt(to)
			}
		}
	}
	visit(p.all, nil)
	visit(p.alone, nil)
}

// adapt changes f in place, because other forms point to it.
func (f *form) adapt(to adapted) {
	switch to {
	case toText:
		f.kind, f.digits, f.adapted = kindText, true, true
	case toFloat:
		f.kind, f.adapted = kindFloat, true
	case toPlaces:
		f.byPlace()
		f.adapted = true
	case toOptional:
		of := *f
		of.name, of.marks, of.offset, of.omissible = "", 0, 0, true
		*f = form{
			kind: kindOptional, source: fromSelf, of: &of, id: f.id,
			name: f.name, marks: f.marks, offset: f.offset, path: f.path, goType: f.goType,
		}
	}
}

// byPlace turns a keyed list into a positional list. Its rows keep their keys,
// by which clients track them.
func (f *form) byPlace() {
	f.kind = kindList
	if elem := f.goType.Elem(); elem.Kind() == reflect.Pointer && !f.compact {
		f.of = &form{kind: kindOptional, source: source(reflect.Pointer), of: f.of, path: f.path, goType: elem}
	}
}

// markWide marks the strings in a field that represent integers. Only the first
// two levels of maps can be marked.
func (f *form) markWide() {
	keys := []byte{markWideKeys, markWideInner}
	for x := f; x != nil; x = x.of {
		if x.kind == kindText && x.adapted {
			f.marks = f.marks&^(markSmooth|markSmoothArray) | markWideValues
		}
		if x.kind == kindMap && len(keys) > 0 {
			if x.key.adapted {
				f.marks |= keys[0]
			}
			keys = keys[1:]
		}
	}
}

// noteWide applies a decoded field's markWideValues to its forms.
func (f *form) noteWide() {
	for x := f; x != nil; x = x.of {
		if x.kind == kindText && f.marks&markWideValues != 0 {
			x.digits = true
		}
	}
}

package statesync

import (
	"cmp"
	"slices"
	"sync"
)

// Weights accumulates each field's share of a room's state traffic.
type Weights struct {
	scales *scales
	bytes  []float64 // by field number
	sum    float64
}

// scales assigns a number to each field of a plan.
type scales struct {
	once       sync.Once
	all, alone *scale
	fields     []string // paths such as players.x
}

// scale attributes a form's own bytes, excluding those of its children, to a
// field.
type scale struct {
	*form
	field   int
	fields  []*scale
	of, key *scale // key is set for a map

	described int // length of the description; set only for a whole part
}

// Weight is one field's share, from 0 to 1. The empty name stands for overhead:
// type descriptions and sets of changed fields.
type Weight struct {
	Field string  `json:"field"`
	Share float64 `json:"share"`
}

// NewWeights returns weights for states of the plan.
func NewWeights(p *Plan) *Weights {
	w := &Weights{}
	w.Use(p)
	w.bytes = make([]float64, len(w.scales.fields))
	return w
}

// Use sets the plan of the parts that follow. All plans of one type have the same fields.
func (w *Weights) Use(p *Plan) {
	s := &p.scales
	s.once.Do(func() {
		s.fields = []string{""}
		s.all, s.alone = s.scale(p.all, 0), s.scale(p.alone, 0)
		s.all.described, s.alone.described = len(p.all.describe(nil)), len(p.alone.describe(nil))
	})
	w.scales = s
}

func (s *scales) scale(f *form, field int) *scale {
	w := &scale{form: f, field: field}
	for _, x := range f.fields {
		name := x.name
		if field > 0 {
			name = s.fields[field] + "." + name
		}
		s.fields = append(s.fields, name)
		w.fields = append(w.fields, s.scale(x, len(s.fields)-1))
	}
	if f.of != nil {
		w.of = s.scale(f.of, field)
	}
	if f.kind == kindMap {
		w.key = s.scale(f.key, field)
	}
	return w
}

// Add samples a part of a state, as returned by Changes, Whole or AppendAlone.
// The sample represents the given number of bytes.
func (w *Weights) Add(part []byte, bytes float64) {
	if len(part) > 0 {
		w.read(part, bytes/float64(len(part)))
		w.sum += bytes
	}
}

// read scans a part, counting each byte with the given weight.
func (w *Weights) read(part []byte, each float64) *weigher {
	d := &weigher{decoder: decoder{rest: part}, each: each, sums: w.bytes}
	flags, top, inner := d.byte(), w.scales.all, 0
	if flags&partAlone != 0 {
		top = w.scales.alone
	}
	if flags&partWhole != 0 {
		d.rest = d.rest[min(top.described, len(d.rest)):]
		inner = d.whole(top)
	} else {
		inner = d.changes(top)
	}
	d.add(top, len(part), inner)
	return d
}

// List returns the fields with their shares, largest first.
func (w *Weights) List() []Weight {
	list := []Weight{}
	for i, bytes := range w.bytes {
		if bytes > 0 {
			list = append(list, Weight{w.scales.fields[i], bytes / w.sum})
		}
	}
	slices.SortStableFunc(list, func(a, b Weight) int { return cmp.Compare(b.Share, a.Share) })
	return list
}

// weigher scans a state to measure the size of each value.
type weigher struct {
	decoder
	each float64
	sums []float64 // by field number
}

// whole skips a complete value, and returns its length.
func (d *weigher) whole(s *scale) int {
	before, inner := len(d.rest), 0
	switch s.kind {
	case kindBool:
		d.byte()
	case kindNumber:
		d.uint()
	case kindFloat:
		d.bytes(8)
	case kindSingle:
		d.bytes(4)
	case kindText, kindBytes:
		d.bytes(d.uint())
	case kindOptional:
		if d.byte() == optionalNew {
			inner = d.whole(s.of)
		}
	case kindStruct:
		for _, x := range s.fields {
			inner += d.whole(x)
		}
	case kindList:
		inner = d.places(s)
	case kindKeyed, kindMap:
		inner = d.heads(s)
	}
	return d.add(s, before, inner)
}

// changes skips the delta of a value, and returns its length.
func (d *weigher) changes(s *scale) int {
	before, inner := len(d.rest), 0
	switch s.kind {
	case kindBytes:
		d.uint()
		for d.uint(); len(d.bytes(d.uint())) > 0; d.uint() {
		}
	case kindOptional:
		switch d.byte() {
		case optionalNew:
			inner = d.whole(s.of)
		case optionalChanged:
			inner = d.changes(s.of)
		}
	case kindStruct:
		inner = d.changed(s, d.set(s.form))
	case kindList:
		if d.uint() > 0 {
			d.uint()
			inner = d.places(s)
		}
		inner += d.heads(s)
	case kindKeyed, kindMap:
		inner = d.heads(s)
	default:
		return d.whole(s)
	}
	return d.add(s, before, inner)
}

func (d *weigher) add(s *scale, before, inner int) int {
	all := before - len(d.rest)
	d.sums[s.field] += d.each * float64(all-inner)
	return all
}

func (d *weigher) changed(s *scale, set []byte) (inner int) {
	for i, x := range s.fields {
		if i/8 < len(set) && set[i/8]>>(i%8)&1 != 0 {
			inner += d.changes(x)
		}
	}
	return inner
}

func (d *weigher) places(s *scale) (inner int) {
	for range d.count(maxRows) {
		inner += d.whole(s.of)
	}
	return inner
}

// heads skips row changes and, for a keyed list, the row order.
func (d *weigher) heads(s *scale) (inner int) {
	var set []byte
	for head := d.uint(); head != 0; head = d.uint() {
		switch what := head & 3; {
		case head == headMove && s.kind == kindKeyed:
			d.splice()
		case head == headMove:
			d.uint()
			d.uint()
			d.uint()
		case what == rowGone:
		case what == rowNew:
			if s.key != nil {
				inner += d.whole(s.key)
			}
			inner += d.whole(s.of)
		case s.of.kind != kindStruct:
			inner += d.changes(s.of)
		default:
			if what == rowChanged {
				set = d.set(s.of.form)
			}
			inner += d.changed(s.of, set)
		}
	}
	if s.kind == kindKeyed {
		d.splice()
	}
	return inner
}

// splice skips a splice of an order.
func (d *weigher) splice() {
	d.uint()
	d.uint()
	for range d.count(maxRows) {
		d.uint()
	}
}

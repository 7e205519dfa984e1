package codec

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"sync"
	"time"
)

// CBOR major types. The low five bits of an item's first byte hold its
// argument.
const (
	isUnsigned = 0 << 5
	isNegative = 1 << 5
	isBytes    = 2 << 5
	isText     = 3 << 5
	isArray    = 4 << 5
	isMap      = 5 << 5
	isTag      = 6 << 5
	isSimple   = 7 << 5

	null = 0xf6
)

// Depth limits of a state.
const (
	maxNested = 60_000 // the decoder's limit, minus the levels around the state
	maxPlain  = 64     // depth of pointers, slices and maps at which cycle detection starts
)

// encoder writes one state.
type encoder struct {
	b     []byte
	marks []mark
	names names

	// zeroed is set if the value will be decoded into zeroed memory. Otherwise it
	// is decoded into the result of the handler's New, so zero values must be
	// encoded too.
	zeroed bool
	nested int
	depth  int
	above  map[place]bool // enclosing maps and slices deeper than maxPlain
	seen   map[place]int  // pointers, numbered from 1; negative while their target is being encoded
	pairs  []pair
	swap   []byte
	moved  []mark

	cache     *Cache // nil if all rows are encoded
	cacheFrom int    // rows of the smallest collection to cache
	runs      []run
	runMarks  int // at least the number of pointers in runs
}

// place identifies the target of a pointer, a slice or a map.
type place struct {
	at  uintptr
	len int
	t   uintptr // node.id
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

// maxKept limits the memory that a pooled encoder retains.
const maxKept = 1 << 20

// Append appends the CBOR of the state that v points to, and returns the Marks
// needed to decode it.
func (f Form) Append(b []byte, v any) ([]byte, Marks, error) { return f.encode(b, v, nil, 0) }

func (f Form) encode(b []byte, v any, c *Cache, cacheFrom int) (_ []byte, m Marks, err error) {
	e := encoders.Get().(*encoder)
	start := len(b)
	e.b, e.names, e.zeroed, e.nested, e.depth = b, f.types, false, 0, 0
	e.cache, e.cacheFrom = c, cacheFrom
	defer func() {
		clear(e.runs)
		e.cache, e.runs, e.runMarks = nil, e.runs[:0], 0
		e.b, e.names, e.marks, e.pairs = nil, nil, e.marks[:0], e.pairs[:0]
		clear(e.above)
		if cap(e.swap) <= maxKept && cap(e.pairs) <= maxKept/64 && cap(e.marks) <= maxKept/64 && len(e.seen) <= maxKept/64 {
			clear(e.seen)
			encoders.Put(e)
		}
	}()
	if err := e.value(reflect.ValueOf(v).Elem(), f.node); err != nil {
		return b, m, err
	}
	if len(e.runs) > 0 {
		e.resolveRuns()
	}
	return e.b, packMarks(e.marks, len(e.seen), start), nil
}

func (e *encoder) head(kind byte, n uint64) { e.b = appendHead(e.b, kind, n) }

func (e *encoder) signed(i int64) {
	if i < 0 {
		e.head(isNegative, uint64(^i))
	} else {
		e.head(isUnsigned, uint64(i))
	}
}

func (e *encoder) text(s string) {
	e.head(isText, uint64(len(s)))
	e.b = append(e.b, s...)
}

func (e *encoder) value(v reflect.Value, n *node) error {
	switch n.class {
	case boolean:
		if v.Bool() {
			e.b = append(e.b, isSimple|21)
		} else {
			e.b = append(e.b, isSimple|20)
		}
	case signed:
		e.signed(v.Int())
	case unsigned:
		e.head(isUnsigned, v.Uint())
	case floating:
		e.float(v.Float())
	case complexes:
		c := v.Complex()
		e.head(isArray, 2)
		e.float(real(c))
		e.float(imag(c))
	case text:
		e.text(v.String())
	case moment:
		return e.moment(v)
	case custom:
		return e.custom(v, n)
	case dynamic:
		return e.dynamic(v)
	case record:
		return e.record(v, n)
	case octets:
		return e.octets(v)
	case pointer, list, table:
		return e.refer(v, n)
	default:
		return fmt.Errorf("unsupported type %s", n.t)
	}
	return nil
}

var errCycle = errors.New("refers to a value that contains it: store a key or ID instead")

// refer encodes a pointer, list or map, and detects cycles.
func (e *encoder) refer(v reflect.Value, n *node) error {
	e.depth++
	if v.Kind() != reflect.Array {
		if v.IsNil() {
			e.b = append(e.b, null)
			e.depth--
			return nil
		}
		if e.depth > maxPlain && n.class != pointer {
			at := place{v.Pointer(), 0, n.id}
			if v.Kind() == reflect.Slice {
				at.len = v.Len()
			}
			if e.above[at] && (v.Kind() != reflect.Slice || at.len > 0) {
				return errCycle
			}
			if e.above == nil {
				e.above = map[place]bool{}
			}
			e.above[at] = true
			defer delete(e.above, at)
		}
	}
	var err error
	switch n.class {
	case pointer:
		err = e.pointer(v, n)
	case table:
		err = e.table(v, n)
	default:
		err = e.list(v, n)
	}
	e.depth--
	return err
}

// pointer encodes the target of v, once per reference. Marks record aliasing,
// and distinguish a pointer to nil from a nil pointer.
func (e *encoder) pointer(v reflect.Value, n *node) error {
	here := place{v.Pointer(), 0, n.id}
	if e.seen == nil {
		e.seen = map[place]int{}
	}
	at, number := len(e.b), e.seen[here]
	if number == 0 {
		number = len(e.seen) + 1
	}
	if number < 0 {
		return errCycle
	}
	e.marks = append(e.marks, mark{at: at, same: number, what: sameAs(n)})
	marks := len(e.marks)
	if !n.elem.flat { // or it cannot lead back here
		e.seen[here] = -number
	}
	if err := e.value(v.Elem(), n.elem); err != nil {
		return err
	}
	e.seen[here] = number
	if e.b[at] == null {
		e.marks = slices.Insert(e.marks, marks, mark{at: at, what: toNil})
	}
	return nil
}

// begin starts an array or a map of n elements, and checks the nesting depth.
func (e *encoder) begin(kind byte, n int) error {
	e.head(kind, uint64(n))
	if e.nested++; e.nested > maxNested {
		return fmt.Errorf("values are nested more than %d deep", maxNested)
	}
	return nil
}

func (e *encoder) octets(v reflect.Value) error {
	if v.Kind() == reflect.Slice {
		if v.IsNil() {
			e.b = append(e.b, null)
			return nil
		}
		e.head(isBytes, uint64(v.Len()))
		e.b = append(e.b, v.Bytes()...)
		return nil
	}
	e.head(isBytes, uint64(v.Len()))
	if v.CanAddr() {
		e.b = append(e.b, v.Bytes()...)
		return nil
	}
	for i := range v.Len() {
		e.b = append(e.b, byte(v.Index(i).Uint()))
	}
	return nil
}

func (e *encoder) list(v reflect.Value, n *node) error {
	if err := e.begin(isArray, v.Len()); err != nil {
		return err
	}
	zeroed := e.zeroed
	e.zeroed = zeroed || v.Kind() == reflect.Slice
	done, err := e.cached(v, n)
	done = done || e.ints(v, n)
	for i := 0; !done && i < v.Len(); i++ {
		if err := e.value(v.Index(i), n.elem); err != nil {
			return within(fmt.Sprintf("[%d]", i), err)
		}
	}
	e.zeroed = zeroed
	e.nested--
	return err
}

func (e *encoder) record(v reflect.Value, n *node) error {
	if n.fault != nil {
		return n.fault
	}
	if n.flat && v.CanAddr() {
		return e.flat(v, n)
	}
	if !e.zeroed {
		e.markEmbedded(v, n)
	}
	if n.array || !n.partial {
		return e.fields(v, n, len(n.fields))
	}
	count := 0
	for i := range n.fields {
		if _, ok := e.field(v, &n.fields[i]); ok {
			count++
		}
	}
	return e.fields(v, n, count)
}

func (e *encoder) fields(v reflect.Value, n *node, count int) error {
	kind := byte(isMap)
	if n.array {
		kind = isArray
	}
	if err := e.begin(kind, count); err != nil {
		return err
	}
	for i := range n.fields {
		f := &n.fields[i]
		fv, ok := e.field(v, f)
		switch {
		case n.array && !fv.IsValid():
			e.b = append(e.b, null)
			continue
		case n.array:
		case !ok:
			continue
		default:
			e.b = append(e.b, f.key...)
		}
		if err := e.value(fv, f.node); err != nil {
			return within("."+n.t.FieldByIndex(f.index).Name, err)
		}
	}
	e.nested--
	return nil
}

// field returns a field's value and whether to encode it. It is skipped if it
// is behind a nil embedded pointer, or is a zero value that may be omitted.
func (e *encoder) field(v reflect.Value, f *field) (reflect.Value, bool) {
	if len(f.index) == 1 {
		v = v.Field(f.index[0])
		return v, !(f.omit && e.zeroed && isZero(v, f.node))
	}
	return valueAt(v, f.index)
}

// isZero reports whether omitting v would decode to the same value.
func isZero(v reflect.Value, n *node) bool {
	switch n.class {
	case custom:
		return false
	case floating: // IsZero is also true of -0
		return math.Float64bits(v.Float()) == 0
	case complexes:
		return math.Float64bits(real(v.Complex()))|math.Float64bits(imag(v.Complex())) == 0
	case moment:
		return timeOf(v).IsZero()
	case list:
		for i := 0; v.Kind() == reflect.Array && i < v.Len(); i++ {
			if !isZero(v.Index(i), n.elem) {
				return false
			}
		}
		return v.Kind() == reflect.Array || v.IsNil()
	case record:
		for i := range n.fields {
			if f, ok := valueAt(v, n.fields[i].index); ok && !isZero(f, n.fields[i].node) {
				return false
			}
		}
		return !slices.ContainsFunc(n.embedded, func(f field) bool {
			p, ok := valueAt(v, f.index)
			return ok && !p.IsNil()
		})
	}
	return v.IsZero()
}

// markEmbedded marks the nil embedded pointers, for which nothing is encoded.
func (e *encoder) markEmbedded(v reflect.Value, n *node) {
	for i := range n.embedded {
		if p, ok := e.field(v, &n.embedded[i]); ok && p.IsNil() {
			e.marks = append(e.marks, mark{at: len(e.b), what: noSuch + n.embedded[i].name})
		}
	}
}

func timeOf(v reflect.Value) time.Time {
	if v.CanAddr() {
		return *v.Addr().Interface().(*time.Time) // avoids an allocation
	}
	return v.Interface().(time.Time)
}

// moment encodes a time in RFC 3339 format, with its offset, and marks its zone.
func (e *encoder) moment(v reflect.Value) error {
	t := timeOf(v)
	if t.IsZero() && e.zeroed {
		e.b = append(e.b, null)
		return nil
	}
	if what := zoneMark(t); what != "" {
		e.marks = append(e.marks, mark{at: len(e.b), what: what})
	}
	if _, off := t.Zone(); off <= -24*3600 || off >= 24*3600 {
		t = t.UTC()
	} else if off%60 != 0 { // historical zones have offsets with seconds
		t = t.In(time.FixedZone("", off-off%60))
	}
	if y := t.Year(); y < 0 || y > 9999 {
		return fmt.Errorf("a time in year %d cannot be saved: want 0 to 9999", y)
	}
	var s [len(time.RFC3339Nano) + 8]byte
	e.text(string(t.AppendFormat(s[:0], time.RFC3339Nano)))
	return nil
}

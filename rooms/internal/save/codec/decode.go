package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// decoder decodes one well-formed state.
type decoder struct {
	b     []byte
	off   int
	marks []mark // those at or after off
	names names

	same map[string]reflect.Value // decoded pointers, by their aliasing mark
	full map[uintptr]bool         // existing pointer targets that have already been filled

	lost func(path string) // may be nil
	path []*field          // the fields that enclose the next item
}

// wellFormed validates the subset of CBOR that this package and older builds
// write.
var wellFormed = must(func() (cbor.DecMode, error) {
	o := Decoding.DecOptions()
	o.IndefLength = cbor.IndefLengthForbidden
	return o.DecMode()
}())

// Read decodes a state into the value that v points to. Fields that are missing
// from the state are unchanged. Maps and slices are replaced, not merged, but a row
// keeps such fields of the row that it replaces. m is nil for a state without Marks.
func (f Form) Read(b []byte, m *Marks, v any) error { return f.Restore(b, m, v, nil) }

// Restore is like Read. It also calls lost, unless that is nil, for each value
// that has data and no place in v. The path has the saved names of the enclosing
// fields, without keys and indexes, as in "State.Players.Gold".
func (f Form) Restore(b []byte, m *Marks, v any, lost func(path string)) error {
	if err := wellFormed.Wellformed(b); err != nil {
		return err
	}
	d := decoder{b: b, names: f.types, lost: lost}
	if m != nil {
		var err error
		if d.marks, err = m.unpack(); err != nil {
			return err
		}
	}
	return d.value(reflect.ValueOf(v).Elem(), f.node)
}

// Plain decodes a state into generic maps, slices and scalars. It drops map
// entries whose generic key is not comparable.
func Plain(b []byte) any {
	var v any
	_ = Decoding.Unmarshal(b, &v) // fails only for such keys, and decodes the rest
	return v
}

// head reads the head of an item.
func (d *decoder) head() (kind byte, n uint64) {
	first := d.b[d.off]
	d.off++
	kind, n = first&^0x1f, uint64(first&0x1f)
	rest := d.b[d.off:]
	switch n {
	case 24:
		n = uint64(rest[0])
		d.off++
	case 25:
		n = uint64(binary.BigEndian.Uint16(rest))
		d.off += 2
	case 26:
		n = uint64(binary.BigEndian.Uint32(rest))
		d.off += 4
	case 27:
		n = binary.BigEndian.Uint64(rest)
		d.off += 8
	}
	return kind, n
}

// end returns where the next item ends.
func (d *decoder) end() int {
	at := decoder{b: d.b, off: d.off}
	for left := uint64(1); left > 0; left-- {
		switch kind, n := at.head(); kind {
		case isBytes, isText:
			at.off += int(n)
		case isArray:
			left += n
		case isMap:
			left += 2 * n
		case isTag:
			left++
		}
	}
	return at.off
}

// isNull reports whether null, or undefined, comes next.
func (d *decoder) isNull() bool { return d.b[d.off]|1 == null|1 }

// peek returns the next mark for the next item, or "".
func (d *decoder) peek() string {
	for len(d.marks) > 0 && d.marks[0].at < d.off {
		d.marks = d.marks[1:]
	}
	if len(d.marks) > 0 && d.marks[0].at == d.off {
		return d.marks[0].what
	}
	return ""
}

// mark is like peek, but consumes the mark.
func (d *decoder) mark() string {
	what := d.peek()
	if what != "" {
		d.marks = d.marks[1:]
	}
	return what
}

// value decodes the next item into v. If the item's type does not match, the
// library converts it or reports the error.
func (d *decoder) value(v reflect.Value, n *node) error { return d.like(v, reflect.Value{}, n) }

// like is value for a part of a row. model is the same part of the row's model, or invalid.
func (d *decoder) like(v, model reflect.Value, n *node) error {
	kind := d.b[d.off] &^ 0x1f
	switch {
	case n.reads == always || n.reads == fromBytes && kind == isBytes:
		return d.custom(v)
	case n.class == dynamic:
		return d.dynamic(v)
	case n.class == pointer:
		return d.pointer(v, model, n)
	case d.isNull():
		return d.null(v, n)
	case n.class == signed && (kind == isUnsigned || kind == isNegative):
		at := d.off
		_, u := d.head()
		i := int64(u)
		if kind == isNegative {
			i = ^i
		}
		if u > math.MaxInt64 || v.OverflowInt(i) {
			d.off = at
			return d.theirs(v)
		}
		v.SetInt(i)
	case n.class == unsigned && kind == isUnsigned:
		at := d.off
		_, u := d.head()
		if v.OverflowUint(u) {
			d.off = at
			return d.theirs(v)
		}
		v.SetUint(u)
	case n.class == floating && d.b[d.off] >= isSimple|25 && d.b[d.off] <= isSimple|27:
		f := d.float()
		if v.SetFloat(f); v.Float() != f && !math.IsNaN(f) {
			d.lose("")
		}
	case n.class == floating && (kind == isUnsigned || kind == isNegative):
		return d.integerAsFloat(v)
	case n.class == text && kind == isText:
		v.SetString(string(d.bytes()))
	case n.class == octets && kind == isBytes && v.Kind() == reflect.Slice:
		b := d.bytes()
		v.Set(reflect.MakeSlice(n.t, len(b), len(b)))
		copy(v.Bytes(), b)
	case n.class == octets && kind == isBytes:
		if at := (decoder{b: d.b, off: d.off}); nonZeroFrom(at.bytes(), v.Len()) {
			d.lose(fmt.Sprintf("[%d:]", v.Len()))
		}
		return d.theirs(v)
	case n.class == moment:
		return d.moment(v)
	case n.class == complexes && kind == isArray:
		return d.complex(v)
	case n.class == list && kind == isArray:
		return d.list(v, modelsOf(v, model), n)
	case n.class == table && kind == isMap:
		_, entries := d.head()
		models := modelsOf(v, model)
		v.Set(reflect.MakeMapWithSize(n.t, int(entries)))
		return d.entries(v, models, n, entries)
	case n.class == record && n.array && kind == isArray:
		return d.array(v, n)
	case n.class == record && !n.array && kind == isMap:
		return d.record(v, model, n)
	default:
		return d.theirs(v)
	}
	return nil
}

// integerAsFloat decodes an integer into a field that has become a float, and reports a loss if that rounds it.
func (d *decoder) integerAsFloat(v reflect.Value) error {
	kind, u := (&decoder{b: d.b, off: d.off}).head()
	exact := new(big.Int).SetUint64(u)
	if kind == isNegative {
		exact.Not(exact)
	}
	err := d.theirs(v)
	if err == nil && big.NewFloat(v.Float()).Cmp(new(big.Float).SetInt(exact)) != 0 {
		d.lose("")
	}
	return err
}

// theirs decodes the next item with the library.
func (d *decoder) theirs(v reflect.Value) error {
	at := d.off
	d.off = d.end()
	return Decoding.Unmarshal(d.b[at:d.off], v.Addr().Interface())
}

// pointer decodes a pointer, restoring aliasing between pointers.
func (d *decoder) pointer(v, model reflect.Value, n *node) error {
	same := ""
	if number, ok := strings.CutPrefix(d.peek(), sameAs(n)); ok && !strings.HasPrefix(number, "=") {
		same = d.mark()
		if p := d.same[same]; p.IsValid() && p.CanConvert(n.t) {
			d.off = d.end()
			v.Set(p.Convert(n.t))
			return nil
		}
	}
	if d.isNull() {
		if d.peek() != toNil {
			d.off++
			v.SetZero()
			return nil
		}
		d.mark()
	}
	switch {
	case v.IsNil() || d.full[v.Pointer()]:
		v.Set(reflect.New(n.t.Elem()))
	case d.full == nil:
		d.full = map[uintptr]bool{v.Pointer(): true}
	default:
		d.full[v.Pointer()] = true
	}
	if same != "" {
		if d.same == nil {
			d.same = map[string]reflect.Value{}
		}
		d.same[same] = v.Elem().Addr()
	}
	return d.like(v.Elem(), reflect.Indirect(model), n.elem)
}

func (d *decoder) null(v reflect.Value, n *node) error {
	switch n.class {
	case moment:
		v.SetZero()
	case list, octets, table:
		if v.Kind() != reflect.Array {
			v.SetZero()
		}
	}
	d.off++
	return nil
}

func (d *decoder) bytes() []byte {
	_, n := d.head()
	b := d.b[d.off : d.off+int(n)]
	d.off += int(n)
	return b
}

func (d *decoder) float() float64 {
	size := d.b[d.off]
	_, bits := d.head()
	switch size {
	case isSimple | 25:
		return single(uint16(bits))
	case isSimple | 26:
		return float64(math.Float32frombits(uint32(bits)))
	}
	return math.Float64frombits(bits)
}

func (d *decoder) complex(v reflect.Value) error {
	var parts [2]float64
	if err := d.list(reflect.ValueOf(&parts).Elem(), reflect.Value{}, nodeOf(reflect.TypeFor[[2]float64]())); err != nil {
		return err
	}
	v.SetComplex(complex(parts[0], parts[1]))
	return nil
}

func (d *decoder) list(v, models reflect.Value, n *node) error {
	modelOf := func(int) reflect.Value { return reflect.Value{} }
	if models.IsValid() {
		modelOf = d.rowModels(models, n.elem)
	}
	_, length := d.head()
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(n.t, int(length), int(length)))
	}
	for i := range int(length) {
		if i >= v.Len() {
			if d.skip() {
				d.lose(fmt.Sprintf("[%d:]", v.Len()))
			}
			continue
		}
		if err := d.like(v.Index(i), modelOf(i), n.elem); err != nil {
			return within(fmt.Sprintf("[%d]", i), err)
		}
	}
	for i := int(length); i < v.Len(); i++ {
		v.Index(i).SetZero()
	}
	return nil
}

// entries decodes the entries of a map.
func (d *decoder) entries(v, models reflect.Value, n *node, entries uint64) error {
	here := n.entries.Get().(*entry)
	for range entries {
		here.key.SetZero()
		here.elem.SetZero()
		if err := d.value(here.key, n.key); err != nil {
			return within("[key]", err)
		}
		if !here.key.Comparable() {
			return errors.New("map key is not comparable")
		}
		var model reflect.Value
		if models.IsValid() {
			model = models.MapIndex(here.key)
		}
		if err := d.like(here.elem, model, n.elem); err != nil {
			return within(keyStep(here.key), err)
		}
		v.SetMapIndex(here.key, here.elem)
	}
	here.key.SetZero()
	here.elem.SetZero()
	n.entries.Put(here)
	return nil
}

// maxTold is the number of struct fields for which exact name matches are
// tracked.
const maxTold = 256

// record decodes a struct. An exact name match takes precedence over a
// case-insensitive one.
func (d *decoder) record(v, model reflect.Value, n *node) error {
	d.dropEmbedded(v, n)
	var exact [maxTold]bool
	var inexact map[int]int // the offset of the key, by field
	_, entries := d.head()
	for range entries {
		key := d.off
		i, same := d.fieldOf(n)
		if i < 0 || !same && exact[i%maxTold] {
			d.off = d.loseEntry(key)
			continue
		}
		if earlier, overwritten := inexact[i]; overwritten {
			d.loseEntry(earlier)
		}
		if same {
			exact[i%maxTold] = true
		} else if inexact == nil {
			inexact = map[int]int{i: key}
		} else {
			inexact[i] = key
		}
		if err := d.field(v, model, n, &n.fields[i]); err != nil {
			return err
		}
	}
	if model.IsValid() {
		inherit(v, model, n, func(i int) bool { return exact[i%maxTold] || inexact[i] > 0 })
	}
	return nil
}

// field decodes a field of the struct v.
func (d *decoder) field(v, model reflect.Value, n *node, f *field) error {
	d.path = append(d.path, f)
	if err := d.like(target(v, f.index), fieldModel(model, f), f.node); err != nil {
		return within("."+n.t.FieldByIndex(f.index).Name, err)
	}
	d.path = d.path[:len(d.path)-1]
	return nil
}

// fieldOf reads a key. It returns the index of the matching field or -1, and
// whether the match is exact.
func (d *decoder) fieldOf(n *node) (index int, same bool) {
	switch d.b[d.off] &^ 0x1f {
	case isText:
		name := d.bytes()
		if i, ok := n.byName[string(name)]; ok {
			return i, true
		}
		for i := range n.fields {
			if f := &n.fields[i]; !f.numbered && strings.EqualFold(f.name, string(name)) {
				return i, false
			}
		}
	case isUnsigned, isNegative:
		kind, u := d.head()
		i := int64(u)
		if kind == isNegative {
			i = ^i
		}
		if i, ok := n.byNumber[i]; ok && u <= math.MaxInt64 {
			return i, true
		}
	default:
		d.off = d.end()
	}
	return -1, false
}

// array reads a struct that is written as an array.
func (d *decoder) array(v reflect.Value, n *node) error {
	at := d.off
	if _, length := d.head(); int(length) != len(n.fields) {
		d.off = at
		return d.theirs(v) // returns an error
	}
	for i := range n.fields {
		f := &n.fields[i]
		if _, ok := valueAt(v, f.index); !ok && d.isNull() {
			d.off++ // a field of a nil embedded struct
			continue
		}
		if err := d.field(v, reflect.Value{}, n, f); err != nil {
			return err
		}
	}
	return nil
}

// dropEmbedded sets the embedded pointers that are marked as nil to nil.
func (d *decoder) dropEmbedded(v reflect.Value, n *node) {
	for strings.HasPrefix(d.peek(), noSuch) {
		name := strings.TrimPrefix(d.mark(), noSuch)
		for i := range n.embedded {
			if f := &n.embedded[i]; f.name == name {
				if p, ok := valueAt(v, f.index); ok {
					settable(p).SetZero()
				}
			}
		}
	}
}

// target returns a settable field, allocating embedded structs as necessary.
func target(v reflect.Value, index []int) reflect.Value {
	for i, n := range index {
		if i > 0 && v.Kind() == reflect.Pointer {
			if v.IsNil() {
				settable(v).Set(reflect.New(v.Type().Elem()))
			}
			v = v.Elem()
		}
		v = v.Field(n)
	}
	return v
}

// settable returns a settable version of v. Reflection cannot set an embedded
// pointer to an unexported type, although it can set that struct's fields.
func settable(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

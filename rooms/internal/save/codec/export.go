package codec

import (
	"bytes"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/state/document"
)

const (
	// maxExact is the largest integer that all readers of JSON keep. Larger ones are strings.
	maxExact = 1<<53 - 1
	// maxExported limits the depth of a document, which must stay below that of encoding/json.
	maxExported = 9000
	// progressEvery is a number of values that takes milliseconds to export.
	progressEvery = 1 << 14
)

// ExportOptions select the form of an export, and limit it. The zero value asks for a whole document of any size.
type ExportOptions struct {
	// Encode asks for a document that has only Field, and has that as document.Encoded. It takes little more memory than
	// the field's JSON, whereas a whole document takes twenty times as much.
	Encode bool
	Field  document.Path
	// Check, unless it is nil, ends the export with its error. It is called as the result grows, and before a long list
	// with the least that this adds. It gets bytes of JSON if Encode is set, and bytes of memory otherwise.
	Check func(bytes int) error
	// Progress, unless it is nil, is called now and then, because an export can take seconds.
	Progress func()
}

// Export returns the state that v points to as a document, from which Import restores all that a checkpoint has.
func (f Form) Export(v any, o ExportOptions) (any, error) {
	x := exporter{ExportOptions: o, names: f.types}
	return x.part(reflect.ValueOf(v).Elem(), f.node)
}

type exporter struct {
	ExportOptions
	names names
	at    *step
	depth int
	seen  map[place]*step // where each pointer occurs first
	open  map[place]bool  // the pointers whose targets are being exported
	inKey bool            // keys have no path, so their pointers are never the same as others

	scratch []byte
	values  int // so far
	bytes   int // so far; see ExportOptions.Check
}

// step is the end of a path. nil is the root.
type step struct {
	parent  *step
	name    string
	matched int // steps of ExportOptions.Field that the path has followed; -1 once it has left that
}

// treatment is what an export does with a value.
type treatment uint8

const (
	asDocument treatment = iota
	asJSON
	leftOut
)

// treatment returns that of the current value.
func (x *exporter) treatment() treatment {
	switch matched := x.at.progress(); {
	case !x.Encode || x.inKey:
		return asDocument
	case matched < 0:
		return leftOut
	case matched == len(x.Field):
		return asJSON
	}
	return asDocument
}

func (s *step) progress() int {
	if s == nil {
		return 0
	}
	return s.matched
}

// enter extends the current path.
func (x *exporter) enter(name string) {
	matched := x.at.progress()
	switch {
	case matched < 0 || matched == len(x.Field):
	case isSameStep(name, x.Field[matched]):
		matched++
	default:
		matched = -1
	}
	x.at = &step{x.at, name, matched}
}

// isSameStep allows for an index that an operator has written as 01.
func isSameStep(name, wanted string) bool {
	if name == wanted {
		return true
	}
	if wanted == "" || wanted[0] != '0' && wanted[0] != '+' {
		return false
	}
	index, err := strconv.Atoi(wanted)
	return err == nil && name == strconv.Itoa(index)
}

func (s *step) path() (p document.Path) {
	for ; s != nil; s = s.parent {
		p = append(p, s.name)
	}
	slices.Reverse(p)
	return p
}

// below exports a value under a key or an index.
func (x *exporter) below(name string, v reflect.Value, n *node) (any, error) {
	x.enter(name)
	defer func() { x.at = x.at.parent }()
	return x.part(v, n)
}

// part exports the value at the current path, in the form that the options ask for.
func (x *exporter) part(v reflect.Value, n *node) (any, error) {
	treatment, before := x.treatment(), x.bytes
	if treatment == leftOut {
		if n.allNames(); !n.points {
			return nil, nil
		}
		_, err := x.value(v, n) // the field may refer to a pointer in it
		return nil, err
	}
	doc, err := x.value(v, n)
	switch {
	case err != nil:
		return nil, err
	case treatment == asJSON:
		encoded, is := doc.(document.Encoded)
		if !is {
			x.scratch = document.Append(x.scratch[:0], doc)
			encoded = document.Encoded(x.scratch)
		}
		doc, x.bytes = encoded, before+len(encoded)
	case !x.Encode:
		text, _ := doc.(string)
		x.bytes += document.ValueBytes + len(text)
	}
	return doc, x.check(0)
}

// check returns an error if the result is too large with some further bytes.
func (x *exporter) check(more int) error {
	if x.Check == nil {
		return nil
	}
	return x.Check(x.bytes + more)
}

// longList is the number of rows from which their least size is checked first.
const longList = 1024

// checkRows returns an error if the result cannot take the rows of a list or map.
func (x *exporter) checkRows(rows int, elem *node) error {
	if rows < longList {
		return nil
	}
	switch values, jsonBytes := elem.least(); {
	case !x.Encode:
		return x.check(rows * values * document.ValueBytes)
	case x.treatment() == asJSON:
		return x.check(rows * (jsonBytes + len(",")))
	}
	return nil
}

// least returns the size of a type's smallest document.
func (n *node) least() (values, jsonBytes int) {
	values, jsonBytes = 1, 1
	switch {
	case n.class == record && len(n.embedded) == 0:
		for _, f := range n.fields {
			v, b := f.node.least()
			values, jsonBytes = values+v, jsonBytes+len(f.name)+len(`"":,`)+b
		}
	case n.class == list && n.t.Kind() == reflect.Array:
		v, b := n.elem.least()
		values, jsonBytes = values+n.t.Len()*v, jsonBytes+n.t.Len()*(b+len(","))
	}
	return values, jsonBytes
}

func (x *exporter) fail(err error) error {
	return fmt.Errorf("%.300s: %w", append(document.Path{"State"}, x.at.path()...), err)
}

func (x *exporter) value(v reflect.Value, n *node) (any, error) {
	if x.values++; x.values%progressEvery == 0 && x.Progress != nil {
		x.Progress()
	}
	defer func() { x.depth-- }()
	if x.depth++; x.depth > maxExported/2 { // a map's pairs take two levels
		return nil, x.fail(fmt.Errorf("values are nested more than %d deep", maxExported/2))
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		if v.IsNil() && n.class != custom {
			return nil, nil
		}
	}
	switch n.class {
	case boolean:
		return v.Bool(), nil
	case signed:
		return exportInteger(strconv.FormatInt(v.Int(), 10), v.Int() >= -maxExact && v.Int() <= maxExact), nil
	case unsigned:
		return exportInteger(strconv.FormatUint(v.Uint(), 10), v.Uint() <= maxExact), nil
	case floating:
		return exportFloat(v.Float(), n.t.Bits()), nil
	case complexes:
		return []any{exportFloat(real(v.Complex()), n.t.Bits()/2), exportFloat(imag(v.Complex()), n.t.Bits()/2)}, nil
	case text:
		if !utf8.ValidString(v.String()) {
			return map[string]any{document.Bytes: base64.StdEncoding.EncodeToString([]byte(v.String()))}, nil
		}
		return v.String(), nil
	case octets:
		return base64.StdEncoding.EncodeToString(addressable(v).Bytes()), nil
	case moment:
		return x.moment(timeOf(v))
	case custom:
		return x.custom(addressable(v), n)
	case dynamic:
		return x.dynamic(v)
	case pointer:
		return x.pointer(v, n)
	case list:
		return x.list(v, n)
	case table:
		return x.table(v, n)
	case record:
		return x.record(v, n)
	}
	return nil, x.fail(fmt.Errorf("unsupported type %s", n.t))
}

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	p := reflect.New(v.Type()).Elem()
	p.Set(v)
	return p
}

func exportInteger(digits string, exact bool) any {
	if exact {
		return json.Number(digits)
	}
	return digits
}

// exportFloat returns a string for the values that JSON lacks, and for -0, which browsers write as 0.
func exportFloat(f float64, bits int) any {
	if !isOrdinary(f) {
		return strconv.FormatFloat(f, 'g', -1, bits)
	}
	if abs := math.Abs(f); abs == 0 || abs >= 1e-6 && abs < 1e21 {
		return json.Number(strconv.FormatFloat(f, 'f', -1, bits))
	}
	return json.Number(strconv.FormatFloat(f, 'e', -1, bits))
}

func isOrdinary(f float64) bool {
	return !math.IsNaN(f) && !math.IsInf(f, 0) && (f != 0 || !math.Signbit(f))
}

// moment writes a time as in a checkpoint, followed by its zone in brackets.
func (x *exporter) moment(t time.Time) (any, error) {
	var e encoder
	if err := e.moment(reflect.ValueOf(t)); err != nil {
		return nil, x.fail(err)
	}
	text := string((&decoder{b: e.b}).bytes())
	if zone := zoneMark(t); zone != "" {
		text += "[" + strings.TrimPrefix(zone, inZone) + "]"
	}
	return text, nil
}

// custom writes a type with its own marshaler as text, if that loses nothing.
func (x *exporter) custom(v reflect.Value, n *node) (any, error) {
	var e, again encoder
	if err := e.custom(v, n); err != nil {
		return nil, x.fail(err)
	}
	p := reflect.New(n.t)
	writer, writes := v.Addr().Interface().(encoding.TextMarshaler)
	if reader, reads := p.Interface().(encoding.TextUnmarshaler); writes && reads {
		text, err := writer.MarshalText()
		if err == nil && utf8.Valid(text) && reader.UnmarshalText(text) == nil && again.custom(p.Elem(), n) == nil && bytes.Equal(e.b, again.b) {
			return string(text), nil
		}
	}
	return map[string]any{document.CBOR: base64.StdEncoding.EncodeToString(e.b)}, nil
}

// dynamic names an interface value's type, unless encoding/json would choose that type.
func (x *exporter) dynamic(v reflect.Value) (any, error) {
	held, n := v.Elem(), nodeOf(v.Elem().Type())
	if v.NumMethod() == 0 && isNatural(held) {
		return x.value(held, n)
	}
	name := x.names.nameOf(n.t)
	if name == "" {
		return nil, x.fail(fmt.Errorf("unsupported type %s in an interface", n.t))
	}
	doc, err := x.below(document.Value, held, n)
	return map[string]any{document.Type: name, document.Value: doc}, err
}

func isNatural(v reflect.Value) bool {
	switch held := v.Interface().(type) {
	case bool:
		return true
	case string:
		return utf8.ValidString(held)
	case float64:
		return isOrdinary(held)
	case []any:
		return held != nil
	case map[string]any:
		return held != nil && fitsObject(v, nodeOf(v.Type()))
	}
	return false
}

func (x *exporter) pointer(v reflect.Value, n *node) (any, error) {
	here := place{v.Pointer(), 0, n.id}
	if x.seen == nil {
		x.seen, x.open = map[place]*step{}, map[place]bool{}
	}
	if n.elem.t.Size() > 0 && !x.inKey {
		if x.open[here] {
			return nil, x.fail(errCycle)
		}
		if first, ok := x.seen[here]; ok {
			return map[string]any{document.Same: first.path().String()}, nil
		}
		x.seen[here], x.open[here] = x.at, true
		defer delete(x.open, here)
	}
	if n.elem.class == pointer {
		doc, err := x.below(document.Value, v.Elem(), n.elem)
		return map[string]any{document.Value: doc}, err
	}
	doc, err := x.value(v.Elem(), n.elem)
	if doc == nil {
		doc = map[string]any{document.Value: nil}
	}
	return doc, err
}

func (x *exporter) list(v reflect.Value, n *node) (any, error) {
	if err := x.checkRows(v.Len(), n.elem); err != nil {
		return nil, err
	}
	treatment, list := x.treatment(), []any{}
	if treatment == asDocument {
		list = make([]any, v.Len())
	}
	var text strings.Builder
	for i := range v.Len() {
		doc, err := x.below(strconv.Itoa(i), v.Index(i), n.elem)
		switch {
		case err != nil:
			return nil, err
		case treatment == asDocument:
			list[i] = doc
		case treatment == asJSON && i == 0:
			text.WriteString("[" + string(doc.(document.Encoded)))
		case treatment == asJSON:
			text.WriteByte(',')
			text.WriteString(string(doc.(document.Encoded)))
			x.bytes++
		}
	}
	if text.Len() == 0 {
		return list, nil
	}
	text.WriteByte(']')
	return document.Encoded(text.String()), nil
}

// fitsObject reports whether a map's keys can be those of an object.
func fitsObject(v reflect.Value, n *node) bool {
	if n.key.class != text {
		return n.key.class == signed || n.key.class == unsigned
	}
	for it := v.MapRange(); it.Next(); {
		switch key := it.Key().String(); key {
		case document.Same, document.Type, document.Value:
			return false
		default:
			if !utf8.ValidString(key) {
				return false
			}
		}
	}
	return true
}

// table writes a map as an object or else as a list of pairs, in the order of the keys, so that equal states have equal
// documents.
func (x *exporter) table(v reflect.Value, n *node) (_ any, err error) {
	type row struct {
		name string
		key  any
		elem reflect.Value
	}
	if err := x.checkRows(v.Len(), n.elem); err != nil {
		return nil, err
	}
	rows, isObject, inKey := make([]row, 0, v.Len()), fitsObject(v, n), x.inKey
	x.inKey = true
	for it := v.MapRange(); it.Next(); {
		r := row{elem: it.Value()}
		if r.key, err = x.value(it.Key(), n.key); err != nil {
			return nil, err
		}
		if isObject {
			r.name = reflect.ValueOf(r.key).String()
		} else {
			r.name = string(document.Encode(r.key))
		}
		rows = append(rows, r)
	}
	x.inKey = inKey
	slices.SortFunc(rows, func(a, b row) int { return strings.Compare(a.name, b.name) })
	if isObject {
		object := make(map[string]any, len(rows))
		for _, r := range rows {
			if object[r.name], err = x.below(r.name, r.elem, n.elem); err != nil {
				return nil, err
			}
		}
		return object, nil
	}
	pairs := make([]any, len(rows))
	for i, r := range rows {
		x.enter(strconv.Itoa(i))
		elem, err := x.below("1", r.elem, n.elem)
		if err != nil {
			return nil, err
		}
		pairs[i], x.at = []any{r.key, elem}, x.at.parent
	}
	return pairs, nil
}

func (x *exporter) record(v reflect.Value, n *node) (_ any, err error) {
	object := make(map[string]any, len(n.fields))
	for i := range n.fields {
		f := &n.fields[i]
		if field, ok := valueAt(v, f.index); ok {
			if object[f.name], err = x.below(f.name, field, f.node); err != nil {
				return nil, err
			}
		}
	}
	return object, nil
}

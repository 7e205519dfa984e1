package codec

import (
	"encoding"
	"fmt"
	"math/big"
	"net/netip"
	"net/url"
	"reflect"
	"unicode/utf8"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/wire"
)

// reads specifies when a type's own unmarshaler is used.
type reads uint8

const (
	never reads = iota
	fromBytes
	always
)

var (
	marshaler         = reflect.TypeFor[cbor.Marshaler]()
	unmarshaler       = reflect.TypeFor[cbor.Unmarshaler]()
	binaryMarshaler   = reflect.TypeFor[encoding.BinaryMarshaler]()
	binaryUnmarshaler = reflect.TypeFor[encoding.BinaryUnmarshaler]()
)

// library is the import path of the CBOR library, which encodes its own types.
var library = reflect.TypeFor[cbor.Tag]().PkgPath()

// trusted lists the types that are known to survive a round trip.
var trusted = map[reflect.Type]bool{
	reflect.TypeFor[big.Int](): true, reflect.TypeFor[netip.Addr](): true, reflect.TypeFor[url.URL](): true,
}

// codesItself reports whether t has its own marshaler, and when its unmarshaler
// is used. A marshaler without a matching unmarshaler is ignored.
func codesItself(t reflect.Type) (writes bool, r reads) {
	p := reflect.PointerTo(t)
	switch {
	case t == reflect.TypeFor[big.Int]() || t.PkgPath() == library:
		return true, always
	case p.Implements(unmarshaler):
		r = always
	case p.Implements(binaryUnmarshaler):
		r = fromBytes
	}
	if p.Implements(marshaler) {
		return r == always, r
	}
	return p.Implements(binaryMarshaler) && r != never, r
}

// custom encodes a value with its own marshaler, and verifies that it can be
// decoded.
func (e *encoder) custom(v reflect.Value, n *node) error {
	p := v
	if v.CanAddr() {
		p = v.Addr()
	} else {
		p = reflect.New(n.t)
		p.Elem().Set(v)
	}
	raw, err := Encoding.Marshal(p.Interface())
	if err != nil {
		return err
	}
	if !trusted[n.t] {
		if raw, err = tried(p.Elem(), raw); err != nil {
			return err
		}
	}
	e.b = append(e.b, raw...)
	return nil
}

// tried verifies that raw, the output of v's marshaler, can be decoded, and
// returns the bytes to save.
func tried(v reflect.Value, raw []byte) ([]byte, error) {
	again := reflect.New(v.Type())
	raw, err := decodeCustom(raw, again)
	if err != nil {
		return nil, fmt.Errorf("a %s cannot unmarshal the output of its own marshaler: %w", v.Type(), err)
	}
	if v.Kind() != reflect.Struct {
		return raw, nil
	}
	for i := range v.NumField() {
		if f := v.Type().Field(i); f.IsExported() && !f.Anonymous && !v.Field(i).IsZero() && again.Elem().Field(i).IsZero() {
			return nil, fmt.Errorf("field %s is lost by the marshaler of %s: "+
				"if that method is promoted from an embedded type, give the embedded field a name", f.Name, v.Type())
		}
	}
	return raw, nil
}

func (d *decoder) custom(v reflect.Value) error {
	at := d.off
	d.off = d.end()
	_, err := decodeCustom(d.b[at:d.off], v.Addr())
	return err
}

// decodeCustom decodes raw with the unmarshaler of the value that p points to.
// If that fails and raw has invalid UTF-8, such as a truncated character, it
// retries with the strings repaired. It returns the bytes that were decoded.
func decodeCustom(raw []byte, p reflect.Value) ([]byte, error) {
	err := Decoding.Unmarshal(raw, p.Interface())
	if err == nil {
		return raw, nil
	}
	whole, changed := wholeText(raw)
	if !changed {
		return nil, err
	}
	p.Elem().SetZero()
	return whole, Decoding.Unmarshal(whole, p.Interface())
}

// wholeText replaces invalid UTF-8 in the strings of well-formed CBOR.
func wholeText(raw []byte) (_ []byte, changed bool) {
	e, d := encoder{}, decoder{b: raw}
	for d.off < len(raw) {
		at := d.off
		kind, n := d.head()
		if kind != isBytes && kind != isText {
			e.b = append(e.b, raw[at:d.off]...)
			continue
		}
		s := raw[d.off : d.off+int(n)]
		d.off += int(n)
		if kind == isText && !utf8.Valid(s) {
			e.text(wire.Text(string(s)))
			changed = true
			continue
		}
		e.b = append(e.b, raw[at:d.off]...)
	}
	return e.b, changed
}

package codec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
)

// pair holds the offsets of an encoded map entry.
type pair struct {
	prefix          uint64 // of the key, which decides most comparisons
	key, value, end int
	marks, last     int // range of its marks
}

// table writes a map, sorted by its encoded keys.
func (e *encoder) table(v reflect.Value, n *node) error {
	if err := e.begin(isMap, v.Len()); err != nil {
		return err
	}
	zeroed := e.zeroed
	e.zeroed = true
	if done, err := e.cached(v, n); done {
		e.zeroed = zeroed
		e.nested--
		return err
	}
	first := len(e.pairs)
	here := n.entries.Get().(*entry)
	for it := v.MapRange(); it.Next(); {
		here.key.SetIterKey(it)
		here.elem.SetIterValue(it)
		p := pair{key: len(e.b), marks: len(e.marks)}
		if err := e.value(here.key, n.key); err != nil {
			return within(keyStep(here.key), err)
		}
		p.value, p.prefix = len(e.b), prefixOf(e.b[p.key:])
		if err := e.value(here.elem, n.elem); err != nil {
			return within(keyStep(here.key), err)
		}
		p.end, p.last = len(e.b), len(e.marks)
		e.pairs = append(e.pairs, p)
	}
	here.key.SetZero()
	here.elem.SetZero()
	n.entries.Put(here)
	e.zeroed = zeroed
	e.nested--
	err := e.sort(e.pairs[first:], v)
	e.pairs = e.pairs[:first]
	return err
}

// prefixOf returns the first 8 bytes of b, padded with zeros, as a number that
// sorts as they do.
func prefixOf(b []byte) uint64 {
	var first [8]byte
	copy(first[:], b)
	return binary.BigEndian.Uint64(first[:])
}

// keyStep formats a map key for the path of an error.
func keyStep(k reflect.Value) string {
	if k.Kind() == reflect.String {
		return "[" + strconv.Quote(k.String()) + "]"
	}
	return fmt.Sprintf("[%v]", k)
}

// sort sorts the entries of map v, which are at the end of the buffer.
func (e *encoder) sort(pairs []pair, v reflect.Value) error {
	if len(pairs) < 2 {
		return nil
	}
	from, marked := pairs[0].key, pairs[0].marks
	slices.SortFunc(pairs, func(p, q pair) int {
		if p.prefix != q.prefix {
			return cmp.Compare(p.prefix, q.prefix)
		}
		if c := bytes.Compare(e.b[p.key:p.value], e.b[q.key:q.value]); c != 0 {
			return c
		}
		return bytes.Compare(e.b[p.value:p.end], e.b[q.value:q.end])
	})
	for i, q := range pairs[1:] {
		if p := pairs[i]; p.prefix == q.prefix && bytes.Equal(e.b[p.key:p.value], e.b[q.key:q.value]) && !e.apart(p, q) && !odd(v) {
			return errors.New("two map keys have the same encoding: they differ only in fields that are not saved")
		}
	}
	e.swap = append(e.swap[:0], e.b[from:]...)
	e.moved = append(e.moved[:0], e.marks[marked:]...)
	e.b, e.marks = e.b[:from], e.marks[:marked]
	for _, p := range pairs {
		moved := len(e.b) - p.key
		e.b = append(e.b, e.swap[p.key-from:p.end-from]...)
		for _, m := range e.moved[p.marks-marked : p.last-marked] {
			m.at += moved
			e.marks = append(e.marks, m)
		}
	}
	return nil
}

// apart reports whether two keys with equal CBOR have different marks, such as
// numbers of different types in interfaces.
func (e *encoder) apart(p, q pair) bool {
	of := func(p pair) (what []string) {
		for _, m := range e.marks[p.marks:p.last] {
			if m.at < p.value && m.same == 0 {
				what = append(what, m.what)
			}
		}
		return what
	}
	return !slices.Equal(of(p), of(q))
}

// odd reports whether a map has a key that is not equal to itself, such as NaN.
func odd(v reflect.Value) bool {
	for it := v.MapRange(); it.Next(); {
		if k := it.Key(); k.Comparable() && !k.Equal(k) {
			return true
		}
	}
	return false
}

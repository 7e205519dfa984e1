package statesync

import (
	"reflect"
	"unsafe"
)

// keyed reads a slice whose rows have a key.
func (r *reader) keyed(f *form, first unsafe.Pointer, n int, size uintptr, t *table) {
	t.begin(r.side)
	s, outer := &t.sides[r.side], r.member
	defer func() { r.member = outer }()
	b := batch{r: r, t: t}
	for i := range n {
		p := unsafe.Add(first, uintptr(i)*size)
		if f.goType.Elem().Kind() == reflect.Pointer {
			if p = *(*unsafe.Pointer)(p); p == nil {
				if !f.compact {
					r.want(f, toPlaces)
				}
				continue
			}
		}
		k := r.keyAt(f.key, unsafe.Add(p, f.key.offset))
		slot, ok := t.find(k)
		if !ok {
			slot = t.add(k)
		}
		if s.live[slot] != 0 {
			if !r.unfitKey(f.key) {
				r.want(f, toPlaces)
			}
			return
		}
		s.live[slot] = 1
		s.count++
		s.order = append(s.order, slot)
		r.enter(f, k)
		b.add(slot, p)
	}
	b.flush()
}

// unfitKey reports whether keys may appear equal only because their form still
// needs an adaptation.
func (r *reader) unfitKey(f *form) bool {
	for _, a := range r.wanted {
		if a.form == f.id {
			return true
		}
	}
	return false
}

// placed reads a keyed list that is sent by position, which allows nil rows and
// duplicate keys. Rows with the zero key are vacant, and are not a fault.
func (r *reader) placed(f *form, first unsafe.Pointer, n int, size uintptr, t *table) {
	outer := r.member
	defer func() { r.member = outer }()
	t.grow(n)
	if t.seen == nil {
		t.seen = map[key]struct{}{}
	}
	b, count := batch{r: r, t: t}, 0
	for i := range n {
		at := unsafe.Add(first, uintptr(i)*size)
		p := at
		if f.goType.Elem().Kind() == reflect.Pointer {
			p = *(*unsafe.Pointer)(at)
		}
		switch {
		case p != nil:
			k := r.keyAt(f.key, unsafe.Add(p, f.key.offset))
			if _, twice := t.seen[k]; twice && k != (key{}) {
				r.report(f, DuplicateKey)
			}
			t.seen[k] = struct{}{}
			r.enter(f, k)
		case f.compact:
			continue
		case f.adapted:
			r.report(f, NilRow)
		}
		if f.of.kind == kindStruct {
			at = p
		}
		b.add(int32(count), at)
		count++
	}
	b.flush()
	t.sides[r.side].count = count
	clear(t.seen)
}

// enter records which member's row is read next, if rows belong to members.
func (r *reader) enter(f *form, k key) {
	if f.ofMembers {
		r.member = k.number
	}
}

func (r *reader) keyAt(f *form, p unsafe.Pointer) key {
	switch {
	case f.digits:
		return key{number: r.digits(f, p)}
	case f.kind == kindText:
		return key{text: validText(*(*string)(p))}
	}
	return key{number: uint64(r.steps(f, p))}
}

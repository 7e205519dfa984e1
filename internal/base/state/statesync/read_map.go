package statesync

import (
	"reflect"
	"slices"
	"unsafe"
)

// mapOf reads a map. New rows get slots in key order, so that the encoding is
// deterministic. If found is not nil, it is called for each row; a Near uses it
// to get positions.
func (r *reader) mapOf(f *form, p unsafe.Pointer, t *table, found func(slot int32, p unsafe.Pointer)) {
	m := reflect.NewAt(f.goType, p).Elem()
	t.begin(r.side)
	if m.Len() > maxRows {
		r.omitRows(f)
		return
	}
	outer := r.member
	defer func() { r.member = outer }()
	// Direct lookup needs keys that match their representation in memory. Adapted
	// keys take the slow path.
	direct := f.goType.Elem().Kind() == reflect.Pointer && f.key.source != fromDuration && !f.key.adapted
	if direct {
		switch of := f.goType.Key(); {
		case of.Kind() == reflect.String:
			readKnown(r, f, *(*map[string]unsafe.Pointer)(p), t, found, func(k *key) string { return k.text })
		case of.Size() == 8:
			readKnown(r, f, *(*map[uint64]unsafe.Pointer)(p), t, found, func(k *key) uint64 { return k.number })
		case of.Size() == 4:
			readKnown(r, f, *(*map[uint32]unsafe.Pointer)(p), t, found, func(k *key) uint32 { return uint32(k.number) })
		default:
			direct = false
		}
		if t.sides[r.side].count == m.Len() {
			return
		}
	}
	w := &r.walks[f.walk]
	w.fresh, w.collided = w.fresh[:0], w.collided[:0]
	r.rows(f, m, t, direct, false, found)
	if len(w.fresh) > 0 {
		slices.SortFunc(w.fresh, key.compare)
		for i, k := range w.fresh {
			if i > 0 && k == w.fresh[i-1] || i+1 < len(w.fresh) && k == w.fresh[i+1] {
				r.report(f, KeysCollide)
			} else {
				t.add(k)
			}
		}
		clear(w.fresh)
		w.fresh = w.fresh[:0]
		r.rows(f, m, t, direct, true, found)
	}
	for _, slot := range w.collided { // drop both rows, so that neither is mistaken for the other
		r.report(f, KeysCollide)
		t.drop(r.side, int(slot))
	}
}

// readKnown reads the rows that already have a slot by looking up their keys,
// which is faster than iterating. Maps with pointer values and the same kind of
// key have the same memory layout, regardless of their type names.
func readKnown[K comparable](
	r *reader, f *form, m map[K]unsafe.Pointer, t *table, found func(int32, unsafe.Pointer), as func(*key) K,
) {
	s := &t.sides[r.side]
	b := batch{r: r, t: t}
	for i, taken := range t.taken {
		if !taken {
			continue
		}
		p := m[as(&t.keys[i])]
		if p == nil {
			continue
		}
		s.live[i] = 1
		s.count++
		r.enter(f, t.keys[i])
		r.recent.add(p)
		b.add(int32(i), p)
		if found != nil {
			found(int32(i), p)
		}
	}
	b.flush()
}

// rows reads the rows that have a slot, and collects the keys of the others.
// known is set if readKnown has run. again is set for the second pass, which
// reads the newly added rows.
func (r *reader) rows(f *form, m reflect.Value, t *table, known, again bool, found func(slot int32, p unsafe.Pointer)) {
	w := &r.walks[f.walk]
	indirect := f.goType.Elem().Kind() == reflect.Pointer
	b := batch{r: r, t: t}
	keyAt, valueAt := w.key.Addr().UnsafePointer(), w.value.Addr().UnsafePointer()
	w.it.Reset(m)
	for w.it.Next() {
		p := valueAt
		w.value.SetIterValue(&w.it)
		if indirect {
			if p = *(*unsafe.Pointer)(valueAt); p == nil {
				continue
			}
		}
		w.key.SetIterKey(&w.it)
		k := r.keyAt(f.key, keyAt)
		slot, ok := t.find(k)
		if !ok {
			w.fresh = append(w.fresh, k)
			continue
		}
		s := &t.sides[r.side]
		if s.live[slot] != 0 {
			if !again && (!known || !f.key.exact(k, keyAt)) {
				w.collided = append(w.collided, slot)
			}
			continue
		}
		s.live[slot] = 1
		s.count++
		r.enter(f, k)
		if b.add(slot, p); !indirect {
			b.flush() // the next value overwrites this memory
		}
		if found != nil {
			found(slot, p)
		}
	}
	b.flush()
	w.it.Reset(reflect.Value{})
	w.value.SetZero()
	w.key.SetZero()
}

// exact reports whether the key at p reaches clients unchanged.
func (f *form) exact(k key, p unsafe.Pointer) bool {
	if f.kind == kindText && !f.digits {
		return k.text == *(*string)(p)
	}
	return k.number == integer(f.source, p)
}

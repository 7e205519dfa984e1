package statesync

import (
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// visit is a row that patch has read or removed.
type visit struct {
	slot   int32
	change int32 // index of the change that caused it, or -1 if that needs no mark
	moved  bool  // in the order of its list, or in the world of a Near
}

// patch reads only the rows of a tracked table that may have changed. If it
// returns false, the table must be read in full.
func (r *reader) patch(f *form, p unsafe.Pointer, t *table, near *sightRows) bool {
	k := t.tracker
	at, n := f.shape.Locate(p)
	if !k.current[1-r.side] || n > maxRows {
		return false
	}
	changes, marks, trusted := r.candidates(f, p, k)
	if !r.marks.trusts(f) {
		if k.debt = max(0, k.debt+len(changes)-n/f.calm()); k.debt > n+f.calm() {
			return false
		}
	}
	t.equalize(r.side)
	k.visits = k.visits[:0]
	reports, b, ok := r.reports, batch{r: r, t: t}, true
	switch f.kind {
	case kindMap:
		ok = b.patchMap(changes, near) && (near == nil || near.askWatched())
	case kindKeyed:
		ok = b.patchKeyed(changes, n)
	default:
		b.patchList(changes, at, n)
	}
	if !ok {
		return false
	}
	if b.flush(); r.reports != reports {
		return false
	}
	for _, v := range k.visits {
		differs := t.differsAt(int(v.slot))
		if differs {
			k.dirty = append(k.dirty, v.slot)
		}
		if trusted && v.change >= 0 && (differs || v.moved) {
			key := changes[v.change].Key
			if _, marked := slices.BinarySearchFunc(marks, key, mirror.Key.Compare); !marked {
				r.marks.distrust(f, key)
				return false
			}
		}
	}
	slices.Sort(k.dirty)
	k.dirty = slices.Compact(k.dirty)
	k.current[r.side], k.current[1-r.side] = true, t.same(0, 1)
	k.number, k.backoff = r.number, max(0, k.backoff-1)
	return true
}

// candidates updates the mirror, and returns the rows that may have changed in
// ascending order. If trusted is set, those that did should all be in marks.
func (r *reader) candidates(f *form, p unsafe.Pointer, k *tracker) (changes []mirror.Change, marks []mirror.Key, trusted bool) {
	at, n := f.shape.Locate(p)
	before, had := k.mirror.Last()
	// Marks apply to one map or slice, and last for one comparison.
	if r.marks.trusts(f) && at == before && k.number+1 == r.number {
		marks, trusted = r.marks.of(at)
	}
	if trusted && !r.marks.audit && (n == had || len(marks) > 0) {
		changes, r.marks.unaudited = k.mirror.Check(p, marks), true
	} else {
		changes = k.mirror.Scan(p)
		if r.scanned != nil {
			r.scanned(k.mirror, changes)
		}
	}
	slices.SortFunc(changes, func(a, b mirror.Change) int { return a.Key.Compare(b.Key) })
	return slices.CompactFunc(changes, func(a, b mirror.Change) bool { return a.Key == b.Key }), marks, trusted
}

func (b *batch) visit(slot int32, change int, moved bool) {
	k := b.t.tracker
	k.visits = append(k.visits, visit{slot, int32(change), moved})
}

// patchList applies changes to a positional list of n rows that starts at first.
func (b *batch) patchList(changes []mirror.Change, first unsafe.Pointer, n int) {
	b.t.grow(n)
	b.t.sides[b.r.side].count = n
	size := b.t.form.goType.Elem().Size()
	for i, c := range changes {
		b.add(int32(c.Key.Number), unsafe.Add(first, uintptr(c.Key.Number)*size))
		b.visit(int32(c.Key.Number), i, false)
	}
}

// patchKeyed applies changes to a keyed list of n rows. It returns false if a
// row is nil or a key is not unique.
func (b *batch) patchKeyed(changes []mirror.Change, n int) bool {
	t, side := b.t, b.r.side
	t.recycle(side)
	s, f := &t.sides[side], t.form
	had := len(s.order)
	remove := func(slot int32) {
		s.live[slot] = 0
		b.visit(slot, -1, false)
	}
	for _, slot := range s.order[min(n, had):] {
		remove(slot)
	}
	for _, c := range changes {
		if i := int(c.Key.Number); i < had {
			remove(s.order[i])
		}
	}
	s.order, s.count = slices.Grow(s.order, max(0, n-had))[:n], n
	t.tracker.reordered = n != had
	for j, c := range changes {
		if c.Row == nil {
			return false
		}
		k := b.r.keyAt(f.key, unsafe.Add(c.Row, f.key.offset))
		slot, ok := t.find(k)
		if !ok {
			slot = t.add(k)
		}
		if s.live[slot] != 0 {
			return false
		}
		i := int(c.Key.Number)
		moved := i >= had || s.order[i] != slot
		s.live[slot], s.order[i] = 1, slot
		t.tracker.reordered = t.tracker.reordered || moved
		b.add(slot, c.Row)
		b.visit(slot, j, moved)
	}
	return true
}

// patchMap applies changes to a map. It returns false if a key needs an
// adaptation, or may collide with another.
func (b *batch) patchMap(changes []mirror.Change, near *sightRows) bool {
	t, side := b.t, b.r.side
	t.recycle(side)
	s, of := &t.sides[side], t.form.key
	for i, c := range changes {
		k := key{c.Key.Number, c.Key.Text}
		if strings.ContainsRune(k.text, utf8.RuneError) || of.kind == kindNumber && !of.source.fits(k.number) {
			return false
		}
		slot, ok := t.find(k)
		if !ok && c.Row == nil {
			continue
		}
		if !ok {
			slot = t.add(k)
		}
		had := s.live[slot] != 0
		s.count -= int(s.live[slot])
		if s.live[slot] = 0; c.Row != nil {
			s.live[slot] = 1
			s.count++
			b.add(slot, c.Row)
		}
		b.visit(slot, i, near != nil && near.move(slot, had, c.Row))
	}
	return true
}

package statesync

import (
	"cmp"
	"slices"
)

// shedder omits the largest values of a state that exceeds its limit. It
// modifies only the side that was just read, so a value reappears as soon as it
// fits.
type shedder struct {
	r     *reader
	large int // a row of this size is omitted individually, instead of its whole list
	buf   []byte
}

// shed shrinks the value in a row by at least excess bytes. It returns false if
// that is impossible or requires an adaptation first.
func (r *reader) shed(f *form, in *row, excess, limit int) bool {
	s := shedder{r: r, large: limit / 16}
	for excess > 0 {
		freed := s.value(f, in, excess)
		if freed <= 0 || len(r.wanted) > 0 {
			return false
		}
		excess -= freed
	}
	return true
}

func (s *shedder) size(f *form, in *row) int {
	s.buf = f.whole(s.buf[:0], in)
	return len(s.buf)
}

// value omits a value or its largest parts, and returns the number of bytes
// saved.
func (s *shedder) value(f *form, in *row, excess int) int {
	switch {
	case !f.sheds():
		return 0
	case f.kind == kindStruct:
		return s.field(f, in, excess)
	case f.kind == kindOptional && in.nums[f.cells.num] == 0:
		return 0
	case f.kind == kindOptional && f.of.kind == kindStruct:
		return s.field(f.of, in, excess)
	}
	of := f
	if f.kind == kindOptional {
		of = f.of
	}
	size := s.size(of, in)
	if of.kind >= kindList {
		if freed := s.rows(in.kids[of.cells.kid], in.side, size, excess); freed > 0 {
			return freed
		}
	}
	if f.kind == kindOptional {
		in.clear(f)
		s.r.report(f, TooLarge)
	} else {
		s.r.want(f, toOptional)
	}
	return size
}

// sheds reports whether a value has a part of variable size that can be omitted.
func (f *form) sheds() bool {
	switch f.kind {
	case kindText:
		return !f.digits && !f.isKey
	case kindOptional:
		return f.of.sheds()
	case kindStruct:
		return slices.ContainsFunc(f.fields, (*form).sheds)
	}
	return f.kind >= kindBytes
}

// field sheds from the largest field of a struct that has something to shed. It
// leaves fields of below-average size alone.
func (s *shedder) field(f *form, in *row, excess int) int {
	var fields []sized
	sum := 0
	for i, x := range f.fields {
		fields = append(fields, sized{i, s.size(x, in)})
		sum += fields[i].size
	}
	for _, x := range largestFirst(fields) {
		if x.size*len(fields) < sum {
			break
		}
		if freed := s.value(f.fields[x.index], in, excess); freed > 0 {
			return freed
		}
	}
	return 0
}

// rows sheds from the large rows of a table, if they make up at least half of its size.
func (s *shedder) rows(t *table, side, size, excess int) (freed int) {
	n, sum := t.sides[side].count, 0
	if t.form.keyed() {
		n = len(t.sides[side].live)
	}
	var large []sized
	for i := range n {
		if t.form.keyed() && t.sides[side].live[i] == 0 {
			continue
		}
		in := t.row(side, i)
		if x := s.size(t.form.of, &in); x >= s.large {
			large, sum = append(large, sized{i, x}), sum+x
		}
	}
	if 2*sum < size || len(large) > 1 && t.form.of.kind != kindStruct && !t.form.keyed() && 2*len(large) > n {
		return 0 // a grid with missing lines is useless
	}
	for _, x := range largestFirst(large) {
		if freed >= excess {
			break
		}
		in := t.row(side, x.index)
		freed += s.value(t.form.of, &in, excess-freed)
		t.touch(x.index)
	}
	return freed
}

type sized struct{ index, size int }

func largestFirst(all []sized) []sized {
	slices.SortStableFunc(all, func(a, b sized) int { return cmp.Compare(b.size, a.size) })
	return all
}

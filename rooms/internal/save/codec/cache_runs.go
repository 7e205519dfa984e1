package codec

import (
	"math/bits"
	"slices"
)

// run is a sequence of cached rows that are pointers or have marks. Until
// resolveRuns, one mark stands for the marks of all of them.
type run struct {
	of    *node // the type of the rows
	rows  []span
	start int // of the first row in its block
}

// rowMark is a mark within a cached row. Its offset is relative to the row's value.
type rowMark struct {
	at   int
	what string
	to   place // the target, if it is the mark of a pointer
}

// takeMarks removes the marks from the given one on, which belong to the row whose value starts at the given offset, and
// returns them. e.seen must have only the pointers within that row.
func (e *encoder) takeMarks(first, value int) []rowMark {
	if len(e.marks) == first {
		return nil
	}
	targets := make([]place, len(e.seen)+1)
	for p, number := range e.seen {
		targets[number] = p
	}
	taken := make([]rowMark, 0, len(e.marks)-first)
	for _, m := range e.marks[first:] {
		taken = append(taken, rowMark{m.at - value, m.what, targets[m.same]})
	}
	clear(e.seen)
	e.marks = e.marks[:first]
	return taken
}

// addresses finds the few addresses that may have been added twice, without a map of all of them.
type addresses struct {
	once, twice []uint64 // bit sets, whose length is a power of two
	repeats     uint64   // not 0 if twice has a bit
}

// reset empties the sets, and sizes them for n addresses.
func (a *addresses) reset(n int) {
	words := 1 << bits.Len(uint(n/2))
	all := slices.Grow(a.once[:0], 2*words)[:2*words]
	clear(all)
	*a = addresses{once: all[:words], twice: all[words:]}
}

// locate returns the bit for an address. Rows are aligned, so each page of the heap gets another rotation of the bits.
func (a *addresses) locate(p uintptr) (word int, bit uint64) {
	return int(p>>9) & (len(a.once) - 1), 1 << ((p>>3 + p>>13*0x9e3779b1>>16) & 63)
}

// add adds an address, unless it is 0.
func (a *addresses) add(p uintptr) {
	if p == 0 {
		return
	}
	word, bit := a.locate(p)
	a.repeats |= a.once[word] & bit
	a.twice[word] |= a.once[word] & bit
	a.once[word] |= bit
}

func (a *addresses) mayRepeat(p uintptr) bool {
	word, bit := a.locate(p)
	return p != 0 && a.twice[word]&bit != 0
}

// resolveRuns replaces the mark of each run with the marks of its rows. Of their pointers, it marks only those that may have
// the same target as another pointer in the state. packMarks drops the marks of those that do not.
func (e *encoder) resolveRuns() {
	all := &e.cache.large.pointers
	all.reset(len(e.seen) + e.runMarks)
	for p := range e.seen {
		all.add(p.at)
	}
	others := false // a row has a mark that is not that of a pointer
	for _, r := range e.runs {
		for i := range r.rows {
			s := &r.rows[i]
			all.add(uintptr(s.at))
			for j := range s.marks {
				all.add(s.marks[j].to.at)
				others = others || s.marks[j].to.at == 0
			}
		}
	}
	if e.seen == nil {
		e.seen = map[place]int{}
	}
	e.moved, e.marks = append(e.moved[:0], e.marks...), e.marks[:0]
	for _, m := range e.moved {
		if m.same >= 0 {
			e.marks = append(e.marks, m)
		} else if all.repeats != 0 || others {
			e.markRun(&e.runs[-m.same-1], m.at, all)
		}
	}
}

// markRun appends the marks of a run that has been encoded at the given offset.
func (e *encoder) markRun(r *run, at int, all *addresses) {
	for i := range r.rows {
		s := &r.rows[i]
		value := at + s.value - r.start
		if p := uintptr(s.at); all.mayRepeat(p) {
			e.marks = append(e.marks, mark{at: value, same: e.number(place{p, 0, r.of.id}), what: sameAs(r.of)})
		}
		for _, m := range s.marks {
			if m.to.at == 0 {
				e.marks = append(e.marks, mark{at: value + m.at, what: m.what})
			} else if all.mayRepeat(m.to.at) {
				e.marks = append(e.marks, mark{at: value + m.at, same: e.number(m.to), what: m.what})
			}
		}
	}
}

// number returns the number of a pointer, after the state has been encoded.
func (e *encoder) number(p place) int {
	if e.seen[p] == 0 {
		e.seen[p] = len(e.seen) + 1
	}
	return e.seen[p]
}

package result

import (
	"cmp"
	"slices"
)

// A patch is a decoded delta: the spans of the new section, in order. None is empty.
//
// Patches are combined before they are applied, so that a long chain copies a large section only once.
type patch []span

// A span of a section has new bytes, or else a range of the old section.
type span struct {
	end     int    // in the new section
	literal []byte // nil for a range
	from    int    // where the range begins in the old section
}

// start returns where span i begins in the new section.
func (p patch) start(i int) int {
	if i == 0 {
		return 0
	}
	return p[i-1].end
}

// size returns the size of the new section.
func (p patch) size() int { return p.start(len(p)) }

// parseDelta decodes a delta for an old section of the given size. The patch aliases delta.
func parseDelta(delta []byte, oldSize int) (p patch, err error) {
	r := reader{b: delta}
	size := int(r.number(maxSection))
	for len(r.b) > 0 && p.size() < size {
		if literal := r.bytes(); len(literal) > 0 {
			p = append(p, span{end: p.size() + len(literal), literal: literal})
		}
		if n := r.number(uint64(oldSize)); n > 0 {
			p = append(p, span{end: p.size() + int(n), from: int(r.number(uint64(oldSize) - n))})
		}
	}
	if p.size() != size || len(r.b) > 0 {
		r.fail()
	}
	return p, r.err
}

// apply returns the new section.
func (p patch) apply(old []byte) []byte {
	b := make([]byte, 0, p.size())
	for _, s := range p {
		if s.literal != nil {
			b = append(b, s.literal...)
		} else {
			b = append(b, old[s.from:][:s.end-len(b)]...)
		}
	}
	return b
}

// combine returns one patch with the effect of several, of which there must be at least one. It works by halves, so each
// span is handled about log(len(patches)) times.
func combine(patches []patch) patch {
	if len(patches) == 1 {
		return patches[0]
	}
	first, second := combine(patches[:len(patches)/2]), combine(patches[len(patches)/2:])
	both := make(patch, 0, len(first)+len(second))
	for i, s := range second {
		if s.literal != nil {
			both = append(both, s)
		} else {
			both = both.appendRange(first, s.from, s.from+s.end-second.start(i))
		}
	}
	return both
}

// appendRange appends the spans that make the bytes from:to of q's new section.
func (p patch) appendRange(q patch, from, to int) patch {
	i, _ := slices.BinarySearchFunc(q, from+1, func(s span, end int) int { return cmp.Compare(s.end, end) })
	for ; from < to; i++ {
		s, skipped := q[i], from-q.start(i)
		n := min(s.end, to) - from
		if s.literal != nil {
			s.literal = s.literal[skipped:][:n]
		} else {
			s.from += skipped
		}
		s.end = p.size() + n
		p, from = append(p, s), from+n
	}
	return p
}

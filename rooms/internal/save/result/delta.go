package result

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// A delta turns an old section into a new one. It is the new length, and then pairs of
// new bytes and a range to copy from the old ones:
//
//	length | each: bytes | length of the range | its offset, unless it is empty

const (
	// maxSection limits what a damaged delta can allocate. No store takes such a state.
	maxSection = 1 << 30
	// minCopy is the shortest range that is cheaper to name than to repeat.
	minCopy = 6
	// minGap is the shortest run between two changes that is searched for unchanged bytes.
	minGap = 16
	// maxAnchor is the longest run that is searched for. It must span several rows of a
	// state, which may look alike but for their keys.
	maxAnchor = 1 << 10
	// maxWalk is the longest gap that is walked instead of divided, if its middle has changed too.
	maxWalk = 4 << 10
	// lostAfter is the number of changed bytes in a row after which a walk looks for another shift.
	lostAfter = 24
	// word is the number of equal bytes from which a walk copies.
	word = 8
	// stepGrowth is the number of changed bytes in a row for which a walk's step grows by one.
	stepGrowth = 64

	// A rewrite finds nothing, so without the following limits it would search each byte hundreds of times.

	// Each search in a row that fails to divide a gap makes the next narrower by a factor of narrowing, up to maxNarrowing.
	narrowing, maxNarrowing = 4, 16
	// Walks may search minWalkSearch bytes, and walkSearchFactor times the bytes that they have reached.
	minWalkSearch, walkSearchFactor = 64 << 10, 2
)

// differ makes a delta. A shift is the offset of some bytes in old, minus their offset in new.
type differ struct {
	old, new []byte
	out      []byte
	written  int // bytes of new that out describes
	from, to int // the last range of new that was found in old; not yet in out
	shift    int // of that range
	worth    int // the size from which a shorter delta is of no use

	searched int // bytes of old, in total
	byWalks  int // their part of that
}

// appendDelta appends the delta from old to new. Its size follows the changes, equal bytes cost only a comparison, and a
// rewrite costs a few passes over new. Once it has more than worth bytes, the rest of new is added as it is.
func appendDelta(b, old, new []byte, worth int) []byte {
	d := differ{old: old, new: new, out: b}
	return d.run(worth)
}

func (d *differ) run(worth int) []byte {
	d.worth = len(d.out) + min(worth, maxSection)
	d.out = binary.AppendUvarint(d.out, uint64(len(d.new)))
	if len(d.old) > 0 {
		d.match(0, len(d.new), 0, len(d.old)-len(d.new), 1)
		d.flush()
	}
	if d.written < len(d.new) {
		d.out = append(appendBytes(d.out, d.new[d.written:]), 0)
	}
	return d.out
}

// match finds the parts of new[lo:hi] in old, given the likely shifts at both ends. Between
// the first and the last change, it locates the middle and matches both halves. It searches the narrow-th
// part of that gap.
func (d *differ) match(lo, hi, left, right, narrow int) {
	if changed := lo - d.to; len(d.out)+max(d.from-d.written, 0)+changed > d.worth {
		return
	}
	n := commonPrefix(d.new[lo:hi], d.oldFrom(lo+left))
	d.found(lo, lo+n, left)
	lo += n
	end := hi
	hi -= commonSuffix(d.new[lo:hi], d.oldUpTo(hi+right))
	if gap := hi - lo; gap >= minGap {
		mid := lo + gap/2
		anchor := min(max(gap/8, minCopy), maxAnchor)
		if shift, ok := d.locate(mid, anchor, gap/narrow, left, right); ok {
			d.match(lo, mid, left, shift, 1)
			d.match(mid, hi, shift, right, 1)
		} else if gap <= maxWalk {
			d.walk(lo, hi, left, right)
		} else {
			narrow = min(narrow*narrowing, maxNarrowing)
			d.match(lo, mid, left, right, narrow)
			d.match(mid, hi, d.shift, right, narrow)
		}
	}
	d.found(hi, end, right)
}

// walk is like match, for a gap with many changes. Those are mostly numbers that keep their
// length, so it follows one shift for as long as that finds something.
func (d *differ) walk(lo, hi, shift, right int) {
	for at, lostAt, patience := lo, lo+lostAfter, word; at+word <= hi; {
		if old := d.oldFrom(at + shift); len(old) >= word && [word]byte(old) == [word]byte(d.new[at:]) {
			from := at - commonSuffix(d.new[lo:at], d.old[:at+shift])
			at += word + commonPrefix(d.new[at+word:hi], old[word:])
			d.found(from, at, shift)
			lo, lostAt, patience = at, at+lostAfter, word
			continue
		}
		if at += 1 + (at-lo)/stepGrowth; at >= lostAt && at+word <= hi {
			shift = d.relocate(at, 4*(at-lo), shift, right)
			lostAt, patience = at+patience, patience+1
		}
	}
}

// relocate returns the shift for a walk that is lost: another within radius, or else the one that it has.
func (d *differ) relocate(at, radius, shift, right int) int {
	allowed, before := minWalkSearch+walkSearchFactor*at-d.byWalks, d.searched
	if other, ok := d.locate(at, word, min(radius, max(allowed, 0)/10), shift, right); ok { // takes about half of that
		shift = other
	}
	d.byWalks += d.searched - before
	return shift
}

// locate returns the shift of n bytes at mid. It prefers shifts near the given ones, and looks no further than gap.
func (d *differ) locate(mid, n, gap, left, right int) (shift int, ok bool) {
	anchor := d.new[mid : mid+n]
	for radius := 0; ; radius = min(8*radius+8, gap) {
		for _, near := range slices.Compact([]int{left, right}) {
			from, to := max(mid+near-radius, 0), min(mid+near+radius+len(anchor), len(d.old))
			if from >= to {
				continue
			}
			if i := bytes.Index(d.old[from:to], anchor); i >= 0 {
				d.searched += i
				return from + i - mid, true
			}
			d.searched += max(to-from-n, 0)
		}
		if radius == gap {
			return 0, false
		}
	}
}

func (d *differ) oldFrom(i int) []byte {
	if i < 0 || i > len(d.old) {
		return nil
	}
	return d.old[i:]
}

func (d *differ) oldUpTo(i int) []byte {
	if i < 0 || i > len(d.old) {
		return nil
	}
	return d.old[:i]
}

// found notes that old has new[from:to]. Ranges are found in ascending order.
func (d *differ) found(from, to, shift int) {
	switch {
	case from == to:
	case from == d.to && shift == d.shift:
		d.to = to
	default:
		d.flush()
		d.from, d.to, d.shift = from, to, shift
	}
}

func (d *differ) flush() {
	if d.to-d.from < minCopy {
		return
	}
	d.out = appendBytes(d.out, d.new[d.written:d.from])
	d.out = binary.AppendUvarint(d.out, uint64(d.to-d.from))
	d.out = binary.AppendUvarint(d.out, uint64(d.from+d.shift))
	d.written = d.to
}

// strides are the sizes in which long runs are compared.
var strides = [...]int{1024, 32}

func commonPrefix(a, b []byte) (n int) {
	limit := min(len(a), len(b))
	for _, k := range strides {
		for n+k <= limit && a[n] == b[n] && bytes.Equal(a[n:n+k], b[n:n+k]) {
			n += k
		}
	}
	for n+word <= limit && [word]byte(a[n:]) == [word]byte(b[n:]) {
		n += word
	}
	for n < limit && a[n] == b[n] {
		n++
	}
	return n
}

func commonSuffix(a, b []byte) int {
	i, j := len(a), len(b)
	for _, k := range strides {
		for k <= min(i, j) && a[i-1] == b[j-1] && bytes.Equal(a[i-k:i], b[j-k:j]) {
			i, j = i-k, j-k
		}
	}
	for word <= min(i, j) && [word]byte(a[i-word:]) == [word]byte(b[j-word:]) {
		i, j = i-word, j-word
	}
	for i > 0 && j > 0 && a[i-1] == b[j-1] {
		i, j = i-1, j-1
	}
	return len(a) - i
}

package statesync

import (
	"encoding/binary"
	"strconv"
)

// whole encodes a complete value.
func (f *form) whole(b []byte, is *row) []byte {
	switch f.kind {
	case kindBool:
		return append(b, byte(is.nums[f.cells.num]))
	case kindNumber:
		return binary.AppendVarint(b, int64(is.nums[f.cells.num]))
	case kindFloat:
		return binary.BigEndian.AppendUint64(b, is.nums[f.cells.num])
	case kindSingle:
		return binary.BigEndian.AppendUint32(b, uint32(is.nums[f.cells.num]))
	case kindText:
		if f.digits {
			return f.appendDigits(b, is.nums[f.cells.num])
		}
		return appendText(b, is.texts[f.cells.text])
	case kindBytes:
		return appendText(b, is.texts[f.cells.text])
	case kindOptional:
		if is.nums[f.cells.num] == 0 {
			return append(b, optionalGone)
		}
		return f.of.whole(append(b, optionalNew), is)
	case kindStruct:
		for _, x := range f.fields {
			b = x.whole(b, is)
		}
		return b
	}
	return is.kids[f.cells.kid].whole(b, is.side)
}

// Operations on an optional value.
const (
	optionalGone = iota
	optionalNew
	optionalChanged
)

func (f *form) appendDigits(b []byte, n uint64) []byte {
	var digits [20]byte
	text := strconv.AppendInt(digits[:0], int64(n), 10)
	if f.source.unsigned() {
		text = strconv.AppendUint(digits[:0], n, 10)
	}
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// differs reports whether a value differs between two rows.
func (f *form) differs(was, is *row) bool {
	c := &f.cells
	if f.kind <= kindSingle || f.digits {
		return was.nums[c.num] != is.nums[c.num]
	}
	for i := c.num; i < c.numEnd; i++ {
		if was.nums[i] != is.nums[i] {
			return true
		}
	}
	for i := c.text; i < c.textEnd; i++ {
		if was.texts[i] != is.texts[i] {
			return true
		}
	}
	for i := c.kid; i < c.kidEnd; i++ {
		if !is.kids[i].same(was.side, is.side) {
			return true
		}
	}
	return false
}

// changes encodes the delta of a value that has changed.
func (f *form) changes(b []byte, was, is *row) []byte {
	switch f.kind {
	case kindNumber:
		return binary.AppendVarint(b, int64(is.nums[f.cells.num]-was.nums[f.cells.num]))
	case kindBytes:
		return appendBytesChanges(b, was.texts[f.cells.text], is.texts[f.cells.text])
	case kindOptional:
		if was.nums[f.cells.num] == 0 || is.nums[f.cells.num] == 0 {
			return f.whole(b, is)
		}
		return f.of.changes(append(b, optionalChanged), was, is)
	case kindStruct:
		set := len(b)
		b = f.appendSet(b, 0)
		for i, x := range f.fields {
			if x.differs(was, is) {
				b[set+i/8] |= 1 << (i % 8)
				b = x.changes(b, was, is)
			}
		}
		return b
	case kindList:
		return is.kids[f.cells.kid].listChanges(b, was.side, is.side)
	case kindKeyed, kindMap:
		return is.kids[f.cells.kid].changes(b, was.side, is.side)
	}
	return f.whole(b, is)
}

// appendBytesChanges encodes the new length, followed by runs: the number of
// unchanged bytes to skip, the run's length, and its bytes. An empty run ends
// the list.
func appendBytesChanges(b []byte, was, is string) []byte {
	b = binary.AppendUvarint(b, uint64(len(is)))
	for from := 0; from < len(is); {
		at := from
		for at < min(len(is), len(was)) && is[at] == was[at] {
			at++
		}
		if at == len(is) {
			break
		}
		end, same := at+1, 0 // a run can include up to two consecutive unchanged bytes
		for i := end; i < len(is) && same < 3; i++ {
			if i < len(was) && is[i] == was[i] {
				same++
			} else {
				end, same = i+1, 0
			}
		}
		b = appendText(binary.AppendUvarint(b, uint64(at-from)), is[at:end])
		from = end
	}
	return append(b, 0, 0)
}

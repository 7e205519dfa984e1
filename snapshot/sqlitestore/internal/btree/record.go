package btree

import (
	"encoding/binary"
	"slices"
)

const (
	maxPayload = 1_000_000_000 // SQLite's own limit
	maxHeader  = 2000 * 9      // for its maximum number of columns
)

// row decodes a cell.
func (f File) row(nd node, cell []byte) Row {
	r := Row{HasID: nd.kind == tableLeaf, Cut: true}
	size, cell := varint(cell)
	if r.HasID {
		r.ID, cell = varint(cell)
	}
	if size > 0 && size <= maxPayload {
		r.Values, r.Cut = decode(f.payload(nd, cell, int(size)))
	}
	return r
}

// payload returns as much of a cell's payload as is readable.
func (f File) payload(nd node, cell []byte, size int) []byte {
	local := nd.localSize(size)
	if local == size || local+4 > len(cell) {
		return cell[:min(local, len(cell))]
	}
	payload, link := slices.Clone(cell[:local]), cell[local:]
	for seen := map[uint32]bool{}; len(payload) < size; {
		n := binary.BigEndian.Uint32(link)
		if link = f.page(n); link == nil || seen[n] {
			break
		}
		seen[n] = true
		part := link[4:min(len(link), 4+size-len(payload))]
		isLast, endsChain := len(payload)+len(part) == size, binary.BigEndian.Uint32(link) == 0
		if isLast != endsChain {
			break
		}
		payload = append(payload, part...)
	}
	return payload
}

// localSize returns how much of a payload is in its cell. The rest is in a chain of overflow pages.
func (nd node) localSize(size int) int {
	least, most := (nd.size-12)*32/255-23, (nd.size-12)*64/255-23
	if nd.kind == tableLeaf {
		most = nd.size - 35
	}
	if size <= most {
		return size
	}
	if filling := least + (size-least)%(nd.size-4); filling <= most {
		return filling
	}
	return least
}

// decode returns the values of a record, and whether some are unreadable.
func decode(record []byte) (values []any, cut bool) {
	headerSize, rest := varint(record)
	start := int64(len(record) - len(rest))
	if headerSize <= start || headerSize > int64(min(len(record), maxHeader)) {
		return nil, true
	}
	types, body := record[start:headerSize], record[headerSize:]
	for len(types) > 0 {
		var serial int64
		serial, types = varint(types)
		size := sizeOf(serial)
		if size < 0 || size > int64(len(body)) {
			values, body, cut = append(values, nil), nil, true
			continue
		}
		values, body = append(values, valueOf(serial, body[:size])), body[size:]
	}
	return values, cut
}

// The serial types of values. Those from 1 to 6 are integers.
const (
	serialNull = 0
	serialZero = 8
	serialOne  = 9
	serialBlob = 12 // the first; blobs are even, and strings odd
)

// sizeOf returns the size of a value, or -1 for a floating-point number or an invalid type.
func sizeOf(serial int64) int64 {
	switch {
	case serial < 0:
		return -1
	case serial < serialBlob:
		return [serialBlob]int64{0, 1, 2, 3, 4, 6, 8, -1, 0, 0, -1, -1}[serial]
	}
	return (serial - serialBlob) / 2
}

func valueOf(serial int64, b []byte) any {
	switch {
	case serial == serialNull:
		return nil
	case serial == serialZero, serial == serialOne:
		return serial - serialZero
	case serial >= serialBlob && serial%2 == 0:
		return append([]byte{}, b...)
	case serial >= serialBlob:
		return string(b)
	}
	n := int64(int8(b[0]))
	for _, next := range b[1:] {
		n = n<<8 | int64(next)
	}
	return n
}

// varint returns the number with which b begins, or -1 if that is incomplete, and the rest of b.
func varint(b []byte) (n int64, rest []byte) {
	for i, next := range b {
		if i == 8 {
			return n<<8 | int64(next), b[9:]
		}
		n = n<<7 | int64(next&0x7f)
		if next < 0x80 {
			return n, b[i+1:]
		}
	}
	return -1, nil
}

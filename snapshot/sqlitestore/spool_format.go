package sqlitestore

import (
	"bytes"
	"encoding/binary"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/snapshot"
)

// A row of the table spool lists its records twice, so that damage to either list loses nothing.
//
// Its contents are a JSON object, in which a key may repeat. The keys are those of spooled, and the values are
// [seq, n, position, length]. The last two members are in letters, and have the value null: a [stamp], and a seal, which is a
// checksum of the others.
//
// Its data is the byte framedData, a frame for each record, and zeros that pad the row:
//
//	uvarint key | uvarint seq | uvarint n | uvarint length | u32 checksum | data
//
// Earlier releases take only the numbers from the contents, and ignore other members. Rows up to 0.12.0 have neither a stamp
// nor padding. Those of 0.10.0 have no seal or frames either, and their data begins with 0.
const (
	framedData = 0xff
	sumSize    = 4
	sealSize   = len(`,"12345678":null}`)
	stampSize  = len(`,"":null`) + 2*stampLetters
	// stampLetters is the length of each number in a stamp.
	stampLetters = 16
	// stampsPerMS is the resolution of a stamp's time.
	stampsPerMS = 1000
)

// rowBytes returns the size of a row with these records once it is stamped and sealed, without its padding.
func rowBytes(contents, data []byte) int {
	return len(contents) + stampSize + sealSize + max(len(data), 1)
}

// stamp reveals rows that are valid but outdated, as after a write that the disk has lost. A row that has never been filled has
// the zero value.
type stamp struct {
	written uint64 // when the row was written; it grows with each write of its writer
	sum     uint64 // of written over all rows of that writer, at that time
}

// time returns when the row was written, in Unix milliseconds.
func (s stamp) time() int64 { return int64(s.written / stampsPerMS) }

// appendTo adds the stamp to contents that have all their records.
func (s stamp) appendTo(contents []byte) []byte {
	b := appendLetters(beginMember(contents), s.written, stampLetters)
	return append(appendLetters(b, s.sum, stampLetters), `":null`...)
}

// stampOf returns the stamp of sealed contents, if they have one.
func stampOf(contents []byte) (s stamp, found bool) {
	rest, found := bytes.CutSuffix(contents[:len(contents)-sealSize], []byte(`":null`))
	if !found || len(rest) < 2*stampLetters {
		return s, false
	}
	letters := rest[len(rest)-2*stampLetters:]
	return stamp{parseLetters(letters[:stampLetters]), parseLetters(letters[stampLetters:])}, true
}

// beginMember appends what precedes the key of the next member.
func beginMember(contents []byte) []byte {
	if len(contents) == 0 {
		return append(contents, '{', '"')
	}
	return append(contents, ',', '"')
}

// appendLetters appends the lowest hexadecimal digits of n as letters, the lowest first.
func appendLetters(b []byte, n uint64, digits int) []byte {
	for i := range digits {
		b = append(b, 'a'+byte(n>>(4*i))%16)
	}
	return b
}

func parseLetters(letters []byte) (n uint64) {
	for i, letter := range letters {
		n |= uint64(letter-'a') << (4 * i)
	}
	return n
}

// record is a checkpoint that covers the entries up to n or, if seq is 0, entry n.
type record struct {
	key    int64
	seq, n uint64
	data   []byte
	sum    uint32
	hasSum bool
}

// sumFor returns the checksum that the record has if it is intact, and was written under the claim.
func (r record) sumFor(c snapshot.Claim) uint32 {
	return checksum(c.Room, r.data, [3]uint64{r.n, r.seq, uint64(c.Epoch)})
}

// appendTo adds the record to the contents and the data of a row that is not sealed yet.
func (r record) appendTo(contents, data []byte) (_, _ []byte) {
	b := beginMember(contents)
	if len(contents) == 0 {
		data = append(data[:0], framedData)
	}
	for _, number := range [...]uint64{uint64(r.key), r.seq, r.n, uint64(len(r.data))} {
		data = binary.AppendUvarint(data, number)
	}
	data = binary.BigEndian.AppendUint32(data, r.sum)
	b = append(strconv.AppendInt(b, r.key, 10), `":[`...)
	for _, number := range [...]uint64{r.seq, r.n, uint64(len(data) + 1), uint64(len(r.data))} {
		b = append(strconv.AppendUint(b, number, 10), ',')
	}
	b[len(b)-1] = ']'
	return b, append(data, r.data...)
}

// appendSeal appends the seal of contents to b.
func appendSeal(b, contents []byte) []byte {
	b = appendLetters(append(b, `,"`...), xxhash.Sum64(contents), 8)
	return append(b, `":null}`...)
}

// isSealed reports whether contents end with their seal.
func isSealed(contents []byte) bool {
	at := len(contents) - sealSize
	return at > 0 && bytes.Equal(contents[at:], appendSeal(make([]byte, 0, sealSize), contents[:at]))
}

// listedRecords calls f with the records that a row's contents list, and reports whether it could read the whole list. A
// record with a checksum has no data if the row lacks that.
func listedRecords(contents, data []byte, hasSums bool, f func(record)) (complete bool) {
	complete = true
	for member := range bytes.SplitSeq(contents, []byte("]")) {
		numbers, count := numbersIn(member)
		r := record{key: int64(numbers[0]), seq: numbers[1], n: numbers[2], hasSum: hasSums}
		from, to := int64(numbers[3])-1, int64(numbers[3]+numbers[4])-1
		present := from >= 0 && to <= int64(len(data))
		if present {
			r.data = data[from:to:to]
		}
		if present && hasSums && from >= sumSize {
			r.sum = binary.BigEndian.Uint32(data[from-sumSize:])
		}
		switch {
		case count == len(numbers) && (present || hasSums):
			f(r)
		case count > 0 || !bytes.HasSuffix(member, []byte("}")):
			complete = false
		}
	}
	return complete
}

// numbersIn returns the first numbers in a member of a row's contents, and counts all. It skips those that are too long.
func numbersIn(member []byte) (numbers [5]uint64, count int) {
	const limit = 1 << 62 // the sum of two still fits an int64
	isDigit := func(at int) bool { return at < len(member) && '0' <= member[at] && member[at] <= '9' }
	for at := 0; at < len(member); at++ {
		if !isDigit(at) {
			continue
		}
		var n uint64
		for ; isDigit(at); at++ {
			n = min(n, limit/8)*10 + uint64(member[at]-'0') // it stays above the limit, and cannot overflow
		}
		if n >= limit {
			continue
		}
		if count < len(numbers) {
			numbers[count] = n
		}
		count++
	}
	return numbers, count
}

// framedRecords calls f with the records in the frames of a row's data, and reports whether it could read all frames.
func framedRecords(data []byte, f func(record)) (complete bool) {
	if len(data) == 0 {
		return false
	}
	for data = data[1:]; len(data) > 0; {
		if data[0] == 0 { // no key begins so
			return len(bytes.TrimLeft(data, "\x00")) == 0
		}
		var numbers [4]uint64
		for i := range numbers {
			n, size := binary.Uvarint(data)
			if size <= 0 {
				return false
			}
			numbers[i], data = n, data[size:]
		}
		key, length := int64(numbers[0]), numbers[3]
		if key == 0 || len(data) < sumSize || length > uint64(len(data)-sumSize) {
			return false
		}
		f(record{key, numbers[1], numbers[2], data[sumSize:][:length:length], binary.BigEndian.Uint32(data), true})
		data = data[sumSize+length:]
	}
	return true
}

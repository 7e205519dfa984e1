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
// [seq, n, position, length]. The last member is a seal: a checksum of the others, in letters, with the value null.
//
// Its data is the byte framedData, followed by a frame for each record:
//
//	uvarint key | uvarint seq | uvarint n | uvarint length | u32 checksum | data
//
// 0.10.0 reads only the numbers of the contents. Its own rows have neither a seal nor frames, and their data begins with 0.
const (
	framedData = 0xff
	sumSize    = 4
	sealSize   = len(`,"12345678":null}`)
)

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
	b := append(contents, ',', '"')
	if len(contents) == 0 {
		b[0], data = '{', append(data[:0], framedData)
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
	sum := xxhash.Sum64(contents)
	b = append(b, `,"`...)
	for i := range 8 {
		b = append(b, 'a'+byte(sum>>(4*i))%16)
	}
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
		var numbers [5]uint64
		count := 0
		for field := range bytes.FieldsFuncSeq(member, func(r rune) bool { return r < '0' || r > '9' }) {
			if n, err := strconv.ParseUint(string(field), 10, 62); err == nil {
				numbers[count%len(numbers)] = n
				count++
			}
		}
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

// framedRecords calls f with the records in the frames of a row's data, and reports whether it could read all frames.
func framedRecords(data []byte, f func(record)) (complete bool) {
	if len(data) == 0 {
		return false
	}
	for data = data[1:]; len(data) > 0; {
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

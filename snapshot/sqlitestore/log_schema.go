package sqlitestore

import (
	"encoding/binary"

	"github.com/limpet-games/limpet/wire"
)

// logSchema is not covered by the schema version.
//
// A row of _log describes a host's log. Its rooms need the batches from first on, and those up to last were durable when its
// process committed at seen, in Unix milliseconds. committed is the time of the last commit of any process, in nanoseconds.
//
// _logged has the rooms whose rows may lack records of a log. The upper half of a key is the ID of that log. A room gets a new
// key whenever it enters a log, and records with other keys do not count.
//
// Hosts set lease.logs, because those of 0.14.0 write no log beside a lease without it.
const logSchema = `
CREATE TABLE _log (id INTEGER PRIMARY KEY, first INTEGER NOT NULL, last INTEGER NOT NULL, seen INTEGER NOT NULL, committed INTEGER NOT NULL);
CREATE TABLE _logged (key INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);
ALTER TABLE lease ADD COLUMN logs INTEGER NOT NULL DEFAULT 0;
`

// logSuffix, after the path of the database, is the prefix of the logs' files.
const logSuffix = "-log"

// keyBits is the length of the lower half of a key.
const keyBits = 32

func logOf(key int64) int64 { return key >> keyBits }

// keysOf returns the lowest and the highest key of a log.
func keysOf(log int64) (lowest, highest int64) {
	return log << keyBits, log<<keyBits | (1<<keyBits - 1)
}

// record is a checkpoint that covers the entries up to n or, if seq is 0, entry n.
type record struct {
	key    int64
	epoch  wire.Epoch // 0 in a spool
	seq, n uint64
	data   []byte
}

// appendTo adds the record to the data of a batch:
//
//	uvarint lower half of the key | uvarint epoch | uvarint seq | uvarint n | uvarint length | data
func (r record) appendTo(batch []byte) []byte {
	for _, number := range [...]uint64{uint64(uint32(r.key)), uint64(r.epoch), r.seq, r.n, uint64(len(r.data))} {
		batch = binary.AppendUvarint(batch, number)
	}
	return append(batch, r.data...)
}

// parseRecords calls f with the records in the data of a batch, and reports whether that is well formed.
func parseRecords(log int64, batch []byte, f func(record)) bool {
	for len(batch) > 0 {
		var numbers [5]uint64
		rest, ok := cutUvarints(batch, numbers[:])
		length := numbers[4]
		if !ok || length > uint64(len(rest)) {
			return false
		}
		f(record{log<<keyBits | int64(uint32(numbers[0])), wire.Epoch(numbers[1]), numbers[2], numbers[3], rest[:length:length]})
		batch = rest[length:]
	}
	return true
}

// cutUvarints fills numbers from the beginning of data.
func cutUvarints(data []byte, numbers []uint64) (rest []byte, ok bool) {
	for i := range numbers {
		n, size := binary.Uvarint(data)
		if size <= 0 {
			return nil, false
		}
		numbers[i], data = n, data[size:]
	}
	return data, true
}

package sqlitestore

import (
	"database/sql"
	"encoding/binary"
	"errors"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/wire"
)

// witnessSchema, like reminders, is not covered by the schema version. Earlier releases ignore a table whose name begins with
// an underscore, and leave the new columns NULL, which means unchecked.
//
// SQLite does not notice a page that is valid but outdated, as after a write that the disk has lost. So each room has a
// witness on another page: a version that the room has reached. A room that is behind its witness, or absent, is damaged.
// The reverse means nothing, because releases before 0.11.0 only run the triggers.
//
// The witness with the empty name says that all rooms have one. Verify adds those of an older file.
const witnessSchema = `
CREATE TABLE _witness (
	name TEXT PRIMARY KEY,
	incarnation INTEGER NOT NULL,
	epoch INTEGER NOT NULL,
	seq INTEGER NOT NULL,
	entry INTEGER NOT NULL
) WITHOUT ROWID;
CREATE TRIGGER witness_insert AFTER INSERT ON room BEGIN
	INSERT INTO _witness VALUES (new.name, new.incarnation, new.epoch, 0, 0) ON CONFLICT DO NOTHING;
END;
ALTER TABLE journal ADD COLUMN sum INTEGER;
ALTER TABLE spool_writer ADD COLUMN tally INTEGER;
` + witnessDeletions

const (
	witnessDeletions   = "CREATE TRIGGER witness_delete AFTER DELETE ON room BEGIN DELETE FROM _witness WHERE name = old.name; END;"
	insertAllWitnessed = "INSERT OR IGNORE INTO _witness VALUES ('', 0, 0, 0, 0)"
	selectAllWitnessed = "SELECT EXISTS (SELECT 1 FROM _witness WHERE name = '')"
)

// version says how far a room has come. The zero value is that of an absent room.
type version struct {
	incarnation, epoch int64
	seq                int64 // of the checkpoint, or closedSeq
	entry              int64 // the last of the journal
}

const closedSeq = math.MaxInt64

// behind reports whether v lacks a claim, a checkpoint or a close that other has.
func (v version) behind(other version) bool {
	if v.epoch != other.epoch {
		return v.epoch < other.epoch
	}
	return v.seq < other.seq
}

// lacksEntries reports whether v's journal is shorter than other's. Under a later claim, Mend may have shortened it.
func (v version) lacksEntries(other version) bool {
	return v.epoch == other.epoch && v.seq != closedSeq && v.entry < other.entry
}

// witness records that a room has reached v, unless its witness is further.
func witness(tx *conn, room wire.RoomID, v version) error {
	return tx.Exec(`INSERT INTO _witness VALUES (?1, ?2, ?3, ?4, ?5)
		ON CONFLICT (name) DO UPDATE SET incarnation = ?2, epoch = ?3, seq = ?4, entry = ?5 WHERE (epoch, seq) <= (?3, ?4)`,
		string(room), v.incarnation, v.epoch, v.seq, v.entry)
}

// readWitness returns the zero value if the room has none.
func readWitness(q *conn, room wire.RoomID) (v version, err error) {
	err = q.QueryRow("SELECT incarnation, epoch, seq, entry FROM _witness WHERE name = ?", string(room)).
		Scan(&v.incarnation, &v.epoch, &v.seq, &v.entry)
	if errors.Is(err, sql.ErrNoRows) {
		return version{}, nil
	}
	return v, err
}

// checksum covers data, and the room and the numbers that say where it belongs.
func checksum(room wire.RoomID, data []byte, place [3]uint64) uint32 {
	b := make([]byte, 0, 5*8)
	for _, n := range [...]uint64{xxhash.Sum64String(string(room)), xxhash.Sum64(data), place[0], place[1], place[2]} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return uint32(xxhash.Sum64(b))
}

// entrySum returns the column sum of a room's nth journal entry.
func entrySum(room wire.RoomID, n uint64, entry []byte) int64 {
	return int64(checksum(room, entry, [3]uint64{n}))
}

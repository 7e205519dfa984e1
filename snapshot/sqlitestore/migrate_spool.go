package sqlitestore

import (
	"bytes"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file reads the spools in which releases from 0.10.0 to 0.13.0 keep the latest writes of busy rooms.

// spoolSchema, like reminders, is not covered by the schema version.
//
// A row of spool holds several records: see framedData. A record counts while its room is in spooled, unless the room's rows
// already have it. In spool_writer, seen is the time of a write that the writer's rows must have.
//
// Deleting a row of spool_writer applies that writer's records. That is a trigger, so that an export or a person
// with the sqlite3 shell can do it too. Hosts keep lease.spools equal to lease.seen: see readProgress.
const spoolSchema = `
ALTER TABLE lease ADD COLUMN spools INTEGER NOT NULL DEFAULT 0;
CREATE TABLE spool_writer (id INTEGER PRIMARY KEY AUTOINCREMENT, seen INTEGER NOT NULL);
CREATE TABLE spooled (key INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE, writer INTEGER NOT NULL);
CREATE TABLE spool (id INTEGER PRIMARY KEY, writer INTEGER NOT NULL, contents TEXT NOT NULL, data BLOB NOT NULL);

CREATE VIEW spool_save (key, seq, base, data) AS SELECT 0, 0, 0, 0 WHERE FALSE;
CREATE TRIGGER spool_save_row INSTEAD OF INSERT ON spool_save BEGIN
	UPDATE room SET seq = new.seq, base = new.base, prev = data, data = new.data
	WHERE name = (SELECT name FROM spooled WHERE key = new.key) AND seq < new.seq;
END;
`

// spoolTrigger applies a spool. It avoids syntax that makes tools before SQLite 3.38 reject the file, and
// verifies no checksums.
const spoolTrigger = `
DROP TRIGGER IF EXISTS spool_apply;
CREATE TRIGGER spool_apply BEFORE DELETE ON spool_writer BEGIN
	INSERT INTO spool_save
	SELECT CAST(key AS INTEGER), json_extract(value, '$[0]'), json_extract(value, '$[1]'),
		(SELECT substr(data, json_extract(value, '$[2]'), json_extract(value, '$[3]')) FROM spool WHERE id = saves.id)
	FROM (
		SELECT r.key, s.id, r.value, row_number() OVER (PARTITION BY r.key ORDER BY json_extract(r.value, '$[0]') DESC) AS age
		FROM spool s, json_each(s.contents) r WHERE s.writer = old.id AND r.value NOT LIKE '[0,%'
	) saves WHERE age <= 2 ORDER BY age DESC, id;

	DELETE FROM journal WHERE (name, n) IN (
		SELECT name, n FROM spooled CROSS JOIN room USING (name) CROSS JOIN journal USING (name) WHERE writer = old.id AND n <= base
	);
	INSERT INTO journal (name, n, entry)
	SELECT name, json_extract(r.value, '$[1]'), substr(s.data, json_extract(r.value, '$[2]'), json_extract(r.value, '$[3]'))
	FROM spool s CROSS JOIN json_each(s.contents) r CROSS JOIN spooled m ON m.key = CAST(r.key AS INTEGER) CROSS JOIN room USING (name)
	WHERE s.writer = old.id AND r.value LIKE '[0,%' AND json_extract(r.value, '$[1]') > base
	ON CONFLICT DO NOTHING;

	DELETE FROM spool WHERE writer = old.id;
	DELETE FROM spooled WHERE writer = old.id;
END;
`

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
	// stampLetters is the length of each number in a stamp.
	stampLetters = 16
	// stampsPerMS is the resolution of a stamp's time.
	stampsPerMS = 1000
)

// stamp reveals rows that are valid but outdated, as after a write that the disk has lost. A row that has never been filled has
// the zero value.
type stamp struct {
	written uint64 // when the row was written; it grows with each write of its writer
	sum     uint64 // of written over all rows of that writer, at that time
}

// time returns when the row was written, in Unix milliseconds.
func (s stamp) time() int64 { return int64(s.written / stampsPerMS) }

// stampOf returns the stamp of sealed contents, if they have one.
func stampOf(contents []byte) (s stamp, found bool) {
	rest, found := bytes.CutSuffix(contents[:len(contents)-sealSize], []byte(`":null`))
	if !found || len(rest) < 2*stampLetters {
		return s, false
	}
	letters := rest[len(rest)-2*stampLetters:]
	return stamp{parseLetters(letters[:stampLetters]), parseLetters(letters[stampLetters:])}, true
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

// spoolRecord is a record with its checksum, if it has one.
type spoolRecord struct {
	record
	sum    uint32
	hasSum bool
}

// sumFor returns the checksum that the record has if it is intact, and was written under the claim.
func (r spoolRecord) sumFor(c snapshot.Claim) uint32 {
	return checksum(c.Room, r.data, [3]uint64{r.n, r.seq, uint64(c.Epoch)})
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
func listedRecords(contents, data []byte, hasSums bool, f func(spoolRecord)) (complete bool) {
	complete = true
	for member := range bytes.SplitSeq(contents, []byte("]")) {
		numbers, count := numbersIn(member)
		r := spoolRecord{record: record{key: int64(numbers[0]), seq: numbers[1], n: numbers[2]}, hasSum: hasSums}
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
func framedRecords(data []byte, f func(spoolRecord)) (complete bool) {
	if len(data) == 0 {
		return false
	}
	for data = data[1:]; len(data) > 0; {
		if data[0] == 0 { // no key begins so
			return len(bytes.TrimLeft(data, "\x00")) == 0
		}
		var numbers [4]uint64
		var ok bool
		if data, ok = cutUvarints(data, numbers[:]); !ok {
			return false
		}
		key, length := int64(numbers[0]), numbers[3]
		if key == 0 || len(data) < sumSize || length > uint64(len(data)-sumSize) {
			return false
		}
		f(spoolRecord{record{key, 0, numbers[1], numbers[2], data[sumSize:][:length:length]}, binary.BigEndian.Uint32(data), true})
		data = data[sumSize+length:]
	}
	return true
}

// replaySpools adds the records of all spools to the drafts with their keys, and reports damage to found. It reads the spool once.
func (l layout) replaySpools(tx *conn, drafts map[int64]*draft, found *damageLog) error {
	audits, err := l.beginAudits(tx)
	if err != nil {
		return err
	}
	var filter []byte // most rows lack a given room
	if len(drafts) == 1 {
		filter = fmt.Appendf(nil, `"%d"`, slices.Collect(maps.Keys(drafts))[0])
	}
	add := func(r spoolRecord) {
		if d := drafts[r.key]; d != nil {
			d.replay(r.record, !r.hasSum || r.sum == r.sumFor(d.claim))
		}
	}
	complete := true
	rows := tx.Query("SELECT id, writer, contents FROM spool ORDER BY id")
	defer rows.Close()
	for rows.Next() {
		var id, writer int64
		var contents, data []byte
		if err := rows.Scan(&id, &writer, &contents); err != nil {
			return err
		}
		a, seals := audits[writer]
		sealed := isSealed(contents)
		if seals {
			a.count(id, contents, sealed)
		}
		if trusted := sealed || !seals; trusted && !bytes.Contains(contents, filter) {
			continue
		}
		if err := tx.QueryRow("SELECT data FROM spool WHERE id = ?", id).Scan(&data); errors.Is(err, sql.ErrNoRows) {
			return damagef("the rows of the spool are out of order")
		} else if err != nil {
			return err
		}
		if framed := seals || bytes.HasPrefix(data, []byte{framedData}); framed && !sealed {
			found.add(damagef("a row of the spool has a wrong checksum"))
			complete = framedRecords(data, add) && complete
		} else {
			complete = listedRecords(contents, data, sealed, add) && complete
		}
	}
	if err := rows.Err(); err != nil {
		return err
	}
	for _, a := range audits {
		complete = complete && a.balances()
	}
	if !complete {
		found.incomplete("spool")
	}
	for _, d := range drafts {
		if d.rewound {
			found.rewound(d.claim.Room)
		}
	}
	return nil
}

// audit checks that none of a writer's rows is missing or outdated.
type audit struct {
	tally int64 // less the IDs of the rows so far
	seen  int64

	stamped bool
	latest  stamp
	sum     uint64 // of the times in the stamps so far
}

// beginAudits returns an audit for each writer, except those of 0.10.0, which keep no tally.
func (l layout) beginAudits(tx *conn) (map[int64]*audit, error) {
	if l < withWitnesses {
		return nil, nil
	}
	audits := map[int64]*audit{}
	rows := tx.Query("SELECT id, tally, seen FROM spool_writer WHERE tally IS NOT NULL")
	defer rows.Close()
	for rows.Next() {
		var id int64
		a := new(audit)
		if err := rows.Scan(&id, &a.tally, &a.seen); err != nil {
			return nil, err
		}
		audits[id] = a
	}
	return audits, rows.Err()
}

// count adds a row.
func (a *audit) count(id int64, contents []byte, sealed bool) {
	a.tally -= id
	if !sealed {
		return
	}
	s, found := stampOf(contents)
	a.stamped, a.sum = a.stamped || found, a.sum+s.written
	if s.written > a.latest.written {
		a.latest = s
	}
}

// balances reports whether the rows are complete. The latest row vouches for the others, and spool_writer for that one.
func (a *audit) balances() bool {
	upToDate := a.latest.sum == a.sum && a.latest.time() >= a.seen
	return a.tally == 0 && (upToDate || !a.stamped)
}

// ofWriter selects the spooled rooms of a writer, and those that damage has left without one.
const ofWriter = "(writer = ? OR writer NOT IN (SELECT id FROM spool_writer))"

// spooledDrafts returns the drafts of the rows of spooled that meet a condition.
func spooledDrafts(tx *conn, found *damageLog, condition string, args ...any) (map[int64]*draft, error) {
	l, err := readLayout(tx)
	if err != nil {
		return nil, err
	}
	drafts, err := selectDrafts(tx, "spooled", condition, args...)
	if err != nil {
		return nil, err
	}
	return drafts, l.replaySpools(tx, drafts, found)
}

// releaseFromSpool applies the spool that has a room, and reports whether there is one.
func (s *Store) releaseFromSpool(tx *conn, room wire.RoomID) (released bool, err error) {
	var writer int64
	err = tx.QueryRow("SELECT writer FROM spooled WHERE name = ?", string(room)).Scan(&writer)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return false, nil
	case err != nil:
		return false, err
	case s.damage.blocking.Load():
		return true, applySpooledRoom(tx, &s.damage, writer, room)
	}
	return true, applySpool(tx, &s.damage, writer)
}

// applyAbandonedSpool applies a spool whose process no longer writes it, if there is one.
func (s *Store) applyAbandonedSpool(tx *conn) error {
	if s.damage.blocking.Load() {
		return nil
	}
	var writer int64
	err := tx.QueryRow("SELECT id FROM spool_writer WHERE seen < ?", s.clock()-abandonedAfter.Milliseconds()).Scan(&writer)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	return applySpool(tx, &s.damage, writer)
}

// applySpool writes a writer's drafts, and deletes its spool, so that the trigger finds nothing to do. It fails if that would
// delete the records of a room without a draft, whose row must be unreadable.
func applySpool(tx *conn, found *damageLog, writer int64) error {
	drafts, err := spooledDrafts(tx, found, ofWriter, writer)
	if err == nil {
		err = release(tx, "spooled", maps.Values(drafts))
	}
	if err != nil {
		return err
	}
	var left bool
	if err := tx.QueryRow("SELECT EXISTS (SELECT 1 FROM spooled WHERE writer = ?)", writer).Scan(&left); err != nil {
		return err
	} else if left {
		return errOutdated
	}
	return inOrder(tx, statement{"DELETE FROM spool WHERE writer = ?", []any{writer}}, statement{"DELETE FROM spool_writer WHERE id = ?", []any{writer}})
}

// applySpooledRoom applies only one room's records of a spool, because other rooms in it may be damaged. It negates the ID of
// that spool, so that its process, if it still runs, drops its drafts.
func applySpooledRoom(tx *conn, found *damageLog, writer int64, room wire.RoomID) error {
	if writer > 0 {
		err := inOrder(tx, statement{"UPDATE spool_writer SET id = -id WHERE id = ?", []any{writer}},
			statement{"UPDATE spooled SET writer = -writer WHERE writer = ?", []any{writer}},
			statement{"UPDATE spool SET writer = -writer WHERE writer = ?", []any{writer}})
		if err != nil {
			return err
		}
	}
	drafts, err := spooledDrafts(tx, found, "name = ?", string(room))
	if err != nil {
		return err
	}
	return release(tx, "spooled", maps.Values(drafts))
}

// applySpools applies all spools of a database that no host uses.
func applySpools(tx *conn, found *damageLog) error {
	drafts, err := spooledDrafts(tx, found, "TRUE")
	if err == nil {
		err = release(tx, "spooled", maps.Values(drafts))
	}
	if err != nil {
		return err
	}
	return tx.Script("DELETE FROM spool; DELETE FROM spooled; DELETE FROM spool_writer")
}

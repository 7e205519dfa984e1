package sqlitestore

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/snapshot"
)

// record is a checkpoint that covers the entries up to n or, if seq is 0, entry n.
type record struct {
	key    int64
	seq, n uint64
	data   []byte
}

// appendTo adds the record to the contents and the data of a row, in the format that spoolSchema describes, but without the
// closing brace.
func (r record) appendTo(contents, data []byte) (_, _ []byte) {
	b := append(contents, ',', '"')
	if len(contents) == 0 {
		b[0], data = '{', append(data[:0], 0) // substr of an empty blob is NULL
	}
	b = append(strconv.AppendInt(b, r.key, 10), `":[`...)
	for _, number := range [...]uint64{r.seq, r.n, uint64(len(data) + 1), uint64(len(r.data))} {
		b = append(strconv.AppendUint(b, number, 10), ',')
	}
	b[len(b)-1] = ']'
	return b, append(data, r.data...)
}

var errSpoolDamaged = fmt.Errorf("%s is damaged: invalid contents of a spool", FileName)

// eachRecord calls f with the records of a row.
func eachRecord(contents string, data []byte, f func(record) error) error {
	var numbers [5]uint64
	i := 0
	for field := range strings.FieldsFuncSeq(contents, func(r rune) bool { return r < '0' || r > '9' }) {
		var err error
		if numbers[i], err = strconv.ParseUint(field, 10, 63); err != nil {
			return errSpoolDamaged
		}
		if i++; i < len(numbers) {
			continue
		}
		from, to := numbers[3]-1, numbers[3]-1+numbers[4]
		if from > to || to > uint64(len(data)) {
			return errSpoolDamaged
		}
		if err := f(record{int64(numbers[0]), numbers[1], numbers[2], data[from:to:to]}); err != nil {
			return err
		}
		i = 0
	}
	if i != 0 {
		return errSpoolDamaged
	}
	return nil
}

// replay adds records to the drafts with their keys. The query selects the contents and the data of rows, in order.
func replay(tx *conn, drafts map[int64]*draft, query string, args ...any) error {
	rows := tx.Query(query, args...)
	defer rows.Close()
	for rows.Next() {
		var contents string
		var data []byte
		if err := rows.Scan(&contents, &data); err != nil {
			return err
		}
		err := eachRecord(contents, data, func(r record) error {
			switch d := drafts[r.key]; {
			case d == nil:
			case r.seq > d.seq:
				d.save(r.seq, r.n, bytes.Clone(r.data))
			case r.seq == 0 && r.n == d.journal.Last()+1:
				d.journal.Entries = append(d.journal.Entries, bytes.Clone(r.data))
			case r.seq == 0 && r.n > d.journal.Last():
				return errSpoolDamaged
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return rows.Err()
}

// loadedRows is the result of loading the rows of a spooled room, whose checkpoint has the number seq.
type loadedRows struct {
	*snapshot.LoadResult
	seq uint64
}

// addSpooled adds the rooms' records to their results. It reads the spool once.
func addSpooled(tx *conn, rooms []loadedRows) error {
	drafts, keys := map[int64]*draft{}, make([]int64, len(rooms))
	for i, r := range rooms {
		if err := tx.QueryRow("SELECT key FROM spooled WHERE name = ?", string(r.Claim.Room)).Scan(&keys[i]); err != nil {
			return err
		}
		drafts[keys[i]] = &draft{seq: r.seq, data: r.Data, journal: r.Journal}
	}
	filter := "" // most rows lack a given room
	if len(drafts) == 1 {
		filter = fmt.Sprintf(`"%d"`, keys[0])
	}
	err := replay(tx, drafts, "SELECT contents, data FROM spool WHERE instr(contents, ?) ORDER BY id", filter)
	for i, r := range rooms {
		r.Data, r.Journal = drafts[keys[i]].data, drafts[keys[i]].journal
	}
	return err
}

// readDrafts returns the drafts that another process has, or had.
func readDrafts(tx *conn, writer int64) (map[int64]*draft, error) {
	rows := tx.Query("SELECT name, "+draftColumns+" FROM spooled CROSS JOIN room USING (name) WHERE writer = ?", writer)
	defer rows.Close()
	drafts := map[int64]*draft{}
	for rows.Next() {
		d := new(draft)
		if err := rows.Scan((*string)(&d.claim.Room), &d.seq, &d.base, &d.journal.Base, &d.saved, &d.key); err != nil {
			return nil, err
		}
		drafts[d.key] = d
	}
	if err := rows.Err(); err != nil {
		return nil, err
	}
	return drafts, replay(tx, drafts, "SELECT contents, data FROM spool WHERE writer = ? ORDER BY id", writer)
}

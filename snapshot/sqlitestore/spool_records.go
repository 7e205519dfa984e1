package sqlitestore

import (
	"bytes"
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// replay adds a record to the draft. A damaged or missing record ends the room's journal, until a checkpoint covers it.
func (d *draft) replay(r record) {
	isCheckpoint := r.seq > 0
	switch {
	case isCheckpoint && r.seq <= d.seq, !isCheckpoint && r.n <= d.journal.Last(): // the room's rows have it
	case r.hasSum && r.sum != r.sumFor(d.claim):
		d.rewound, d.unusable = true, append(d.unusable, r.clone())
	case isCheckpoint:
		d.save(r.seq, r.n, bytes.Clone(r.data))
		d.unusable = slices.DeleteFunc(d.unusable, func(u record) bool { return u.n <= r.n })
		d.rewound = len(d.unusable) > 0
	case r.n == d.journal.Last()+1:
		d.journal.Entries = append(d.journal.Entries, bytes.Clone(r.data))
	default:
		d.rewound, d.unusable = true, append(d.unusable, r.clone())
	}
}

func (r record) clone() record {
	r.data = bytes.Clone(r.data)
	return r
}

// replay adds the records of all spools to the drafts with their keys, and reports damage to found. It reads the spool once.
func (l layout) replay(tx *conn, drafts map[int64]*draft, found *damageLog) error {
	audits, err := l.beginAudits(tx)
	if err != nil {
		return err
	}
	var filter []byte // most rows lack a given room
	if len(drafts) == 1 {
		filter = fmt.Appendf(nil, `"%d"`, slices.Collect(maps.Keys(drafts))[0])
	}
	add := func(r record) {
		if d := drafts[r.key]; d != nil {
			d.replay(r)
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

// readDrafts returns the drafts that another process has, or had.
func readDrafts(tx *conn, writer int64) (map[int64]*draft, error) {
	return selectDrafts(tx, new(damageLog), ofWriter, writer)
}

// selectDrafts returns the drafts of the rows of spooled that meet a condition.
func selectDrafts(tx *conn, found *damageLog, condition string, args ...any) (map[int64]*draft, error) {
	l, err := readLayout(tx)
	if err != nil {
		return nil, err
	}
	rows := tx.Query("SELECT name, incarnation, epoch, "+draftColumns+" FROM spooled CROSS JOIN room USING (name) WHERE "+condition, args...)
	defer rows.Close()
	drafts := map[int64]*draft{}
	for rows.Next() {
		d := new(draft)
		err := rows.Scan((*string)(&d.claim.Room), (*uint64)(&d.claim.Incarnation), (*uint64)(&d.claim.Epoch),
			&d.seq, &d.base, &d.journal.Base, &d.saved, &d.key)
		if err != nil {
			return nil, err
		}
		drafts[d.key] = d
	}
	if err := rows.Err(); err != nil {
		return nil, err
	}
	return drafts, l.replay(tx, drafts, found)
}

// applyOther applies the spool of the first writer that a query selects, if any.
func applyOther(tx *conn, found *damageLog, query string, args ...any) error {
	var writer int64
	if err := tx.QueryRow(query, args...).Scan(&writer); errors.Is(err, sql.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	drafts, err := selectDrafts(tx, found, ofWriter, writer)
	if err != nil {
		return err
	}
	return apply(tx, writer, maps.Values(drafts))
}

// apply writes a writer's drafts, and deletes its spool, so that the trigger finds nothing to do. It fails if that would
// delete the records of a room without a draft, whose row must be unreadable.
func apply(tx *conn, writer int64, drafts iter.Seq[*draft]) error {
	if err := release(tx, drafts); err != nil {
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

// release writes drafts to their rooms' rows, which ends their spooling.
func release(tx *conn, drafts iter.Seq[*draft]) error {
	for _, d := range slices.SortedFunc(drafts, func(a, b *draft) int { return cmp.Compare(a.claim.Room, b.claim.Room) }) {
		if err := d.release(tx); err != nil {
			return err
		}
	}
	return nil
}

// applyRoom applies only one room's records of another process's spool, because other rooms in it may be damaged. It
// negates the ID of that spool, so that its process, if it still runs, drops its drafts.
func applyRoom(tx *conn, found *damageLog, room wire.RoomID) error {
	var writer int64
	err := tx.QueryRow("SELECT writer FROM spooled WHERE name = ?", string(room)).Scan(&writer)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err == nil && writer > 0 {
		err = inOrder(tx, statement{"UPDATE spool_writer SET id = -id WHERE id = ?", []any{writer}},
			statement{"UPDATE spooled SET writer = -writer WHERE writer = ?", []any{writer}},
			statement{"UPDATE spool SET writer = -writer WHERE writer = ?", []any{writer}})
	}
	if err != nil {
		return err
	}
	drafts, err := selectDrafts(tx, found, "name = ?", string(room))
	if err != nil {
		return err
	}
	return release(tx, maps.Values(drafts))
}

// applyAll applies all spools of a database that no host uses.
func applyAll(tx *conn, found *damageLog) error {
	drafts, err := selectDrafts(tx, found, "TRUE")
	if err == nil {
		err = release(tx, maps.Values(drafts))
	}
	if err != nil {
		return err
	}
	return tx.Script("DELETE FROM spool; DELETE FROM spooled; DELETE FROM spool_writer")
}

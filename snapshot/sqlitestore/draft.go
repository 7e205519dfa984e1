package sqlitestore

import (
	"bytes"
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// draft is a claimed room as saves and appends see it, with the changes that its rows do not have yet. It refers to the
// data of those changes.
type draft struct {
	claim    snapshot.Claim
	seq      uint64
	journal  snapshot.Journal // Base is the entry before those that are not written
	base     uint64           // the last entry that the checkpoint covers
	data     []byte           // nil unless it has a new checkpoint
	previous []byte           // nil unless it has two

	saved    bool   // its row has a checkpoint
	key      int64  // in a log or a spool, or 0
	admitted uint64 // the syncer's number of the commit that has given it its key in this process's log

	rewound  bool     // there are later records, which are damaged or follow a gap
	unusable []record // those records
	behind   error    // why it is rewound, if it is in a log; it wraps snapshot.ErrBehind
}

const (
	draftColumns = "seq, base, max(coalesce((SELECT max(n) FROM journal WHERE journal.name = room.name), 0), base), data IS NOT NULL"
	selectDraft  = "SELECT " + draftColumns + " FROM room WHERE name = ? AND epoch = ? AND nonce = ? AND closed = 0"
)

// readDraft returns the draft of a room's rows, or else the reason why the claim is not valid.
func readDraft(tx *conn, c snapshot.Claim) (d *draft, verdict, err error) {
	d = &draft{claim: c}
	err = tx.QueryRow(selectDraft, string(c.Room), int64(c.Epoch), int64(c.Nonce)).Scan(&d.seq, &d.base, &d.journal.Base, &d.saved)
	if errors.Is(err, sql.ErrNoRows) {
		verdict, err = checkClaim(tx, c, false)
	}
	return d, verdict, err
}

// selectDrafts returns, by their keys, the drafts of the rows of the rooms in _logged or spooled that meet a condition.
func selectDrafts(tx *conn, table, condition string, args ...any) (map[int64]*draft, error) {
	rows := tx.Query("SELECT key, name, incarnation, epoch, "+draftColumns+" FROM "+table+" CROSS JOIN room USING (name) WHERE "+condition, args...)
	defer rows.Close()
	drafts := map[int64]*draft{}
	for rows.Next() {
		d := new(draft)
		err := rows.Scan(&d.key, (*string)(&d.claim.Room), (*uint64)(&d.claim.Incarnation), (*uint64)(&d.claim.Epoch),
			&d.seq, &d.base, &d.journal.Base, &d.saved)
		if err != nil {
			return nil, err
		}
		drafts[d.key] = d
	}
	return drafts, rows.Err()
}

// apply adds what the room lacks of a write, or returns why it rejects that. Unless log is nil, it keeps copies of the data, and
// passes the new records to log.
func (d *draft) apply(w *write, log func(record)) (verdict error) {
	keep := func(seq, n uint64, data []byte) []byte {
		if log == nil {
			return data
		}
		log(record{d.key, d.claim.Epoch, seq, n, data})
		return bytes.Clone(data)
	}
	if w.seq > 0 {
		if w.seq > d.seq {
			d.save(w.seq, w.n, keep(w.seq, w.n, w.checkpoint))
		}
		return nil
	}
	last := d.journal.Last()
	if w.n > last+1 {
		return fmt.Errorf("%w: entry %d after %d", snapshot.ErrGap, w.n, last)
	}
	entries := w.entries[min(last+1-w.n, uint64(len(w.entries))):]
	if len(entries) > 0 && last-d.base+uint64(len(entries)) > snapshot.MaxJournalEntries {
		return fmt.Errorf("%w: a journal has at most %d entries", snapshot.ErrTooBig, snapshot.MaxJournalEntries)
	}
	for _, e := range entries {
		d.journal.Entries = append(d.journal.Entries, keep(0, d.journal.Last()+1, e))
	}
	return nil
}

// replay adds a record that has been read. A damaged or missing one ends the room's journal, until a checkpoint covers it.
func (d *draft) replay(r record, intact bool) {
	isCheckpoint := r.seq > 0
	if isCheckpoint && r.seq <= d.seq || !isCheckpoint && r.n <= d.journal.Last() { // the room's rows have it
		return
	}
	r.data = bytes.Clone(r.data)
	switch {
	case intact && isCheckpoint:
		d.save(r.seq, r.n, r.data)
		d.unusable = slices.DeleteFunc(d.unusable, func(u record) bool { return u.n <= r.n })
		d.rewound = len(d.unusable) > 0
	case intact && r.n == d.journal.Last()+1:
		d.journal.Entries = append(d.journal.Entries, r.data)
	default:
		d.rewound, d.unusable = true, append(d.unusable, r)
	}
}

// save adds a checkpoint that covers the entries up to n.
func (d *draft) save(seq, n uint64, data []byte) {
	d.seq, d.base, d.journal = seq, max(d.base, n), d.journal.After(n)
	d.previous, d.data = d.data, notNull(data)
}

func (d *draft) forgetChanges() {
	d.data, d.previous, d.journal = nil, nil, snapshot.Journal{Base: d.journal.Last()}
}

func (d *draft) changed() bool { return d.data != nil || len(d.journal.Entries) > 0 }

// write writes the changes to the room's rows.
func (d *draft) write(tx *conn) error {
	if !d.changed() {
		return nil
	}
	name := string(d.claim.Room)
	if d.data != nil {
		err := tx.Exec("UPDATE room SET seq = ?, base = ?, prev = coalesce(?, data), data = ? WHERE name = ?",
			int64(d.seq), int64(d.base), d.previous, d.data, name)
		if err == nil {
			err = truncate(tx, d.claim.Room, d.base)
		}
		if err != nil {
			return err
		}
		d.saved = true
	}
	for i, e := range d.journal.Entries {
		n := d.journal.Base + 1 + uint64(i)
		err := tx.Exec("INSERT INTO journal (name, n, entry, sum) VALUES (?, ?, ?, ?)", name, int64(n), notNull(e), entrySum(d.claim.Room, n, e))
		if err != nil {
			return err
		}
	}
	d.forgetChanges()
	return witness(tx, d.claim.Room, version{int64(d.claim.Incarnation), int64(d.claim.Epoch), int64(d.seq), int64(d.journal.Base)})
}

// release writes drafts to their rooms' rows, sets their unusable records aside, and deletes their keys from _logged or spooled.
func release(tx *conn, table string, drafts iter.Seq[*draft]) error {
	for _, d := range slices.SortedFunc(drafts, func(a, b *draft) int { return cmp.Compare(a.claim.Room, b.claim.Room) }) {
		for _, r := range d.unusable {
			entry := int64(r.n)
			if r.seq > 0 {
				entry = 0
			}
			if err := tx.Exec("INSERT INTO aside (name, entry, at, data) VALUES (?, ?, ?, ?)", string(d.claim.Room), entry, nowMS(), r.data); err != nil {
				return err
			}
		}
		if err := d.write(tx); err != nil {
			return err
		}
		if err := tx.Exec("DELETE FROM "+table+" WHERE key = ?", d.key); err != nil {
			return err
		}
	}
	return nil
}

// truncate deletes the entries up to n.
func truncate(tx *conn, room wire.RoomID, n uint64) (err error) {
	if n > 0 {
		err = tx.Exec("DELETE FROM journal WHERE name = ? AND n <= ?", string(room), int64(n))
	}
	return err
}

// notNull returns data, which is empty instead of nil. A nil slice is stored as NULL, and an empty blob is read as nil.
func notNull(data []byte) []byte {
	if data == nil {
		return []byte{}
	}
	return data
}

package sqlitestore

import (
	"database/sql"
	"errors"
	"fmt"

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

	saved bool  // its row has a checkpoint
	key   int64 // in the spool, or 0
	half  *half // of the ring, with the records of all its changes; only in the process that spools it

	rewound  bool     // the spool has later records, which are damaged or follow a gap
	unusable []record // those records
}

const (
	draftColumns = `seq, base, max(coalesce((SELECT max(n) FROM journal WHERE journal.name = room.name), 0), base), data IS NOT NULL,
		coalesce((SELECT key FROM spooled m WHERE m.name = room.name), 0)`
	selectDraft = "SELECT " + draftColumns + " FROM room WHERE name = ? AND epoch = ? AND nonce = ? AND closed = 0"
)

// readDraft returns the draft of a room's rows, or else the reason why the claim is not valid.
func readDraft(tx *conn, c snapshot.Claim) (d *draft, verdict, err error) {
	d = &draft{claim: c}
	err = tx.QueryRow(selectDraft, string(c.Room), int64(c.Epoch), int64(c.Nonce)).Scan(&d.seq, &d.base, &d.journal.Base, &d.saved, &d.key)
	if errors.Is(err, sql.ErrNoRows) {
		verdict, err = checkClaim(tx, c, false)
	}
	return d, verdict, err
}

// save adds a checkpoint that covers the entries up to n.
func (d *draft) save(seq, n uint64, data []byte) {
	d.seq, d.base, d.journal = seq, max(d.base, n), d.journal.After(n)
	d.previous, d.data = d.data, notNull(data)
}

// missing returns the entries of a request that the room lacks, or why it rejects them.
func (d *draft) missing(r snapshot.AppendRequest) ([][]byte, error) {
	last := d.journal.Last()
	if r.First > last+1 {
		return nil, fmt.Errorf("%w: entry %d after %d", snapshot.ErrGap, r.First, last)
	}
	entries := r.Entries[min(last+1-r.First, uint64(len(r.Entries))):]
	if len(entries) > 0 && last-d.base+uint64(len(entries)) > snapshot.MaxJournalEntries {
		return nil, fmt.Errorf("%w: a journal has at most %d entries", snapshot.ErrTooBig, snapshot.MaxJournalEntries)
	}
	return entries, nil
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
	d.data, d.previous, d.journal = nil, nil, snapshot.Journal{Base: d.journal.Last()}
	return witness(tx, d.claim.Room, version{int64(d.claim.Incarnation), int64(d.claim.Epoch), int64(d.seq), int64(d.journal.Base)})
}

// release writes the changes, sets the unusable records aside, and ends the room's spooling.
func (d *draft) release(tx *conn) error {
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
	return tx.Exec("DELETE FROM spooled WHERE key = ?", d.key)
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

package sqlitestore

import (
	"bytes"
	"context"
	"errors"
	"net/url"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore/internal/btree"
	"github.com/limpet-games/limpet/wire"
)

// salvage fills an empty file with the readable rows of a damaged database, as they are at one instant. The result needs
// settle.
func salvage(ctx context.Context, database, file string, found *damageLog) error {
	// With a writable schema, SQLite accepts a truncated file and a damaged schema.
	tolerant := url.Values{"mode": {"ro"}, "_pragma": {"writable_schema(ON)", "busy_timeout(5000)"}}
	return inTransaction(ctx, database, tolerant, func(from *conn) error {
		w, err := openWreck(from)
		if err != nil {
			return err
		}
		return inTransaction(ctx, file, privateFile, func(to *conn) error { return w.copyAll(to, found) })
	})
}

func (w *wreck) copyAll(to *conn, found *damageLog) error {
	if err := createTables(to, false); err != nil {
		return err
	}
	if err := to.Exec("DELETE FROM _witness"); err != nil {
		return err
	}
	// Leases precede the spool, and witnesses the rooms, because of their triggers.
	tables, err := column[string](to, `SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT IN ('room', 'sqlite_sequence')
		ORDER BY name != 'lease'`)
	if err != nil {
		return err
	}
	for _, table := range tables {
		if err := w.copyTable(to, table, found); err != nil {
			return err
		}
	}
	return w.copyRooms(to, found)
}

// The positions of columns in room.
const (
	nameColumn   = 0
	epochColumn  = 2
	seqColumn    = 6
	closedColumn = 7
	dataColumn   = 8
	notedColumn  = 12
)

// copyRooms copies the latest row of each room, and adds witnesses for the rooms that only the index has.
func (w *wreck) copyRooms(to *conn, found *damageLog) error {
	s, err := readShape(to, "room")
	if err != nil {
		return err
	}
	if err := to.Script("DROP TRIGGER witness_delete"); err != nil {
		return err
	}
	intact, err := w.eachRow("room", s, func(r btree.Row) error {
		v := r.Values
		if r.Cut && v[dataColumn] == nil {
			return nil
		}
		if r.Cut { // after its checkpoint
			v[notedColumn] = int64(0)
		}
		err := to.Exec("DELETE FROM room WHERE name = ? AND (epoch, closed, seq) < (?, ?, ?)", v[nameColumn], v[epochColumn], v[closedColumn], v[seqColumn])
		if err != nil {
			return err
		}
		return s.insert(to, "room", r)
	})
	if err != nil {
		return err
	}
	var allWitnessed bool
	if err := to.QueryRow(selectAllWitnessed).Scan(&allWitnessed); err != nil {
		return err
	}
	if !intact && !allWitnessed {
		const index = "sqlite_autoindex_room_1"
		if !w.isWhole("room") && !w.isWhole(index) {
			found.incomplete("room")
		}
		err = w.eachIndexed(index, func(room wire.RoomID, _ int64) error {
			return to.Exec("INSERT OR IGNORE INTO _witness VALUES (?, 1, ?, 0, 0)", string(room), nowMS()) // retention counts from the epoch
		})
	}
	if err != nil {
		return err
	}
	return to.Script(witnessDeletions + insertAllWitnessed)
}

// settle applies the logs and spools of a database whose pages are sound, and makes each room agree with its witness and its
// checksums. A damaged room returns to its last readable state, or becomes stateless.
func settle(tx *conn, logs *logCut, found *damageLog) error {
	if err := createTables(tx, true); err != nil { // of later releases than the file's
		return err
	}
	// A room without a row gets a stateless one first, because a log may have its checkpoint.
	rowless, err := column[wire.RoomID](tx, `INSERT INTO room (name, incarnation, epoch, nonce, created, holder, seq, closed, owed)
		SELECT name, incarnation, epoch, 0, 0, ?, 0, 0, 1 FROM _witness WHERE name != '' AND seq != ? AND name NOT IN (SELECT name FROM room)
		RETURNING name`, noHolder, int64(closedSeq))
	if err == nil {
		err = applyAll(tx, logs, found)
	}
	if err != nil {
		return err
	}
	for _, room := range rowless {
		r, err := readRoom(tx, room)
		if r.data == nil && (err == nil || isDamage(err)) {
			_ = found.lost(room, errOutdated)
			err = replaceRow(tx, room, r.witness)
		}
		if err != nil && !isDamage(err) {
			return err
		}
	}
	for after := ""; ; {
		names, err := withLogs.readNames(tx, after, batch)
		if err != nil || len(names) == 0 {
			return err
		}
		for _, room := range names {
			if err := settleRoom(tx, room, found); err != nil {
				return err
			}
		}
		after = string(names[len(names)-1])
	}
}

// applyAll applies the logs and spools of a database that no host uses.
func applyAll(tx *conn, logs *logCut, found *damageLog) error {
	if err := logs.apply(tx, found); err != nil {
		return err
	}
	return applySpools(tx, found)
}

// noHolder holds the rooms whose rows were lost. It never has a lease.
const noHolder = "repair"

func settleRoom(tx *conn, room wire.RoomID, found *damageLog) error {
	r, cause := readRoom(tx, room)
	switch {
	case cause != nil && !isDamage(cause):
		return cause
	case cause == nil && r.epoch == 0: // its tombstone is lost
		return tx.Exec("DELETE FROM _witness WHERE name = ?", string(room))
	case r.outdated() && r.witness.seq == closedSeq:
		found.add(cause)
		return replaceRow(tx, room, r.witness)
	case cause == nil && !r.rewound && !r.isCorrupt():
		return nil
	}
	if r.isCorrupt() {
		if _, err := setCheckpointAside(tx, snapshot.MendRequest{Claim: r.claim()}); err != nil {
			return err
		}
		if r, cause = readRoom(tx, room); cause != nil && !isDamage(cause) {
			return cause
		}
	}
	latest := r.version()
	if r.outdated() {
		latest = r.witness
	}
	onlyJournal := len(r.journal.Entries) > 0 && !r.outdated() // it has never had a checkpoint
	hasState := r.data != nil || onlyJournal
	if !hasState || r.isCorrupt() || r.incarnation != latest.incarnation {
		_ = found.lost(room, errDamaged)
		return replaceRow(tx, room, version{incarnation: max(latest.incarnation, 1), epoch: max(latest.epoch, 1)})
	}
	found.rewound(room)
	r.epoch, r.seq = latest.epoch, latest.seq
	if err := tx.Exec("UPDATE room SET epoch = ?, seq = ? WHERE name = ?", r.epoch, r.seq, string(room)); err != nil {
		return err
	}
	return cutJournal(tx, r)
}

// replaceRow gives a room a row without state, or a tombstone.
func replaceRow(tx *conn, room wire.RoomID, v version) error {
	name, closed := string(room), int64(0)
	if v.seq == closedSeq {
		closed = nowMS()
	}
	return inOrder(tx, statement{"DELETE FROM journal WHERE name = ?", []any{name}}, statement{"DELETE FROM room WHERE name = ?", []any{name}},
		statement{"INSERT INTO room (name, incarnation, epoch, nonce, created, holder, seq, closed, owed) VALUES (?, ?, ?, 0, 0, ?, 0, ?, 1)",
			[]any{name, v.incarnation, v.epoch, noHolder, closed}})
}

// isCorrupt reports whether the checkpoint fails its own checksum. A sealed one can be checked only with its key, when it is loaded.
// An archive is exempt, because keeping unreadable data is its purpose.
func (r *row) isCorrupt() bool {
	if snapshot.IsAside(r.name) || !bytes.HasPrefix(r.data, []byte("LMPT")) {
		return false
	}
	_, err := snapshot.ReadHeader(r.data)
	return errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, snapshot.ErrTruncated)
}

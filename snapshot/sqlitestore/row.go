package sqlitestore

import (
	"database/sql"
	"errors"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// row is a row of the room table, with the room's journal. Its epoch is 0 if the room does not exist.
type row struct {
	name               wire.RoomID
	incarnation, epoch int64
	nonce              int64
	created            bool // the current claim created the room
	holder             string
	seq, closed        int64
	note               []byte
	data               []byte // nil if there is no checkpoint
	journal            snapshot.Journal
	owed               bool // see schema
	logged, spooled    bool // seq, data and journal may be outdated

	witness version
	rewound bool // the entries after those of journal are damaged or lost
}

func (r *row) open() bool { return r.epoch > 0 && r.closed == 0 }

// stateless reports whether the room was lost, and has saved nothing since.
func (r *row) stateless() bool {
	hasState := r.data != nil || r.journal.Last() > 0
	return r.owed && r.open() && !hasState
}

func (r *row) claim() snapshot.Claim {
	return snapshot.Claim{Room: r.name, Incarnation: wire.Incarnation(r.incarnation), Epoch: wire.Epoch(r.epoch), Nonce: snapshot.Nonce(r.nonce)}
}

func (r *row) version() version {
	if r.closed > 0 {
		return version{r.incarnation, r.epoch, closedSeq, 0}
	}
	return version{r.incarnation, r.epoch, r.seq, int64(r.journal.Last())}
}

// outdated reports whether the row is behind its witness. An absent tombstone is not, because it may have expired.
func (r *row) outdated() bool {
	expired := r.epoch == 0 && r.witness.seq == closedSeq
	return r.version().behind(r.witness) && !expired
}

var (
	errOutdated = damagef("a room's row is missing or outdated")
	errOtherRow = damagef("the index of rooms leads to another room's row")
	errNoState  = damagef("a room without a checkpoint has lost its journal")
)

const (
	// SQLite takes a plain name from the index, so the subquery reads it from the table.
	roomColumns = `SELECT (SELECT own.name FROM room own WHERE own.rowid = room.rowid) IS name, incarnation, epoch, nonce, created, holder,
		seq, closed, base, note, data, data IS NOT NULL, owed, EXISTS (SELECT 1 FROM journal WHERE journal.name = room.name), `
	isLogged   = "EXISTS (SELECT 1 FROM _logged WHERE _logged.name = room.name)"
	isSpooled  = "EXISTS (SELECT 1 FROM spooled WHERE spooled.name = room.name)"
	whereNamed = " FROM room WHERE name = ?"
)

// readRoom reads a room, and checks it against its witness. With errOutdated and errNoState, it also returns the row.
func readRoom(q *conn, room wire.RoomID) (row, error) { return withLogs.readRoom(q, room) }

func (l layout) readRoom(q *conn, room wire.RoomID) (row, error) {
	query := roomColumns + isLogged + ", " + isSpooled + whereNamed
	switch {
	case l < withSpool:
		query = roomColumns + "FALSE, FALSE" + whereNamed
	case l < withLogs:
		query = roomColumns + "FALSE, " + isSpooled + whereNamed
	}
	r := row{name: room}
	var isOwn, hasData, hasJournal bool
	err := q.QueryRow(query, string(room)).Scan(&isOwn, &r.incarnation, &r.epoch, &r.nonce, &r.created, &r.holder,
		&r.seq, &r.closed, &r.journal.Base, &r.note, &r.data, &hasData, &r.owed, &hasJournal, &r.logged, &r.spooled)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		err = nil
	case err != nil:
	case !isOwn:
		err = errOtherRow
	case hasJournal && r.open():
		r.rewound, err = l.readJournal(q, room, &r.journal)
	}
	if err == nil && l >= withWitnesses {
		r.witness, err = readWitness(q, room)
	}
	if err != nil {
		return row{}, err
	}
	if hasData {
		r.data = notNull(r.data)
	}
	r.rewound = r.rewound || r.version().lacksEntries(r.witness)
	switch {
	case r.outdated():
		return r, errOutdated
	case r.rewound && !hasData && len(r.journal.Entries) == 0:
		return r, errNoState
	}
	return r, nil
}

// current brings a room's rows up to date, and returns the result. To replace the room's state, it cuts a damaged journal to its
// intact part.
func (s *Store) current(tx *conn, r row, p purpose) (_ row, err error) {
	if r.epoch == 0 { // there is nothing to release from, and nothing to cut
		return r, nil
	}
	if released, err := s.release(tx, r.name, p); err != nil {
		return r, err
	} else if released {
		if r, err = readRoom(tx, r.name); err != nil {
			return r, err
		}
	}
	if r.rewound {
		if err = s.behindInRows(r.name); p == toReplace {
			err = cutJournal(tx, r)
		}
	}
	return r, err
}

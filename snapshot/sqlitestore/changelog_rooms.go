package sqlitestore

import (
	"context"
	"errors"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// readDrafts reads the drafts of all logs and spools. The rooms of an unreadable one have none.
func (w *layerWriter) readDrafts(logs *logCut) error {
	defer w.conn.OnProgress(func() bool { return w.yield() == nil })()
	w.drafts = map[wire.RoomID]*draft{}
	add := func(drafts map[int64]*draft, err error) error {
		if isDamage(err) {
			return nil
		}
		for _, d := range drafts {
			w.drafts[d.claim.Room] = d
		}
		return err
	}
	if w.layout >= withLogs {
		found := new(damageLog)
		if err := add(logs.drafts(w.conn, found)); err != nil {
			return err
		}
		if err := found.err(); errors.Is(err, snapshot.ErrBehind) && !isDamage(err) { // a log lacks batches
			return err
		}
	}
	writers := w.conn.Query("SELECT id FROM spool_writer")
	defer writers.Close()
	for writers.Next() {
		var writer int64
		if err := writers.Scan(&writer); err != nil {
			return err
		}
		if err := add(spooledDrafts(w.conn, new(damageLog), ofWriter, writer)); err != nil {
			return err
		}
	}
	return writers.Err()
}

// completeRoom verifies the unit of a room, and adds the journal and the writes that its rows lack to it.
func (w *layerWriter) completeRoom(t copiedTable, u *unit) error {
	r, err := w.layout.readRoom(w.conn, wire.RoomID(u.String()))
	if err != nil || len(u.Rows) == 0 {
		return err
	}
	d := &draft{journal: snapshot.Journal{Base: r.journal.Last()}}
	if (r.logged || r.spooled) && w.drafts != nil {
		d = w.drafts[r.name]
	}
	if d == nil || d.rewound || r.rewound {
		return damagef("a room lacks its latest writes")
	}
	set := func(column string, value any) { u.Rows[0][slices.Index(t.columns, column)] = value }
	if d.data != nil { // as in draft.write
		set("seq", int64(d.seq))
		set("base", int64(d.base))
		set("data", d.data)
		set("prev", r.data)
		if d.previous != nil {
			set("prev", d.previous)
		}
		r.data, r.journal = d.data, r.journal.After(d.base)
	}
	u.Journal = snapshot.Journal{Base: r.journal.Base, Entries: slices.Concat(r.journal.Entries, d.journal.Entries)}

	// A sealed checkpoint cannot be verified without its key. An archive may have been made because of its damage.
	switch _, err := snapshot.ReadHeader(r.data); {
	case err == nil:
		set("prev", nil) // it only stands in for a damaged checkpoint, and would double the size
	case len(r.data) == 0, snapshot.IsAside(r.name), w.anyBytes:
	case errors.Is(err, snapshot.ErrDamaged), errors.Is(err, snapshot.ErrTruncated), errors.Is(err, snapshot.ErrNotCheckpoint):
		return damagef("%v", err)
	}
	return nil
}

// reportAbsentRooms reports the rooms that have a witness but no row, which a scan of the rows cannot notice.
func (l *ChangeLog) reportAbsentRooms(ctx context.Context, w *layerWriter) error {
	const selectWitnesses = `SELECT name, seq = ? OR EXISTS (SELECT 1 FROM room WHERE room.name = w.name AND epoch > 0)
		FROM _witness w WHERE name > ? ORDER BY name LIMIT +?`
	for name, more := "", w.layout >= withWitnesses; more; {
		more = false
		err := l.view(ctx, func() error {
			rows := l.conn.Query(selectWitnesses, int64(closedSeq), name, 4*stepRows)
			defer rows.Close()
			for ; rows.Next(); more = true {
				var accounted bool
				if err := rows.Scan(&name, &accounted); err != nil {
					return err
				}
				if !accounted {
					w.report(name)
				}
			}
			return rows.Err()
		})
		if err := errors.Join(err, w.yield()); err != nil {
			return err
		}
	}
	return nil
}
